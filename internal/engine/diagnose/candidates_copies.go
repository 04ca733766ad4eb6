package diagnose

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// copies gives one candidate for each data dir that somebody has copied, or moved out
// of the way. Beside a quorum they are listed only if that began anew.
func (v view) copies(highest cluster.Known[int64]) []Candidate {
	if v.alive && !v.begunAnew() {
		return nil
	}
	var out []Candidate
	for _, h := range v.facts.Hosts {
		for _, c := range h.Copies {
			out = append(out, v.copied(h.Name, c, highest))
		}
	}
	return out
}

func (v view) copied(host string, f cluster.CopyFacts, highest cluster.Known[int64]) Candidate {
	d := f.Disk.Value
	c := Candidate{ID: cluster.Source{Kind: cluster.SourceCopy, Host: host, Name: f.Path}.String(), Kind: FromCopy, Host: host, Path: f.Path, At: d.Modified, Integrity: Partial}
	if !f.Disk.OK {
		return c.refuse(i18n.New("candidate.unread", f.Disk.Explain()))
	}
	for _, x := range d.Damage {
		switch x.Kind {
		case cluster.DamageDB, cluster.DamageDBMissing, cluster.DamageDBTruncated:
			return c.refuse(i18n.New("candidate.copy-broken", x.What))
		default: // the log is replayed as far as it leads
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

// ahead is data that lies beside the members' and has writes that theirs lacks.
type ahead struct {
	id       string
	revision int64
	// entry is the last that its log knows as committed, where its db is damaged.
	entry uint64
}

// aheadOf finds the copied data dir or the stray snapshot that goes furthest beyond a
// revision. The log of a copy counts where it knows of a commit beyond an index: its last
// entries alone may never have been acknowledged.
func (v view) aheadOf(revision int64, index uint64) (ahead, bool) {
	best := ahead{revision: revision}
	for _, h := range v.facts.Hosts {
		for _, f := range h.Copies {
			c, d := v.copied(h.Name, f, cluster.Known[int64]{}), f.Disk.Value
			if c.Integrity != Unusable && c.Revision.Value > best.revision && (d.DB.Value.Revision > revision || d.Log.Value.Commit > index) {
				best = ahead{id: c.ID, revision: c.Revision.Value}
			}
		}
		for _, s := range h.Snapshots {
			if s.Stray && s.DB.OK && s.DB.Value.Revision > best.revision && v.ofThisCluster(s.DB.Value.Members) {
				best = ahead{id: snapshotID(h.Name, s.Path), revision: s.DB.Value.Revision}
			}
		}
	}
	if best.id == "" {
		best = v.damagedAheadOf(revision, index)
	}
	return best, best.id != ""
}

// damagedAheadOf does so among the copies with a damaged db, which is why most are moved away.
// Their logs are compared only with one that goes back to a birth: a restore counts anew.
func (v view) damagedAheadOf(revision int64, index uint64) (best ahead) {
	for _, h := range v.facts.Hosts {
		for _, f := range h.Copies {
			c, d := v.copied(h.Name, f, cluster.Known[int64]{}), f.Disk.Value
			further := d.DB.OK && d.DB.Value.Revision > revision || v.fromBirth() && d.Log.Value.Commit > index
			entry := max(d.Log.Value.Commit, d.DB.Value.ConsistentIndex)
			if c.Integrity == Unusable && further && entry > best.entry && v.ofThisCluster(d.DB.Value.Members) {
				best = ahead{id: c.ID, entry: entry}
			}
		}
	}
	return best
}

// doubtBehind takes the proof from the members' disks where what somebody has put aside
// goes further, or may. It may be of a life that was given up on purpose, so it is not chosen.
func (v view) doubtBehind(cs []Candidate) {
	for i, c := range cs {
		if c.Kind != FromDisks && c.Kind != FromSurvivor || !c.Revision.OK {
			continue
		}
		var doubt i18n.Text
		l, revisions := &cs[i].Loss, cluster.Unknown[int64]("not compared")
		own := max(c.Revision.Value, v.ownRevision())
		more, ok := v.aheadOf(own, c.LastIndex)
		switch unraised, bumped := v.aheadOfBump(own, v.copyRevisions()); {
		case ok && more.entry == 0:
			doubt = i18n.New("candidate.behind-aside", more.id, more.revision)
			if slices.ContainsFunc(cs, func(o Candidate) bool { return o.ID == more.id && o.Integrity == Unusable }) {
				doubt = i18n.New("candidate.behind-unusable", more.id, more.revision)
			}
			revisions = cluster.Is(max(l.Revisions.Value, more.revision-c.Revision.Value))
		case ok:
			doubt = i18n.New("candidate.behind-damaged", more.id, more.entry)
		case bumped:
			doubt = i18n.New("candidate.behind-aside", unraised.id, unraised.revision)
		case len(v.unreadAside()) > 0:
			doubt = i18n.New("candidate.aside-unread", strings.Join(v.unreadAside(), ", "))
		default:
			continue
		}
		l.Proven, l.Doubt, l.Revisions, l.Objects = false, &doubt, revisions, cluster.Unknown[int64]("not compared")
	}
}

// fromBirth tells that a member's log goes back to an empty cluster.
func (v view) fromBirth() bool {
	return slices.ContainsFunc(v.members, func(m memberView) bool {
		log := m.facts.Disk.Value.Log
		return v.sameLineage(m) && log.OK && log.Value.FromBirth
	})
}

// newborn tells a cluster that began empty a moment ago: whoever moves a data dir away gets
// one from the kubelet at once.
func (v view) newborn() bool { return v.fromBirth() && v.ownRevision() < cluster.Young }

// unreadAside are the hosts with a data dir that could not be read beside a newborn cluster.
func (v view) unreadAside() (hosts []string) {
	for _, h := range v.facts.Hosts {
		if slices.ContainsFunc(h.Copies, func(c cluster.CopyFacts) bool { return !c.Disk.OK }) && v.newborn() {
			hosts = append(hosts, h.Name)
		}
	}
	return hosts
}

// begunAnew reports whether the cluster has just started empty, or was restored by hand.
func (v view) begunAnew() bool { return v.newborn() || v.restoredByHand() }

// bornAnew finds the data that such a cluster had before.
func (v view) bornAnew(own int64) (ahead, bool) {
	if !v.begunAnew() || v.alive && !v.facts.AskedLast {
		return ahead{}, false
	}
	last := uint64(0)
	for _, m := range v.members {
		if log := m.facts.Disk.Value.Log; v.sameLineage(m) && log.OK {
			last = max(last, log.Value.LastIndex, m.facts.Live.Value.Index)
		}
	}
	return v.aheadOf(own, last)
}
