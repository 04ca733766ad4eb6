package plan

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// Attempt is an unfinished or unverified case, or a rollback, that a later plan takes over from.
type Attempt struct {
	Case string `json:"case"`
	// Source is where it took the data from, and Loss is the loss that was approved for it.
	Source string         `json:"source,omitempty"`
	Loss   selection.Loss `json:"loss"`
	// Replaced is true if the later plan continues with the data that this case has built, so its loss has happened.
	Replaced bool `json:"replaced,omitempty"`
	// Unverified is true if it has run all its steps, but has not passed verification.
	Unverified bool `json:"unverified,omitempty"`
	// Rollback is true if it has moved the cluster with BuiltRevision aside, and the earlier one has not worked since.
	Rollback bool `json:"rollback,omitempty"`
	// Built and BuiltRevision are the ID and the first revision of the cluster that it has built, if any.
	Built         cluster.ID `json:"built,omitempty"`
	BuiltRevision int64      `json:"builtRevision,omitempty"`
	// Rewind is the ID of the source if the case was to take the cluster back to it, and has started no member on that data.
	Rewind string `json:"rewind,omitempty"`
}

// Attempts returns the attempts that a successor of this unfinished plan supersedes, oldest first.
func (p Plan) Attempts(done Progress) []Attempt {
	own := Attempt{Case: p.Case, Source: p.Source.Name(), Loss: p.Loss, Built: done.Built, BuiltRevision: done.BuiltRevision}
	if p.Rewinds() && p.Source.Stored() && p.Downgrade == nil && !p.hasBegun(done, action.KindStartMember) {
		own.Rewind = p.Source.ID
	}
	return append(slices.Clone(p.Earlier), own)
}

// earlierAttempts returns the attempts that the plan supersedes, and marks those whose data it continues with.
func (b *builder) earlierAttempts() []Attempt {
	all, source := slices.Clone(b.choices.Attempts), b.plan.Source
	if r := b.choices.Rollback; r.Case != "" {
		all = slices.Insert(all, 0, r) // the last one is the case that the plan supersedes
	}
	for i, a := range all {
		hasItsMembers := !source.Stored() && a.Built != 0 && b.diag.ClusterID.Value == a.Built
		descends := a.BuiltRevision > 0 && source.Reached() >= a.BuiltRevision // every rebuild raises the revision
		if all[i].Replaced = hasItsMembers || descends; a.Rollback {
			all[i].Replaced = a.Replaced || !descends // a later attempt's data descends from neither
		}
	}
	return all
}

// StartsQuorum reports whether the plan starts a majority of the members.
func (p Plan) StartsQuorum() bool {
	starts := slices.DeleteFunc(slices.Clone(p.Steps), func(s Step) bool { return s.Action.Kind() != action.KindStartMember })
	return len(starts) >= quorumOf(len(p.Config.Members))
}

// CarriedLosses returns the superseded attempts whose loss has happened, other than those that lost nothing.
func (p Plan) CarriedLosses() []Attempt {
	return slices.DeleteFunc(slices.Clone(p.Earlier), func(a Attempt) bool { return !a.Replaced || a.Loss.None() })
}

// DroppedRewind returns the superseded attempt whose rewind this plan neither continues nor replaces by its own.
func (p Plan) DroppedRewind() (Attempt, bool) {
	if len(p.Earlier) == 0 || p.Rewinds() {
		return Attempt{}, false
	}
	last := p.Earlier[len(p.Earlier)-1]
	return last, last.Rewind != "" && !last.Replaced && last.Source != p.Source.Name()
}

// HasBetterSource reports whether a backup has turned up that is ahead of the one which an unfinished recovery
// restores, while the operator can still choose. seen and now are the sources of the case and the current ones.
func (p Plan) HasBetterSource(seen, now []selection.Candidate, done Progress) bool {
	if !p.Source.Stored() || p.Rewinds() || p.hasBegun(done, action.KindStartMember) {
		return false
	}
	return slices.ContainsFunc(now, func(c selection.Candidate) bool {
		_, wasSeen := selection.First(seen, func(o selection.Candidate) bool { return o.ID == c.ID })
		return !wasSeen && p.isBehind(c)
	})
}
