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

// builds describes the clusters that Salvor has built.
type builds struct {
	ids []cluster.ID
	// revision is the highest first revision among those that were put in place, and so may have served.
	revision int64
}

// builtClusters returns the clusters that were built by the cases mirrored on this host.
func (h localHost) builtClusters() (b builds) {
	for _, path := range h.journals() {
		journal, _ := os.ReadFile(path) // an unreadable journal contributes nothing
		for line := range bytes.Lines(journal) {
			var e struct {
				Result struct {
					ClusterID cluster.ID `json:"clusterID"`
					Revision  int64      `json:"revision"`
				} `json:"result"`
			}
			if !bytes.Contains(line, []byte(`"build-member@`)) || json.Unmarshal(line, &e) != nil || e.Result.ClusterID == 0 {
				continue
			}
			if !slices.Contains(b.ids, e.Result.ClusterID) {
				b.ids = append(b.ids, e.Result.ClusterID)
			}
			if bytes.Contains(journal, []byte(`"put-in-place@`)) {
				b.revision = max(b.revision, e.Result.Revision)
			}
		}
	}
	return b
}
