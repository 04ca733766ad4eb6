package observe

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// journals are those of the cases that are mirrored on this machine, the newest first.
func (m machine) journals() []string {
	h, ok := m.cfg.Host(m.host)
	if !ok {
		return nil
	}
	all, _ := filepath.Glob(filepath.Join(m.at(h.State()), "cases", "*", "journal.jsonl"))
	slices.Reverse(all) // they come sorted, and a case's name begins with its time
	return all
}

// built gives the IDs of the clusters that the cases which are mirrored here have built.
func (m machine) built() (ids []cluster.ID) {
	for _, path := range m.journals() {
		journal, _ := os.ReadFile(path) // one that cannot be read vouches for nothing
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
