package walship

import (
	"context"
	"encoding/json"
	"maps"

	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// replayFaultsKey is the etcd key in which the lease holder lists the targets whose log cannot be
// replayed. The other agents read no segments, and would report those targets as current.
const replayFaultsKey = "/salvor/log/faults"

// replayFaults is the value of replayFaultsKey.
type replayFaults struct {
	Timeline raftlog.Timeline `json:"timeline"`
	// Holder is the agent that found the faults. They count only while it has the lease.
	Holder  string                   `json:"holder"`
	Targets map[string]raftlog.State `json:"targets,omitempty"`
}

// syncReplayFaults takes the faults from etcd's keys or, if this agent has the lease, stores them
// when they change.
func (w *watcher) syncReplayFaults(ctx context.Context, keys map[string]string) error {
	var stored replayFaults
	unreadable := json.Unmarshal([]byte(keys[replayFaultsKey]), &stored) != nil
	if unreadable || stored.Timeline != w.latest.Timeline || stored.Holder != keys[leaseKey] {
		stored.Targets = nil
	}
	w.latest.faults = stored.Targets
	if keys[leaseKey] != w.Who {
		return nil
	}
	found := replayFaults{w.latest.Timeline, w.Who, map[string]raftlog.State{}}
	for _, s := range w.Statuses() {
		if s.State == raftlog.Gapped || s.State == raftlog.Unreadable {
			found.Targets[s.Target] = s.State
		}
	}
	if maps.Equal(found.Targets, stored.Targets) {
		return nil
	}
	value, err := json.Marshal(found)
	if err != nil {
		return err
	}
	ask, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return w.client.Put(ask, replayFaultsKey, string(value))
}
