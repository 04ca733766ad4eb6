package local

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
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

// builtClusters returns the IDs of the clusters that were built by the cases mirrored on this host.
func (h localHost) builtClusters() (ids []cluster.ID) {
	for _, path := range h.journals() {
		journal, _ := os.ReadFile(path) // an unreadable journal contributes no IDs
		for line := range bytes.Lines(journal) {
			var e struct {
				Result struct {
					ClusterID cluster.ID `json:"clusterID"`
				} `json:"result"`
			}
			if bytes.Contains(line, []byte(`"build-member@`)) && json.Unmarshal(line, &e) == nil && e.Result.ClusterID != 0 && !slices.Contains(ids, e.Result.ClusterID) {
				ids = append(ids, e.Result.ClusterID)
			}
		}
	}
	return ids
}
