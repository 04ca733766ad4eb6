// Package choice chooses one of several copies of etcd's data: among members, files and backups in a
// diagnosis, and among the files of a directory or an archive. Its callers measure the copies and supply the
// evidence of how they relate. It does no I/O. See docs/design/source-selection.md.
package choice

import (
	"cmp"
	"slices"
	"time"
)

// ClockLeeway is the clock skew that is tolerated when times from different hosts are compared.
const ClockLeeway = time.Minute

// ClearlyAfter reports whether both times are known and a is more than ClockLeeway after b.
func ClearlyAfter(a, b time.Time) bool { return !b.IsZero() && a.After(b.Add(ClockLeeway)) }

// NoNamespace identifies data that has been written to, and has no namespace kube-system.
const NoNamespace = "none"

// ClusterOf returns the identity of data whose objects were read.
func ClusterOf(kubeSystemUID string, revision int64) string {
	if kubeSystemUID == "" && revision > 1 {
		return NoNamespace
	}
	return kubeSystemUID
}

// Copy describes one copy of the data. Its revision and time order the copies, but prove nothing.
type Copy struct {
	// Cluster is the UID of the namespace kube-system, NoNamespace, or "" if that is unknown.
	Cluster string
	// Revision is a revision that the copy certainly reaches. Exact is true if it ends there.
	Revision int64
	Exact    bool
	// Term and Index identify its last raft entry. Each is 0 if it is unknown.
	Term, Index uint64
	// Written is when the data was last written, or zero if that is unknown. It is never the time of a
	// file, which changes when the file is copied.
	Written time.Time
	// Backup is true for a snapshot or a backup, and false for the files of a member.
	Backup bool
	// Unverified is true if nothing shows that the copy is intact.
	Unverified bool
}

// Evidence says how two copies relate. The arguments are indexes in the list that Choose was given.
type Evidence interface {
	// Relate returns the evidence that outer has the writes of inner.
	Relate(inner, outer int) Relation
	// Lead returns how many more changes by users a has than b, and whether that is known.
	Lead(a, b int) (int64, bool)
}

// Result is a choice. Its fields are indexes in the list that Choose was given.
type Result struct {
	// Best is the recommended copy.
	Best int
	// Rivals has one copy of each other history.
	Rivals []int
	// NeedsName is true if Best may be used only after the operator has named it.
	NeedsName bool
}

// Choose returns the copy that covers all others. If there is none, it recommends one of the copies
// that nothing covers. Of equal copies, the first is chosen. all must not be empty.
func Choose(all []Copy, e Evidence) Result {
	left := make([]int, len(all))
	for i := range left {
		left[i] = i
	}
	var tops, settled []int
	for len(left) > 0 {
		tops = append(tops, uncovered(e, left)...)
		for before := -1; len(left) != before; {
			before = len(left)
			left = slices.DeleteFunc(left, func(i int) bool {
				done := slices.Contains(tops, i) || isSettled(all, e, i, tops, settled)
				if done {
					settled = append(settled, i)
				}
				return done
			})
		}
	}
	best := slices.MaxFunc(tops, func(a, b int) int { return compare(all, e, a, b) })
	rivals := slices.DeleteFunc(tops, func(i int) bool { return i == best })
	return Result{Best: best, Rivals: rivals, NeedsName: len(rivals) > 0 || all[best].Unverified}
}

// uncovered returns the copies for which no other has more, or is equal and comes first.
func uncovered(e Evidence, copies []int) []int {
	tops := slices.DeleteFunc(slices.Clone(copies), func(i int) bool {
		return slices.ContainsFunc(copies, func(other int) bool {
			return other != i && e.Relate(i, other).Covered() && (other < i || !e.Relate(other, i).Covered())
		})
	})
	if len(tops) == 0 { // the evidence runs in a circle, so none of it can be trusted
		return copies
	}
	return tops
}

// isSettled reports whether one of the tops covers copy i. Without evidence of its own, that can be by way of
// a settled copy which is proven to contain it, or which is a later backup.
func isSettled(all []Copy, e Evidence, i int, tops, settled []int) bool {
	direct := Forked
	for _, top := range tops {
		direct = max(direct, e.Relate(i, top))
	}
	if direct != Unknown {
		return direct.Covered()
	}
	return slices.ContainsFunc(settled, func(other int) bool {
		r := e.Relate(i, other)
		return r.Proven() || r.Covered() && all[i].Backup && all[other].Backup
	})
}

// compare orders two copies of which neither covers the other. The result is positive if a is the better.
func compare(all []Copy, e Evidence, a, b int) int {
	x, y := all[a], all[b]
	lead, compared := e.Lead(a, b)
	// A cluster that was restored leaves backups of the history that it gave up, however many changes
	// those have. The same cannot be assumed of a member, which may have been left out by mistake.
	recencyDecides := x.Backup && y.Backup || !compared && x.Backup != y.Backup
	if recency := compareTimes(x.Written, y.Written); recency != 0 && recencyDecides && !x.IsOtherCluster(y) {
		return recency
	}
	return cmp.Or(cmp.Compare(lead, 0), cmp.Compare(x.Revision, y.Revision), cmp.Compare(countCovered(all, e, a), countCovered(all, e, b)))
}

func compareTimes(a, b time.Time) int {
	switch {
	case ClearlyAfter(a, b):
		return 1
	case ClearlyAfter(b, a):
		return -1
	}
	return 0
}

// countCovered lets the data on which most copies agree win a tie.
func countCovered(all []Copy, e Evidence, i int) (n int) {
	for other := range all {
		if other != i && e.Relate(other, i).Covered() {
			n++
		}
	}
	return n
}
