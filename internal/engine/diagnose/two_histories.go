package diagnose

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// What was committed is the same in every log of one life. Where two members differ in
// it, both went on from a common past: disks were put back and started without the
// others, or a snapshot was restored with the token of the cluster that it came from.

// fork is two members whose committed entries contradict each other.
type fork struct {
	a, b memberView
	why  string
}

// twoHistories finds two lives among the members that stand still. Started together they
// would hold different data for ever: then their disks are no candidate.
func (v view) twoHistories() (fork, bool) {
	if v.alive || v.perhapsAlive() {
		return fork{}, false // see findOtherHistory
	}
	for i, a := range v.members {
		for _, b := range v.members[i+1:] {
			if !v.sameLineage(a) || !v.sameLineage(b) {
				continue
			}
			if why := contradiction(a, b); why != "" {
				return fork{a, b, why}, true
			}
		}
	}
	lacking, _ := v.findLacking()
	return v.restoredApart(lacking)
}

// restoredApart finds among members that lack what another has committed one that lacks
// it because it was restored, with the token of the cluster that the snapshot came from,
// and that has gone on since: its disk was not put back in time.
func (v view) restoredApart(lacking []memberView) (fork, bool) {
	for _, m := range lacking {
		began, last := m.facts.Disk.Value.Log.Value.Restored, settledUpTo(m)
		for _, o := range v.members {
			if !v.sameLineage(o) || slices.ContainsFunc(lacking, func(l memberView) bool { return l.cfg.Name == o.cfg.Name }) {
				continue
			}
			if why := cmp.Or(outgrown(m, o), outgrown(o, m)); why != "" {
				return fork{m, o, why}, true
			}
			if began > 0 && last > began && wholeLog(o) && !akin(m, o) {
				return fork{m, o, fmt.Sprintf("the log of %s began with a restore and went on to entry %d; nothing in that of %s shows that it is of the same life", m.cfg.Name, last, o.cfg.Name)}, true
			}
		}
	}
	return fork{}, false
}

// dbsDisagree reports whether members that lost their WALs have different revisions at one raft
// index. They had diverged before, and no log is left to show it.
func (v view) dbsDisagree() bool {
	revisions := map[uint64]int64{}
	for _, m := range v.members {
		if !lostItsLog(m) {
			continue
		}
		db := m.facts.Disk.Value.DB.Value
		if revision, ok := revisions[db.ConsistentIndex]; ok && revision != db.Revision {
			return true
		}
		revisions[db.ConsistentIndex] = db.Revision
	}
	return false
}

// akin tells that the logs of two members have a request in common.
func akin(a, b memberView) bool {
	for _, s := range a.facts.Disk.Value.Log.Value.Terms {
		for _, t := range b.facts.Disk.Value.Log.Value.Terms {
			if s.Sum > 0 && s.Sum == t.Sum && s.Term == t.Term {
				return true
			}
		}
	}
	return false
}

// loseOtherLives tells of what the members hold that another life's writes are not in
// it: nobody can count them.
func (v view) loseOtherLives(cs []Candidate, fs []Finding) {
	why := ""
	if two, ok := v.twoHistories(); ok {
		why = fmt.Sprintf("%s and %s have each committed writes that the other lacks", two.a.cfg.Name, two.b.cfg.Name)
	}
	for _, f := range fs {
		if f.Code == SameIDOtherHistory {
			why = f.Subject + " has committed writes that the others lack"
		}
	}
	for i := range cs {
		if l := &cs[i].Loss; why != "" && !cs[i].stored() {
			l.Revisions, l.Objects = cluster.Unknown[int64]("%s", why), cluster.Unknown[int64]("%s", why)
		}
	}
}

// contradiction says why what two members know as committed cannot be of one life;
// nothing where it can.
func contradiction(a, b memberView) string {
	if why := disorder(a, b); why != "" {
		return why
	}
	if why := disorder(b, a); why != "" {
		return why
	}
	if why := cmp.Or(outgrown(a, b), outgrown(b, a), thrownOut(a, b), thrownOut(b, a)); why != "" {
		return why
	}
	both := min(settledUpTo(a), settledUpTo(b))
	x, y := a.facts.Disk.Value.Log.Value, b.facts.Disk.Value.Log.Value
	if x.FirstIndex == 1 && y.FirstIndex == 1 && x.Restored != y.Restored && both > max(x.Restored, y.Restored) {
		return fmt.Sprintf("only one of the logs of %s and %s began with a restore, or they began with different ones", a.cfg.Name, b.cfg.Name)
	}
	if s, t := x.TermAt(both), y.TermAt(both); s > 0 && t > 0 && s != t {
		return fmt.Sprintf("%s has committed entry %d in term %d, %s in term %d", a.cfg.Name, both, s, b.cfg.Name, t)
	}
	for i, s := range x.Terms {
		for j, t := range y.Terms {
			if i == 0 || j == 0 || s.Term != t.Term || max(s.From, t.From) > both {
				continue // the oldest that a log tells may have begun before
			}
			if s.From != t.From {
				return fmt.Sprintf("term %d begins with entry %d in the log of %s and with entry %d in that of %s", s.Term, s.From, a.cfg.Name, t.From, b.cfg.Name)
			}
			if s.Sum != t.Sum && s.Sum > 0 && t.Sum > 0 {
				return fmt.Sprintf("the first request of term %d is another one in the log of %s than in that of %s", s.Term, a.cfg.Name, b.cfg.Name)
			}
		}
	}
	return ""
}

// disorder finds that the later of two committed entries has the lower term.
func disorder(a, b memberView) string {
	for _, p := range committed(a) {
		for _, q := range committed(b) {
			if p.index > q.index && p.term > 0 && p.term < q.term {
				return fmt.Sprintf("%s has committed entry %d in term %d, %s entry %d in term %d: both cannot be of one life", a.cfg.Name, p.index, p.term, b.cfg.Name, q.index, q.term)
			}
		}
	}
	return ""
}

// thrownOut finds that a member has another entry where one that was started with
// --force-new-cluster threw it out. Whether that was acknowledged nobody can tell.
func thrownOut(by, m memberView) string {
	log := m.facts.Disk.Value.Log.Value
	for _, i := range by.facts.Disk.Value.Log.Value.Forced {
		if log.FirstIndex > 0 && log.FirstIndex <= i && i <= log.LastIndex && !slices.Contains(log.Forced, i) {
			return fmt.Sprintf("%s was started with --force-new-cluster and goes its own way from entry %d on; %s has entries up to %d", by.cfg.Name, i, m.cfg.Name, log.LastIndex)
		}
	}
	return ""
}

// slack is how many revisions two readings may differ by that were not made at the same
// moment.
const slack = 1000

// outgrown finds that a member has more revisions than an earlier one and the entries
// since can account for, or fewer: an entry makes one at most, and takes none back.
func outgrown(early, late memberView) string {
	i, r := applications(early)
	j, s := applications(late)
	if most := revisionOf(late); justRestored(early) && i > 0 && j >= i && most.OK && most.Value < r {
		return fmt.Sprintf("%s was restored at revision %d, %s has no more than %d: both cannot be of one life", early.cfg.Name, r, late.cfg.Name, most.Value)
	}
	fewer, more := int64(slack), int64(slack)
	// Those that were restored from different snapshots have the same logs: only this tells them
	// apart. A db has its entry and its revision of one transaction.
	if !early.facts.Live.OK && early.facts.Disk.Value.Log.Value.Restored > 0 && late.facts.Disk.Value.Log.Value.Restored > 0 {
		if fewer = 0; !late.facts.Live.OK {
			more = 0
		}
	}
	if i == 0 || j < i || s >= r-fewer && s-r <= int64(j-i)+more {
		return ""
	}
	return fmt.Sprintf("%s had revision %d at entry %d, %s has revision %d at entry %d: both cannot be of one life", early.cfg.Name, r, i, late.cfg.Name, s, j)
}

// applications are the last entry that a member has applied and the revision to which
// that led; 0 where nothing tells.
func applications(m memberView) (index uint64, revision int64) {
	d := m.facts.Disk.Value.DB
	switch {
	case m.facts.Live.OK:
		return m.facts.Live.Value.AppliedIndex, m.facts.Live.Value.Revision
	case m.facts.Disk.OK && d.OK && !moving(m) && usableDB(m) && !twoLives(m):
		return d.Value.ConsistentIndex, d.Value.Revision
	}
	return 0, 0
}

// settledUpTo is the last entry that a member's log has and knows as committed.
func settledUpTo(m memberView) uint64 {
	d := m.facts.Disk.Value
	if !m.facts.Disk.OK || !d.Log.OK {
		return 0
	}
	index := max(d.Log.Value.Commit, d.Log.Value.SnapshotIndex)
	if !moving(m) && d.DB.OK && usableDB(m) && !twoLives(m) {
		index = max(index, d.DB.Value.ConsistentIndex)
	}
	return min(index, d.Log.Value.LastIndex)
}
