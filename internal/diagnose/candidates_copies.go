package diagnose

import (
	"fmt"

	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/say"
)

// copies gives one candidate for each data dir that somebody has copied, or moved out
// of the way. Where a quorum lives nobody needs them.
func (v view) copies(highest cluster.Known[int64]) []Candidate {
	if v.alive {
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
	c := Candidate{ID: fmt.Sprintf("copy:%s:%s", host, f.Path), Kind: FromCopy, Host: host, Path: f.Path, At: d.Modified, Integrity: Partial}
	if !f.Disk.OK {
		return c.refuse(say.New("candidate.unread", f.Disk.Why))
	}
	for _, x := range d.Damage {
		switch x.Kind {
		case cluster.DamageDB, cluster.DamageDBMissing, cluster.DamageDBTruncated:
			return c.refuse(say.New("candidate.copy-broken", x.What))
		default: // the log is replayed as far as it leads
		}
	}
	if !d.DB.OK {
		return c.refuse(say.New("candidate.copy-broken", d.DB.Why))
	}
	if !v.ofThisCluster(d.DB.Value.Members) {
		return c.refuse(say.New("candidate.other-cluster"))
	}
	revision := d.DB.Value.Revision
	c.LastTerm, c.LastIndex = d.DB.Value.Term, d.DB.Value.ConsistentIndex
	if f.WAL() != "" {
		revision += d.Log.Value.RevisionsBeyondDB
		c.LastTerm, c.LastIndex = d.Log.Value.ReachTerm, d.Log.Value.ReachIndex
	}
	c.Revision = cluster.Is(revision)
	c.Loss = Loss{Since: d.Modified, Revisions: cluster.Unknown[int64]("%s", highest.Why), Objects: cluster.Unknown[int64]("no copy of the lost data is left to compare with")}
	if highest.OK {
		c.Loss.Revisions = cluster.Is(max(0, highest.Value-revision))
	}
	doubt := say.New("candidate.copy-doubt", f.Path)
	c.Loss.Doubt = &doubt
	return c
}

// ahead is data that lies beside the members' and has revisions that theirs lacks.
type ahead struct {
	id       string
	revision int64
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
				best = ahead{c.ID, c.Revision.Value}
			}
		}
		for _, s := range h.Snapshots {
			if s.Stray && s.DB.OK && s.Trailer == cluster.TrailerGood && s.DB.Value.Revision > best.revision && v.ofThisCluster(s.DB.Value.Members) {
				best = ahead{snapshotID(h.Name, s.Path), s.DB.Value.Revision}
			}
		}
	}
	return best, best.id != ""
}

// doubtBehind takes the proof from the members' disks where what somebody has put aside
// goes further. It may be of a life that was given up on purpose, so it is not chosen.
func (v view) doubtBehind(cs []Candidate) {
	for i, c := range cs {
		if c.Kind != FromDisks && c.Kind != FromSurvivor || !c.Revision.OK {
			continue
		}
		own := max(c.Revision.Value, v.ownRevision())
		if more, ok := v.aheadOf(own, c.LastIndex); ok {
			doubt, l := say.New("candidate.behind-aside", more.id, more.revision), &cs[i].Loss
			l.Proven, l.Doubt = false, &doubt
			l.Revisions = cluster.Is(max(l.Revisions.Value, more.revision-c.Revision.Value))
			l.Objects = cluster.Unknown[int64]("not compared")
		}
	}
}

// bornAnew finds the data of a cluster that began empty a moment ago: whoever moves a data
// dir away gets one from the kubelet at once.
func (v view) bornAnew(own int64) (ahead, bool) {
	born, last := false, uint64(0)
	for _, m := range v.members {
		if log := m.facts.Disk.Value.Log; v.sameLineage(m) && log.OK {
			born, last = born || log.Value.FromBirth, max(last, log.Value.LastIndex, m.facts.Live.Value.Index)
		}
	}
	if !born || own >= cluster.Young || v.alive && !v.facts.AskedLast || !v.alive && len(v.sound()) < v.quorum {
		return ahead{}, false
	}
	return v.aheadOf(own, last)
}
