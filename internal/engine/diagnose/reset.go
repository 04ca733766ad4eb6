package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func (v view) wasReset(m memberView) bool {
	h, ok := v.facts.Host(m.cfg.Host)
	return ok && h.Reached.OK && len(h.ResetFiles()) > 0
}

// onlyResetHostsMissing reports whether every missing member is on a host that was reset and is no
// longer in the member list. A recovery plan has nothing left to do for them.
func (v view) onlyResetHostsMissing() bool {
	var list []cluster.MemberEntry
	for _, m := range v.members {
		if v.sameLineage(m) && linearizable(m) {
			list = memberList(m)
		}
	}
	missing := v.inState(StateLost, StateDamaged, StateRemoved, StateReverted, StateStopped, StateStuck, StateLearner)
	return v.quorumServing && len(missing) > 0 && !slices.ContainsFunc(missing, func(m memberView) bool {
		_, listed := cluster.FindEntry(list, m.cfg, cluster.Unknown[cluster.ID]("the data dir is missing"), v.facts.Config.Members)
		return listed || !v.wasReset(m)
	})
}
