package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func (v view) wasReset(m memberView) bool {
	h, ok := v.facts.Host(m.cfg.Host)
	return ok && h.Reached.OK && len(h.Reset()) > 0
}

// awaitsOthers tells that nothing is left to do here for the members that are missing:
// their machines were reset, and no list has them any more.
func (v view) awaitsOthers() bool {
	var list []cluster.MemberEntry
	for _, m := range v.members {
		if v.sameLineage(m) && linearizable(m) {
			list = memberList(m)
		}
	}
	missing := v.with(StateLost, StateDamaged, StateRemoved, StateReverted, StateStopped, StateStuck, StateLearner)
	return v.alive && len(missing) > 0 && !slices.ContainsFunc(missing, func(m memberView) bool {
		_, listed := cluster.FindEntry(list, m.cfg, cluster.Unknown[cluster.ID]("its disk is gone"), v.facts.Config.Members)
		return listed || !v.wasReset(m)
	})
}
