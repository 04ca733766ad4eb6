package diagnose

import (
	"slices"
	"strings"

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
	for _, h := range v.facts.Hosts {
		for _, c := range h.Copies {
			out = append(out, v.copyCandidate(h.Name, c, highest))
		}
	}
	return out
}

func (v view) copyCandidate(host string, f cluster.CopyFacts, highest cluster.Known[int64]) Candidate {
	d := f.Disk.Value
	c := Candidate{ID: cluster.Source{Kind: cluster.SourceCopy, Host: host, Name: f.Path}.String(), Kind: FromCopy, Host: host, Path: f.Path, At: d.Modified, Integrity: Partial}
	if !f.Disk.OK {
		return c.refuse(i18n.New("candidate.unread", f.Disk.Explain()))
	}
	for _, x := range d.Damage {
		switch x.Kind {
		case cluster.DamageDB, cluster.DamageDBMissing, cluster.DamageDBTruncated:
			return c.refuse(i18n.New("candidate.copy-broken", x.Explain()))
		default: // a damaged WAL is replayed up to the damage
		}
	}
	if !d.DB.OK {
		return c.refuse(i18n.New("candidate.copy-broken", d.DB.Explain()))
	}
	if !v.ofThisCluster(d.DB.Value.Members) && !restoredWithoutFlags(d.DB.Value.Members) {
		return c.refuse(i18n.New("candidate.other-cluster"))
	}
	revision := d.DB.Value.Revision
	c.LastTerm, c.LastIndex = d.DB.Value.Term, d.DB.Value.ConsistentIndex
	if f.WAL() != "" {
		revision += min(d.Log.Value.RevisionsBeyondDB, int64(d.Log.Value.ReachIndex-d.DB.Value.ConsistentIndex))
		c.LastTerm, c.LastIndex = d.Log.Value.ReachTerm, d.Log.Value.ReachIndex
	}
	c.Revision = cluster.Is(revision)
	c.Loss = Loss{Since: d.Modified, SinceIsFileTime: true, Revisions: cluster.Unknown[int64]("%s", highest.Explain()), Objects: cluster.Unknown[int64]("no copy of the lost data is left to compare with")}
	if highest.OK {
		c.Loss.Revisions = cluster.Is(max(0, highest.Value-revision))
	}
	doubt := i18n.New("candidate.copy-doubt", f.Path)
	c.Loss.Doubt = &doubt
	c.dateByData(f.Hazards.Value.Renewed)
	return c
}

// copyFacts returns the facts behind a candidate of the kind FromCopy.
func (v view) copyFacts(c Candidate) cluster.CopyFacts {
	for _, h := range v.facts.Hosts {
		for _, f := range h.Copies {
			if h.Name == c.Host && f.Path == c.Path {
				return f
			}
		}
	}
	return cluster.CopyFacts{}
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
		for _, f := range h.Copies {
			c, d := v.copyCandidate(h.Name, f, cluster.Known[int64]{}), f.Disk.Value
			// Uncommitted entries at the end of the copy's WAL may never have been acknowledged.
			committedMore := d.DB.Value.Revision > revision || d.Log.Value.Commit > index
			if c.Integrity != Unusable && c.Revision.Value > best.revision && committedMore {
				best = newerData{id: c.ID, revision: c.Revision.Value}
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
	for _, h := range v.facts.Hosts {
		for _, f := range h.Copies {
			c, d := v.copyCandidate(h.Name, f, cluster.Known[int64]{}), f.Disk.Value
			higherRevision := d.DB.OK && d.DB.Value.Revision > revision
			// A restore restarts the raft index, so indexes are comparable only with a bootstrap WAL.
			higherCommit := v.hasBootstrapWAL() && d.Log.Value.Commit > index
			further := higherRevision || higherCommit
			entry := max(d.Log.Value.Commit, d.DB.Value.ConsistentIndex)
			if c.Integrity == Unusable && further && entry > best.entry && v.ofThisCluster(d.DB.Value.Members) {
				best = newerData{id: c.ID, entry: entry}
			}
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
