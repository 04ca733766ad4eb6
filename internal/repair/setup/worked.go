package setup

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
)

// workedPath is apart from the Record, because it changes at every check.
func (h Host) workedPath() string {
	return filepath.Join(filepath.Dir(h.recordPath()), "last-worked.json")
}

// LastWorked returns when the agent last saw each of the node's links work. A file that is lost or damaged
// proves no change harmless, and the next check replaces it. Neither does a time from a clock that was ahead.
func (h Host) LastWorked() map[cluster.LinkName]time.Time {
	var all map[cluster.LinkName]time.Time
	if b, err := os.ReadFile(h.workedPath()); err != nil || json.Unmarshal(b, &all) != nil {
		return nil
	}
	maps.DeleteFunc(all, func(_ cluster.LinkName, at time.Time) bool { return at.After(time.Now()) })
	return all
}

// NoteWorking records that some links worked at a time. If DNS is among them, it also records when its pods were started.
func (h Host) NoteWorking(links []cluster.LinkName, at, dnsPodsSince time.Time) error {
	all := h.LastWorked()
	if all == nil {
		all = map[cluster.LinkName]time.Time{}
	}
	for _, name := range links {
		if all[name] = at.UTC(); name == cluster.LinkDNS && !dnsPodsSince.IsZero() {
			all[cluster.DNSPodsStarted] = dnsPodsSince.UTC()
		}
	}
	if err := durable.MakeDir(filepath.Dir(h.workedPath())); err != nil {
		return err
	}
	b, _ := json.Marshal(all) // plain data always encodes
	return durable.WriteFile(h.workedPath(), b, 0o600)
}
