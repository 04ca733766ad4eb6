package local

import (
	"path/filepath"
	"slices"
)

// journals returns the journal paths of the cases mirrored on this host, newest first.
func (h localHost) journals() []string {
	host, ok := h.cfg.Host(h.host)
	if !ok {
		return nil
	}
	all, _ := filepath.Glob(filepath.Join(h.underRoot(host.StatePath()), "cases", "*", "journal.jsonl"))
	slices.Reverse(all) // Glob sorts by name, and a case's name starts with its time
	return all
}
