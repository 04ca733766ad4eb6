package cluster

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// CaseRecord summarizes a recovery, a repair, or the rollback or cleanup of one.
type CaseRecord struct {
	Name string `json:"name"`
	// Began is when its last run began, but later than every case that it knew of. Cases therefore
	// have an order even if their coordinators' clocks differ. It is zero if the case never ran.
	Began time.Time `json:"began,omitzero"`
	// Entries is the length of the journal. The mirror of a host that was unreachable is shorter.
	Entries int64 `json:"entries"`
	// Finished is true if the last run completed its steps.
	Finished bool `json:"finished,omitempty"`
	// Running is true while the host is locked for the case.
	Running bool `json:"running,omitempty"`
	// Repair is true if the case changes the nodes' setup and leaves etcd's data alone.
	Repair bool `json:"repair,omitempty"`
	// Undoes names the case that this one rolls back or cleans up.
	Undoes string `json:"undoes,omitempty"`
	// BuiltRevision is the first revision of the cluster that the case has built, if any.
	BuiltRevision int64 `json:"builtRevision,omitempty"`
}

// BeganAt returns the Began of a run that began at the given time, after a case that began at after.
func BeganAt(at, after time.Time) time.Time {
	if at.After(after) {
		return at
	}
	return after.Add(time.Millisecond)
}

// IsRollbackOf reports whether the case named candidate is a rollback of the case named original.
func IsRollbackOf(candidate, original string) bool {
	return strings.HasPrefix(candidate, original+"-rollback-")
}

// IsRollback reports whether the case rolls another back.
func (r CaseRecord) IsRollback() bool { return r.Undoes != "" && IsRollbackOf(r.Name, r.Undoes) }

func (r CaseRecord) isCleanup() bool { return r.Undoes != "" && !r.IsRollback() }

// CaseHistory lists the cases that have run on a cluster, oldest first.
type CaseHistory []CaseRecord

// NewCaseHistory orders records, and keeps the most complete one of each case.
func NewCaseHistory(records []CaseRecord) CaseHistory {
	all := slices.DeleteFunc(slices.Clone(records), func(r CaseRecord) bool { return r.Began.IsZero() })
	slices.SortStableFunc(all, func(a, b CaseRecord) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(b.Entries, a.Entries))
	})
	all = slices.CompactFunc(all, func(a, b CaseRecord) bool { return a.Name == b.Name })
	slices.SortStableFunc(all, func(a, b CaseRecord) int { return a.Began.Compare(b.Began) })
	return all
}

// Cases returns the cases that are mirrored on the hosts.
func (f Facts) Cases() CaseHistory {
	var all []CaseRecord
	for i := range f.Hosts {
		all = append(all, f.Hosts[i].Cases...)
	}
	return NewCaseHistory(all)
}

// LastBegan returns when the latest case began, or the zero time.
func (h CaseHistory) LastBegan() time.Time {
	if len(h) == 0 {
		return time.Time{}
	}
	return h[len(h)-1].Began
}

// inEffect omits the cleanups, and each case that was rolled back together with its rollbacks.
func (h CaseHistory) inEffect() CaseHistory {
	return slices.DeleteFunc(slices.Clone(h), func(r CaseRecord) bool {
		original := cmp.Or(r.Undoes, r.Name)
		return r.isCleanup() || slices.ContainsFunc(h, func(o CaseRecord) bool { return o.Finished && IsRollbackOf(o.Name, original) })
	})
}

// After returns the cases that began after r and are still in effect, other than its own rollbacks.
func (h CaseHistory) After(r CaseRecord) CaseHistory {
	return slices.DeleteFunc(h.inEffect(), func(o CaseRecord) bool {
		return o.Name == r.Name || o.Undoes == r.Name || !o.Began.After(r.Began)
	})
}

// SupersededBy returns the name of the first case that has taken over from r, or "". A repair may only
// remove an obstacle, so it does not supersede a recovery. Nothing supersedes a finished case.
func (h CaseHistory) SupersededBy(r CaseRecord) string {
	for _, later := range h.After(r) {
		if !r.Finished && (r.Repair || !later.Repair) {
			return later.Name
		}
	}
	return ""
}

// RebuiltAfter returns the name of the last case that has built a new cluster after r, or "".
func (h CaseHistory) RebuiltAfter(r CaseRecord) (name string) {
	for _, later := range h.After(r) {
		if later.BuiltRevision > 0 {
			name = later.Name
		}
	}
	return name
}

// Unfinished returns the last case that has begun, and was neither finished, superseded, rolled back nor cleaned up.
func (h CaseHistory) Unfinished() (CaseRecord, bool) {
	for _, r := range slices.Backward(h.inEffect()) {
		closed := slices.ContainsFunc(h, func(o CaseRecord) bool {
			cleansUp := o.isCleanup() && o.Undoes == cmp.Or(r.Undoes, r.Name)
			originalResumed := o.Name == r.Undoes && o.Began.After(r.Began)
			return cleansUp || originalResumed
		})
		if !r.Finished && !closed && h.SupersededBy(r) == "" {
			return r, true
		}
	}
	return CaseRecord{}, false
}

// RecentRebuild returns the last case if it has completed a rebuild in the day before now. Unless it has
// also passed verification, its incident may not be over.
func (h CaseHistory) RecentRebuild(now time.Time) (CaseRecord, bool) {
	for _, r := range slices.Backward(h.inEffect()) {
		if !r.Repair {
			return r, r.Finished && r.BuiltRevision > 0 && now.Sub(r.Began) < sameIncident
		}
	}
	return CaseRecord{}, false
}

// RecentRollback returns the last case if it has rolled a rebuild back in the day before now. built is the
// first revision of the cluster that it has moved aside.
func (h CaseHistory) RecentRollback(now time.Time) (rollback CaseRecord, built int64) {
	for _, r := range h {
		if !r.Repair && !r.isCleanup() {
			rollback = r
		}
	}
	i := slices.IndexFunc(h, func(r CaseRecord) bool { return r.Name == rollback.Undoes })
	if i < 0 || !rollback.Finished || now.Sub(rollback.Began) >= sameIncident {
		return CaseRecord{}, 0
	}
	return rollback, h[i].BuiltRevision
}

// sameIncident is how long after a case an outage may still be the one that it dealt with.
const sameIncident = 24 * time.Hour

// UnfinishedCase is a case that has stopped before its last step, compared with the hosts as they are now.
type UnfinishedCase struct {
	Name string `json:"name"`
	// Step is the step at which it stopped.
	Step string `json:"step,omitempty"`
	// NeedsOperator is true if only an operator may decide to resume it, for example because a step
	// has failed or a better source has turned up.
	NeedsOperator bool `json:"needsOperator,omitempty"`
	// Obstacle says why it can no longer be resumed. It is zero if it can.
	Obstacle i18n.Text `json:"obstacle,omitzero"`
	// LossySource is the snapshot or backup that it restores, if any. Such a source is never proven to lose nothing.
	LossySource string `json:"lossySource,omitempty"`
	// Rewind is the source to which the operator wanted to go back, as long as no member has run on that data.
	Rewind string `json:"rewind,omitempty"`
}

// Continues reports whether the way on is to resume the case, without fixing anything first.
func (c UnfinishedCase) Continues() bool {
	return c.Name != "" && c.Obstacle.IsZero() && !c.NeedsOperator
}
