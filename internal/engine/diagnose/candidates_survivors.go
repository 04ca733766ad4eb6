package diagnose

import (
	"math"
	"slices"
	"sort"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// survivors gives one candidate for each member of the lineage with files,
// the most advanced first.
func (v view) survivors() []Candidate {
	var out []Candidate
	loss := v.lossOfDisks()
	for _, m := range v.members {
		if v.sameLineage(m) && m.facts.Disk.OK && m.facts.Disk.Value.State == cluster.DirData {
			out = append(out, v.survivor(m, loss))
		}
	}
	sort.SliceStable(out, func(i, j int) bool { return out[i].betterThan(out[j]) })
	v.preferUnreverted(out)
	for i := range out {
		v.weigh(&out[i], i > 0)
	}
	return out
}

// preferUnreverted puts a survivor with more writes before a reverted one. Reverted members can
// elect each other, so a later term in their logs does not mean that they have all committed writes.
func (v view) preferUnreverted(sorted []Candidate) {
	r := v.findReverted()
	if len(r.members) == 0 {
		return
	}
	isReverted := func(c Candidate) bool {
		// A damaged WAL cannot prove a revert, so its member is not in r.members.
		electedWithoutEntry := c.LastTerm > positionOf(v.named(r.missing.by)).term && !holds(v.named(c.Member), r.missing.position)
		return electedWithoutEntry || slices.ContainsFunc(r.members, func(m memberView) bool { return m.cfg.Name == c.Member })
	}
	i := slices.IndexFunc(sorted, func(c Candidate) bool { return !isReverted(c) && c.Integrity != Unusable })
	if i > 0 && v.compareMemberWrites(sorted[i], sorted[0]) > 0 {
		best := sorted[i]
		copy(sorted[1:], sorted[:i])
		sorted[0] = best
	}
}

// weigh holds a survivor against the highest revision that anything outside
// its own files has seen.
func (v view) weigh(c *Candidate, lesser bool) {
	if lesser {
		c.Loss.Objects, c.Loss.Proven = cluster.Unknown[int64]("not compared"), false
	}
	if !c.Revision.OK {
		return
	}
	high := v.highest()
	if !high.OK { // no db of a member can be read
		high = v.seen()
	}
	if high.OK && high.Value > c.Revision.Value {
		c.Loss.Revisions, c.Loss.Proven = cluster.Is(high.Value-c.Revision.Value), false
		c.Loss.Objects = cluster.Unknown[int64]("no copy of the lost data is left to compare with")
		return
	}
	if v.logless(v.named(c.DB)) {
		doubt := i18n.New("candidate.db-without-log", c.DB, c.Member)
		c.Loss.Proven, c.Loss.Doubt = false, &doubt
		return
	}
	if !lesser && !c.Loss.Proven && !c.LogAlone() && v.testified(*c) {
		c.Loss.Proven, c.Loss.Doubt = true, nil
	}
}

// doubtBehindLogs takes the proof and the count from survivors that end before a log which
// no db reaches up to: that log speaks for what was acknowledged, and cannot give it.
func doubtBehindLogs(cs []Candidate) {
	var last Candidate
	for _, c := range cs {
		if c.Kind == FromSurvivor && c.Integrity == Unusable && last.position().less(c.position()) {
			last = c
		}
	}
	for i, c := range cs {
		if c.Kind != FromSurvivor || c.Integrity == Unusable || !c.position().less(last.position()) {
			continue
		}
		doubt := i18n.New("candidate.behind-log", last.Member, last.LastIndex, c.Member, c.LastIndex)
		l := &cs[i].Loss
		if l.Proven, l.Doubt = false, &doubt; l.NoneKnown() {
			l.Revisions, l.Objects = cluster.Unknown[int64]("not compared"), cluster.Unknown[int64]("not compared")
		}
	}
}

// testimony is how much older than a survivor's last write a witness's note
// may be and still speak for the moment of the failure.
const testimony = time.Minute

// testified tells whether a witness that looked until the end has seen nothing
// that the survivor lacks. Its machine may have gone off together with the survivor's,
// so it counts only where the others could not have gone on without the two.
func (v view) testified(c Candidate) bool {
	for _, h := range v.facts.Hosts {
		if h.Name == c.Host || v.quorumWithout(c.Host, h.Name) {
			continue
		}
		for _, w := range h.Witnesses {
			if w.Revision.OK && w.Revision.Value <= c.Revision.Value && w.At.Add(testimony).After(c.At) {
				return true
			}
		}
	}
	return false
}

// quorumWithout tells whether the voters outside some hosts are a quorum.
func (v view) quorumWithout(hosts ...string) bool {
	left := v.voters
	for _, m := range v.members {
		votes := len(v.list) == 0 || slices.ContainsFunc(v.list, func(e cluster.MemberEntry) bool {
			return !e.Learner && cluster.SharesURL(e.PeerURLs, m.cfg.PeerURLs)
		})
		if votes && slices.Contains(hosts, m.cfg.Host) {
			left--
		}
	}
	return left >= v.quorum
}

func (c Candidate) betterThan(o Candidate) bool {
	if (c.Integrity == Unusable) != (o.Integrity == Unusable) {
		return c.Integrity != Unusable
	}
	if c.position() != o.position() {
		return o.position().less(c.position())
	}
	if c.Integrity != o.Integrity {
		return c.Integrity == Sound
	}
	return c.Member < o.Member
}

func (v view) survivor(m memberView, loss Loss) Candidate {
	p := positionOf(m)
	c := Candidate{ID: "survivor:" + m.cfg.Name, Kind: FromSurvivor, Host: m.cfg.Host, Member: m.cfg.Name,
		Path: m.cfg.DataDir, LastTerm: p.term, LastIndex: p.index, At: modified(m),
		Revision: revisionOf(m), Log: m.cfg.Name, Integrity: Sound, Loss: loss}
	db, ok := v.dbFor(m)
	switch base, based := v.baseFor(m); {
	case !ok && based:
		c.Integrity, c.Base = Partial, &cluster.SnapshotPlace{Host: base.host, Path: base.Path}
		c.Revision = cluster.Is(base.DB.Value.Revision + int64(c.LastIndex-base.DB.Value.ConsistentIndex))
		return c
	case !ok && logOutweighsDB(m):
		doubt := i18n.New("candidate.log-alone", m.cfg.Name)
		c.Integrity, c.Revision = Partial, cluster.Is(1+m.facts.Disk.Value.Log.Value.Writes)
		c.Loss = uncountedLoss()
		c.Loss.Doubt = &doubt
		return c
	case !ok:
		c.Integrity = Unusable
		c.Why = i18n.New("candidate.no-db", m.cfg.Name)
		return c
	case db.cfg.Name != m.cfg.Name || !wholeLog(m):
		c.Integrity = Partial
	}
	c.DB = db.cfg.Name
	if !c.Revision.OK && db.cfg.Name == m.cfg.Name {
		c.Revision = cluster.Is(1 + m.facts.Disk.Value.Log.Value.RevisionsBeyondDB)
	} else if !c.Revision.OK && (db.facts.Disk.Value.Log.OK || v.logless(db)) {
		c.Revision = cluster.Is(revisionAt(db, c.LastIndex))
	}
	if most := revisionAtMost(db, c.LastIndex); m.facts.Disk.Value.Log.OK && !wholeLog(m) && most < c.Revision.Value {
		c.Loss.Revisions, c.Loss.Objects = cluster.Is(c.Revision.Value-most), cluster.Unknown[int64]("not compared")
		c.Revision.Value, c.Loss.Proven = most, false
	}
	return c
}

// revisionAtMost is the revision that a replay on a member's db cannot pass: the entries that
// can be read behind the damage of a log tell of revisions, and do not give them.
func revisionAtMost(m memberView, index uint64) int64 {
	db := m.facts.Disk.Value.DB
	switch {
	case !usableDB(m):
		return 1 + int64(index) // from the log alone
	case !db.OK:
		return math.MaxInt64 // it runs, and has told its revision itself
	}
	return db.Value.Revision + int64(index-min(index, db.Value.ConsistentIndex))
}

// revisionAt estimates the revision of a db once the log has been replayed to
// an index beyond its own.
func revisionAt(db memberView, index uint64) int64 {
	r := revisionOf(db).Value
	if last := positionOf(db).index; index > last {
		r += int64(index - last)
	}
	return r
}

// dbFor finds the db on which m's log can be replayed: its own, or another
// member's, since the entries are the same on all. It must reach up to where
// the log begins.
func (v view) dbFor(m memberView) (memberView, bool) {
	if usableDB(m) && !behindItsLog(m) && !twoLives(m) {
		return m, true
	}
	if !m.facts.Disk.Value.Log.OK {
		return memberView{}, false
	}
	log := m.facts.Disk.Value.Log.Value
	var best memberView
	found := false
	for _, o := range v.members {
		kin := v.sameLineage(o) || v.logless(o) && agrees(o.facts.Disk.Value.DB.Value, m)
		if !kin || !usableDB(o) || !o.facts.Disk.Value.DB.OK || o.facts.Disk.Value.Received != "" || twoLives(o) || contradiction(m, o) != "" {
			continue // a db that was sent counts beside its own log alone, one of another life beside none
		}
		ci := o.facts.Disk.Value.DB.Value.ConsistentIndex
		if !log.Continues(ci) {
			continue
		}
		if !found || ci > best.facts.Disk.Value.DB.Value.ConsistentIndex {
			best, found = o, true
		}
	}
	if !found && allInLog(m) && !twoLives(m) {
		return m, true
	}
	return best, found
}

// HostOfLogWithoutDB returns the host of the most advanced intact WAL that has no db to be
// replayed onto, or "" if there is none.
func HostOfLogWithoutDB(f cluster.Facts) string {
	v := newView(f)
	for _, c := range v.survivors() {
		if c.Integrity == Unusable && wholeLog(v.named(c.Member)) {
			return c.Host
		}
	}
	return ""
}

// baseFor finds the newest snapshot from which the log of a member without a db goes on.
func (v view) baseFor(m memberView) (best backup, found bool) {
	if !wholeLog(m) {
		return best, false
	}
	log := m.facts.Disk.Value.Log.Value
	_, shipped := v.ownShipped()
	for _, b := range v.backups() {
		db := b.DB.Value
		if !v.soundBackup(b) || db.ConsistentIndex < log.FirstIndex || db.ConsistentIndex >= log.LastIndex {
			continue
		}
		_, replayed := cluster.ReplayedAt(b.Path)
		sameTerm := log.TermAt(db.ConsistentIndex) == db.Term
		fits := shipped && replayed && sameTerm || v.ofItsLife(b, m) && (sameTerm || db.Term == 0) // etcd 3.4 notes no term
		if lists(db, m) && fits && db.ConsistentIndex > best.DB.Value.ConsistentIndex {
			best, found = b, true
		}
	}
	return best, found
}

// ofItsLife tells that a snapshot has the writes of a member's log, or of one that agrees with it.
func (v view) ofItsLife(b backup, m memberView) bool {
	return slices.ContainsFunc(v.members, func(o memberView) bool {
		return slices.Contains(b.OfLogs, o.cfg.Name) && v.sameLineage(o) && contradiction(m, o) == ""
	})
}

// allInLog tells that everything which a member had can be made from its log
// alone, whatever has become of its db.
func allInLog(m memberView) bool {
	d := m.facts.Disk.Value
	return d.Log.OK && d.Log.Value.FromBirth && (!d.DB.OK || d.DB.Value.ConsistentIndex <= d.Log.Value.LastIndex)
}

// logOutweighsDB reports whether a log that goes back to an empty cluster has more writes
// than a db of another history that was put beside it.
func logOutweighsDB(m memberView) bool {
	d := m.facts.Disk.Value
	return twoLives(m) && wholeLog(m) && d.Log.Value.FromBirth && 1+d.Log.Value.Writes > d.DB.Value.Revision
}

// LogAlone reports whether a survivor's data is made from its log, without any db.
func (c Candidate) LogAlone() bool {
	return c.Kind == FromSurvivor && c.Integrity != Unusable && c.DB == "" && c.Base == nil
}

// behindItsLog tells that the log of a member goes on only behind what its own db
// has applied: a leader's snapshot stands between them.
func behindItsLog(m memberView) bool {
	d := m.facts.Disk.Value
	return d.DB.OK && d.Log.OK && d.Log.Value.StartsAfter(d.DB.Value.ConsistentIndex)
}
