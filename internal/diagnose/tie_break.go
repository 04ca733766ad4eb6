package diagnose

import "slices"

// tieBreaker returns a stopped member that forms a majority with the serving members that match
// its db. It cannot start while a member with different data serves.
func (v view) tieBreaker() (memberView, bool) {
	for _, m := range v.with(StateStopped, StateStuck) {
		if c := m.facts.HashComparison; c != nil && len(c.Different) > 0 && len(c.Same)+1 >= v.quorum && v.stillAgree(c.Same) {
			return m, true
		}
	}
	return memberView{}, false
}

// stillAgree reports whether serving members also have one hash at a recent revision.
func (v view) stillAgree(members []string) bool {
	_, camps := v.camps()
	for _, camp := range camps {
		if !slices.ContainsFunc(members, func(name string) bool { return !slices.Contains(camp, name) }) {
			return len(members) > 0
		}
	}
	return false
}
