package diagnose

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// TiedMembers returns one serving member for each hash, if the serving members differ and no hash
// has a quorum. A new member would break the tie in favor of the leader, which may be damaged.
func TiedMembers(f cluster.Facts) []string { return newView(f).tiedMembers() }

func (v view) tiedMembers() (tied []string) {
	_, groups := v.hashGroups()
	serving := v.inState(StateServing)
	for _, group := range groups {
		if len(group) >= v.quorum {
			return nil
		}
		if i := slices.IndexFunc(serving, func(m memberView) bool { return slices.Contains(group, m.cfg.Name) }); i >= 0 {
			tied = append(tied, serving[i].cfg.Name)
		}
	}
	if len(tied) < 2 {
		return nil
	}
	slices.Sort(tied)
	return tied
}

// operatorMustChoose reports whether a member has to be replaced during a tie that no evidence breaks.
func (v view) operatorMustChoose(d Diagnosis) bool {
	_, _, resolved := v.resolution(d)
	return !resolved && v.tieBlocksRepair()
}

// tieBlocksRepair reports whether the serving members are tied, and another member must join them or
// differs from all of them.
func (v view) tieBlocksRepair() bool {
	differsFromAll := slices.ContainsFunc(v.inState(StateStopped, StateStuck), func(m memberView) bool {
		c := m.facts.HashComparison
		return c != nil && len(c.Different) >= len(v.inState(StateServing))
	})
	return len(v.tiedMembers()) > 0 && (v.joinIsUnsafe() || differsFromAll)
}

// RebuildChoices lists, for each member, the command that rebuilds the cluster from it.
func RebuildChoices(members []string) string {
	commands := make([]string, len(members))
	for i, name := range members {
		commands[i] = "`" + RestoreCommand("survivor:"+name) + "`"
	}
	return strings.Join(commands, ", ")
}

// TieBreaker returns the name of the stopped member whose db shows which serving member is damaged.
func TieBreaker(f cluster.Facts) (string, bool) {
	m, ok := newView(f).tieBreaker()
	return m.cfg.Name, ok
}

// tieBreaker returns a stopped member that forms a majority with the serving members that match
// its db. It cannot start while a member with different data serves.
func (v view) tieBreaker() (memberView, bool) {
	for _, m := range v.inState(StateStopped, StateStuck) {
		if c := m.facts.HashComparison; c != nil && len(c.Different) > 0 && len(c.Same)+1 >= v.quorum && v.stillAgree(c.Same) {
			return m, true
		}
	}
	return memberView{}, false
}

// stillAgree reports whether serving members also have one hash at a recent revision.
func (v view) stillAgree(members []string) bool {
	_, groups := v.hashGroups()
	for _, group := range groups {
		if !slices.ContainsFunc(members, func(name string) bool { return !slices.Contains(group, name) }) {
			return len(members) > 0
		}
	}
	return false
}
