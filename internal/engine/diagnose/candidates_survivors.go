package diagnose

import (
	"math"
	"slices"
	"sort"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// survivors returns a candidate for each member of the lineage that has data, most advanced first.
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
		v.assessLoss(&out[i], i > 0)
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
		electedWithoutEntry := c.LastTerm > positionOf(v.member(r.missing.by)).term && !walHasEntry(v.member(c.Member), r.missing.position)
		return electedWithoutEntry || slices.ContainsFunc(r.members, func(m memberView) bool { return m.cfg.Name == c.Member })
	}
	i := slices.IndexFunc(sorted, func(c Candidate) bool { return !isReverted(c) && c.Integrity != Unusable })
	if i > 0 && v.compareMemberWrites(sorted[i], sorted[0]) > 0 {
		best := sorted[i]
		copy(sorted[1:], sorted[:i])
		sorted[0] = best
	}
}

// assessLoss compares a survivor with the highest revision that any source has seen. notBest is
// true for every survivor but the first.
func (v view) assessLoss(c *Candidate, notBest bool) {
	if notBest {
		c.Loss.Objects, c.Loss.Proven = cluster.Unknown[int64]("not compared"), false
	}
	if !c.Revision.OK {
		return
	}
	high := v.highestRevision()
	if !high.OK { // no member has a readable db
		high = v.confirmedRevision()
	}
	if high.OK && high.Value > c.Revision.Value {
		c.Loss.Revisions, c.Loss.Proven = cluster.Is(high.Value-c.Revision.Value), false
		c.Loss.Objects = cluster.Unknown[int64]("no copy of the lost data is left to compare with")
		return
	}
	if v.hasDBWithoutWAL(v.member(c.DB)) {
		doubt := i18n.New("candidate.db-without-log", c.DB, c.Member)
		c.Loss.Proven, c.Loss.Doubt = false, &doubt
		return
	}
	if !notBest && !c.Loss.Proven && !c.LogAlone() && v.confirmedByWitness(*c) {
		c.Loss.Proven, c.Loss.Doubt = true, nil
	}
}

// doubtBehindLogs marks the loss of a survivor as unproven if another member has a longer WAL with
// no base to replay it on. That WAL may contain acknowledged writes that cannot be recovered.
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

// maxWitnessLag is how much older than a survivor's last write a witness's record may be, and still
// show the revision at the time of the failure.
const maxWitnessLag = time.Minute

// confirmedByWitness reports whether a witness on another host was recording until the failure and
// saw no revision that the survivor lacks. Both hosts may have failed together, so the witness
// counts only if the other members could not have formed a quorum without them.
func (v view) confirmedByWitness(c Candidate) bool {
	for _, h := range v.facts.Hosts {
		if h.Name == c.Host || v.quorumWithout(c.Host, h.Name) {
			continue
		}
		for _, w := range h.Witnesses {
			if w.Revision.OK && w.Revision.Value <= c.Revision.Value && w.At.Add(maxWitnessLag).After(c.At) {
				return true
			}
		}
	}
	return false
}

// quorumWithout reports whether the voters on all other hosts can form a quorum.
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
		return c.Integrity == Intact
	}
	return c.Member < o.Member
}

func (v view) survivor(m memberView, loss Loss) Candidate {
	p := positionOf(m)
	c := Candidate{ID: "survivor:" + m.cfg.Name, Kind: FromSurvivor, Host: m.cfg.Host, Member: m.cfg.Name,
		Path: m.cfg.DataDir, LastTerm: p.term, LastIndex: p.index, At: modified(m),
		Revision: revisionOf(m), Log: m.cfg.Name, Integrity: Intact, Loss: loss}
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
	case db.cfg.Name != m.cfg.Name || !walIntact(m):
		c.Integrity = Partial
	}
	c.DB = db.cfg.Name
	if !c.Revision.OK && db.cfg.Name == m.cfg.Name {
		c.Revision = cluster.Is(1 + m.facts.Disk.Value.Log.Value.RevisionsBeyondDB)
	} else if !c.Revision.OK && (db.facts.Disk.Value.Log.OK || v.hasDBWithoutWAL(db)) {
		c.Revision = cluster.Is(revisionAt(db, c.LastIndex))
	}
	if most := revisionAtMost(db, c.LastIndex); m.facts.Disk.Value.Log.OK && !walIntact(m) && most < c.Revision.Value {
		c.Loss.Revisions, c.Loss.Objects = cluster.Is(c.Revision.Value-most), cluster.Unknown[int64]("not compared")
		c.Revision.Value, c.Loss.Proven = most, false
	}
	return c
}

// revisionAtMost returns the highest revision that a replay up to index on m's db can reach. Entries
// after a damaged part of the WAL show that later revisions existed, but cannot be replayed.
func revisionAtMost(m memberView, index uint64) int64 {
	db := m.facts.Disk.Value.DB
	switch {
	case !usableDB(m):
		return 1 + int64(index) // the WAL is replayed on an empty db
	case !db.OK:
		return math.MaxInt64 // the member is running and has reported its revision
	}
	return db.Value.Revision + int64(index-min(index, db.Value.ConsistentIndex))
}

// revisionAt estimates the revision of a db after a WAL is replayed on it up to index.
func revisionAt(db memberView, index uint64) int64 {
	r := revisionOf(db).Value
	if last := positionOf(db).index; index > last {
		r += int64(index - last)
	}
	return r
}

// dbFor returns the member whose db m's WAL can be replayed on. That is m itself or, because all
// members apply the same entries, another member. The db must reach the start of the WAL.
func (v view) dbFor(m memberView) (memberView, bool) {
	if usableDB(m) && !walStartsAfterDB(m) && !hasMismatchedWAL(m) {
		return m, true
	}
	if !m.facts.Disk.Value.Log.OK {
		return memberView{}, false
	}
	log := m.facts.Disk.Value.Log.Value
	var best memberView
	found := false
	for _, o := range v.members {
		// A db that has lost its WAL has no cluster ID, so it must match m's WAL instead.
		sameCluster := v.sameLineage(o) || v.hasDBWithoutWAL(o) && dbMatchesWAL(o.facts.Disk.Value.DB.Value, m)
		// A snapshot received from the leader is valid only with the receiver's own WAL, and a db
		// from another history with no WAL at all.
		canLend := usableDB(o) && o.facts.Disk.Value.DB.OK && o.facts.Disk.Value.Received == "" && !hasMismatchedWAL(o)
		if !sameCluster || !canLend || contradicts(m, o) {
			continue
		}
		ci := o.facts.Disk.Value.DB.Value.ConsistentIndex
		if !log.Continues(ci) {
			continue
		}
		if !found || ci > best.facts.Disk.Value.DB.Value.ConsistentIndex {
			best, found = o, true
		}
	}
	if !found && walHasAllWrites(m) && !hasMismatchedWAL(m) {
		return m, true
	}
	return best, found
}

// HostOfLogWithoutDB returns the host of the most advanced intact WAL that has no db to be
// replayed onto, or "" if there is none.
func HostOfLogWithoutDB(f cluster.Facts) string { return newView(f).hostOfLogWithoutDB() }

// hostOfLogWithoutDB returns the host of the most advanced intact WAL that has no base, or "".
func (v view) hostOfLogWithoutDB() string {
	c, _ := firstCandidate(v.survivors(), func(c Candidate) bool { return c.Integrity == Unusable && walIntact(v.member(c.Member)) })
	return c.Host
}

// baseFor returns the newest snapshot that m's WAL can be replayed on, for a member without a db.
func (v view) baseFor(m memberView) (best backup, found bool) {
	if !walIntact(m) {
		return best, false
	}
	log := m.facts.Disk.Value.Log.Value
	_, shipped := v.ownShipped()
	for _, b := range v.backups() {
		db := b.DB.Value
		if !v.isIntactBackup(b) || db.ConsistentIndex < log.FirstIndex || db.ConsistentIndex >= log.LastIndex {
			continue
		}
		_, replayed := cluster.ReplayedAt(b.Path)
		sameTerm := log.TermAt(db.ConsistentIndex) == db.Term
		// Equal terms alone can also occur in another history, so the snapshot must come from this
		// cluster's shipped log or share writes with the WAL. etcd 3.4 stores no term in the db.
		fromOwnShippedLog := shipped && replayed && sameTerm
		sharesWrites := v.sharesHistory(b, m) && (sameTerm || db.Term == 0)
		fits := fromOwnShippedLog || sharesWrites
		if listsMember(db, m) && fits && db.ConsistentIndex > best.DB.Value.ConsistentIndex {
			best, found = b, true
		}
	}
	return best, found
}

// sharesHistory reports whether a snapshot shares writes with m's WAL, or with a WAL that does not
// contradict it.
func (v view) sharesHistory(b backup, m memberView) bool {
	return slices.ContainsFunc(v.members, func(o memberView) bool {
		return slices.Contains(b.OfLogs, o.cfg.Name) && v.sameLineage(o) && !contradicts(m, o)
	})
}

// walHasAllWrites reports whether all of a member's data can be rebuilt from its WAL alone.
func walHasAllWrites(m memberView) bool {
	d := m.facts.Disk.Value
	return d.Log.OK && d.Log.Value.FromBirth && (!d.DB.OK || d.DB.Value.ConsistentIndex <= d.Log.Value.LastIndex)
}

// logOutweighsDB reports whether a WAL that goes back to the bootstrap has more writes than the db
// from another history that is in the same data dir.
func logOutweighsDB(m memberView) bool {
	d := m.facts.Disk.Value
	return hasMismatchedWAL(m) && walIntact(m) && d.Log.Value.FromBirth && 1+d.Log.Value.Writes > d.DB.Value.Revision
}

// LogAlone reports whether a survivor's data is rebuilt from its WAL, without any db.
func (c Candidate) LogAlone() bool {
	return c.Kind == FromSurvivor && c.Integrity != Unusable && c.DB == "" && c.Base == nil
}

// walStartsAfterDB reports whether there is a gap between a member's db and the start of its WAL.
// The gap was covered by a snapshot from the leader.
func walStartsAfterDB(m memberView) bool {
	d := m.facts.Disk.Value
	return d.DB.OK && d.Log.OK && d.Log.Value.StartsAfter(d.DB.Value.ConsistentIndex)
}
