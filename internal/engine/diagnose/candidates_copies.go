package diagnose

import (
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// copyCandidates returns a candidate for each data dir that an operator has copied or moved aside.
// While a quorum serves, they are listed only if the cluster was recreated.
func (v view) copyCandidates(highest cluster.Known[int64]) []Candidate {
	if v.quorumServing && !v.wasRecreated() {
		return nil
	}
	var out []Candidate
	for _, c := range v.dirCopies() {
		out = append(out, copyCandidate(c, highest))
	}
	return out
}

// dirCopy is a data dir that an operator has copied or moved aside.
type dirCopy struct {
	cluster.CopyFacts
	id, host string
	// refusal explains why the copy cannot be restored. It is zero if the copy is usable.
	refusal i18n.Text
	// revision and end are what a usable copy reaches when its WAL is replayed.
	revision int64
	end      position
}

// dirCopies returns the copied data dirs on all hosts, usable or not.
func (v view) dirCopies() (out []dirCopy) {
	for _, h := range v.facts.Hosts {
		for _, f := range h.Copies {
			db, log := f.Disk.Value.DB.Value, f.Disk.Value.Log.Value
			c := dirCopy{f, cluster.Source{Kind: cluster.SourceCopy, Host: h.Name, Name: f.Path}.String(), h.Name, v.whyUnusable(f), db.Revision, position{db.Term, db.ConsistentIndex}}
			if f.WAL() != "" {
				c.revision += min(log.RevisionsBeyondDB, int64(log.ReachIndex-db.ConsistentIndex))
				c.end = position{log.ReachTerm, log.ReachIndex}
			}
			out = append(out, c)
		}
	}
	return out
}

// whyUnusable explains why a copy cannot be restored, or returns the zero Text. A damaged WAL is no
// obstacle, because it is replayed up to the damage.
func (v view) whyUnusable(f cluster.CopyFacts) i18n.Text {
	d := f.Disk.Value
	switch i := slices.IndexFunc(d.Damage, affectsDB); {
	case !f.Disk.OK:
		return i18n.New("candidate.unread", f.Disk.Explain())
	case i >= 0:
		return i18n.New("candidate.copy-broken", d.Damage[i].Explain())
	case !d.DB.OK:
		return i18n.New("candidate.copy-broken", d.DB.Explain())
	case !v.ofThisCluster(d.DB.Value.Members) && !restoredWithoutFlags(d.DB.Value.Members):
		return i18n.New("candidate.other-cluster")
	}
	return i18n.Text{}
}

func copyCandidate(f dirCopy, highest cluster.Known[int64]) Candidate {
	c := Candidate{ID: f.id, Kind: FromCopy, Host: f.host, Path: f.Path, At: f.Disk.Value.Modified, Integrity: Partial}
	if !f.refusal.IsZero() {
		return c.refuse(f.refusal)
	}
	c.Revision, c.LastTerm, c.LastIndex = cluster.Is(f.revision), f.end.term, f.end.index
	c.Loss = fileLoss(c.At, f.revision, highest)
	c.Loss.Doubt = new(i18n.New("candidate.copy-doubt", f.Path))
	c.dateByData(f.Hazards.Value.Renewed)
	return c
}

// fileLoss returns the loss of restoring a file that holds the given revision.
func fileLoss(modified time.Time, revision int64, highest cluster.Known[int64]) Loss {
	return Loss{Since: modified, SinceIsFileTime: true, Revisions: revisionsBehind(revision, highest),
		Objects: cluster.Unknown[int64]("no copy of the lost data is left to compare with")}
}

// revisionsBehind returns how far a revision is below the highest one, if that is known.
func revisionsBehind(revision int64, highest cluster.Known[int64]) cluster.Known[int64] {
	if !highest.OK {
		return cluster.Unknown[int64]("%s", highest.Explain())
	}
	return cluster.Is(max(0, highest.Value-revision))
}

// restoredWithoutFlags reports whether a member list is etcdutl's default, which says
// nothing about the cluster that the data came from.
func restoredWithoutFlags(list []cluster.MemberEntry) bool {
	return len(list) == 1 && list[0].Name == "default" && slices.Equal(list[0].PeerURLs, []string{"http://localhost:2380"})
}

// newerData is a copy outside the members' data dirs that has writes which the members lack.
type newerData struct {
	id       string
	revision int64
	// entry is the last committed index in the copy. It is set only if the copy's db is damaged.
	entry uint64
}

// newerDataThan returns the copied data dir or stray snapshot that is furthest ahead of revision.
// index is the members' last raft index.
func (v view) newerDataThan(revision int64, index uint64) (newerData, bool) {
	best := newerData{revision: revision}
	for _, h := range v.facts.Hosts {
		for _, c := range v.dirCopies() {
			d := c.Disk.Value
			// Uncommitted entries at the end of the copy's WAL may never have been acknowledged.
			committedMore := d.DB.Value.Revision > revision || d.Log.Value.Commit > index
			if c.host == h.Name && c.refusal.IsZero() && c.revision > best.revision && committedMore {
				best = newerData{id: c.id, revision: c.revision}
			}
		}
		for _, s := range h.Snapshots {
			if s.Stray && s.DB.OK && s.DB.Value.Revision > best.revision && v.ofThisCluster(s.DB.Value.Members) {
				best = newerData{id: snapshotID(h.Name, s.Path), revision: s.DB.Value.Revision}
			}
		}
	}
	if best.id == "" {
		best = v.newerDamagedCopy(revision, index)
	}
	return best, best.id != ""
}

// newerDamagedCopy is like newerDataThan for copies with a damaged db, which is the most common
// reason to move a data dir aside.
func (v view) newerDamagedCopy(revision int64, index uint64) (best newerData) {
	for _, c := range v.dirCopies() {
		d := c.Disk.Value
		higherRevision := d.DB.OK && d.DB.Value.Revision > revision
		// A restore restarts the raft index, so indexes are comparable only with a bootstrap WAL.
		higherCommit := v.hasBootstrapWAL() && d.Log.Value.Commit > index
		further := higherRevision || higherCommit
		entry := max(d.Log.Value.Commit, d.DB.Value.ConsistentIndex)
		if !c.refusal.IsZero() && further && entry > best.entry && v.ofThisCluster(d.DB.Value.Members) {
			best = newerData{id: c.id, entry: entry}
		}
	}
	return best
}

// doubtIfCopyIsNewer marks the loss of the members' disks as unproven if a copy is ahead of them,
// or may be. The copy is not chosen, because its history may have been abandoned on purpose.
func (v view) doubtIfCopyIsNewer(cs []Candidate) {
	for i, c := range cs {
		fromMembers := c.Kind == FromDisks || c.Kind == FromSurvivor
		if !fromMembers || !c.Revision.OK {
			continue
		}
		var doubt i18n.Text
		l, revisions := &cs[i].Loss, cluster.Unknown[int64]("not compared")
		own := max(c.Revision.Value, v.ownRevision())
		newer, ok := v.newerDataThan(own, c.LastIndex)
		switch hiddenByBump, bumped := v.aheadOfBump(own, v.copyRevisions()); {
		case ok && newer.entry == 0:
			doubt = i18n.New("candidate.behind-aside", newer.id, newer.revision)
			if slices.ContainsFunc(cs, func(o Candidate) bool { return o.ID == newer.id && o.Integrity == Unusable }) {
				doubt = i18n.New("candidate.behind-unusable", newer.id, newer.revision)
			}
			revisions = cluster.Is(max(l.Revisions.Value, newer.revision-c.Revision.Value))
		case ok:
			doubt = i18n.New("candidate.behind-damaged", newer.id, newer.entry)
		case bumped:
			doubt = i18n.New("candidate.behind-aside", hiddenByBump.id, hiddenByBump.revision)
		case len(v.hostsWithUnreadCopies()) > 0:
			doubt = i18n.New("candidate.aside-unread", strings.Join(v.hostsWithUnreadCopies(), ", "))
		default:
			continue
		}
		l.Proven, l.Doubt, l.Revisions, l.Objects = false, &doubt, revisions, cluster.Unknown[int64]("not compared")
	}
}

// hasBootstrapWAL reports whether a member's WAL goes back to the bootstrap of an empty cluster.
func (v view) hasBootstrapWAL() bool {
	return slices.ContainsFunc(v.members, func(m memberView) bool {
		log := m.facts.Disk.Value.Log
		return v.sameLineage(m) && log.OK && log.Value.FromBirth
	})
}

// justBootstrapped reports whether the cluster has just started empty. The kubelet causes this as
// soon as an operator moves a data dir away.
func (v view) justBootstrapped() bool {
	return v.hasBootstrapWAL() && v.ownRevision() < cluster.YoungClusterLimit
}

// hostsWithUnreadCopies returns the hosts with a copied data dir that could not be read, if the
// cluster has just started empty.
func (v view) hostsWithUnreadCopies() (hosts []string) {
	for _, h := range v.facts.Hosts {
		if slices.ContainsFunc(h.Copies, func(c cluster.CopyFacts) bool { return !c.Disk.OK }) && v.justBootstrapped() {
			hosts = append(hosts, h.Name)
		}
	}
	return hosts
}

// wasRecreated reports whether the cluster has just started empty, or was restored by hand.
func (v view) wasRecreated() bool { return v.justBootstrapped() || v.restoredByHand() }

// dataBeforeRecreation returns the newer data that a recreated cluster has left behind.
func (v view) dataBeforeRecreation(own int64) (newerData, bool) {
	if !v.wasRecreated() || v.quorumServing && !v.facts.AskedLast {
		return newerData{}, false
	}
	last := uint64(0)
	for _, m := range v.members {
		if log := m.facts.Disk.Value.Log; v.sameLineage(m) && log.OK {
			last = max(last, log.Value.LastIndex, m.facts.Live.Value.Index)
		}
	}
	return v.newerDataThan(own, last)
}
