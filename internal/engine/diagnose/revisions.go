package diagnose

import (
	"cmp"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// highest is the highest revision that anything is known to have seen. A
// snapshot alone does not tell: it cannot know what came after it.
func (v view) highest() cluster.Known[int64] {
	out := cluster.Unknown[int64]("neither a member, nor a log, nor a witness tells")
	if slices.ContainsFunc(v.members, func(m memberView) bool { return v.sameLineage(m) && wholeLog(m) }) {
		out.Why = "the logs are kept, but no db is left on which they could be replayed"
	}
	note := func(r int64) {
		if !out.OK || r > out.Value {
			out = cluster.Is(r)
		}
	}
	// Where the log's entries may have made fewer revisions than they are, the furthest
	// log alone tells: one that is behind it leads to no more, whatever it may make.
	var furthest memberView
	for _, m := range v.members {
		if r := revisionOf(m); !v.sameLineage(m) || !r.OK {
			continue
		}
		note(certainRevision(m))
		if p, q := positionOf(furthest), positionOf(m); p.less(q) || p == q && revisionOf(m).Value < revisionOf(furthest).Value || furthest.cfg.Name == "" {
			furthest = m
		}
	}
	if r := revisionOf(furthest); r.OK {
		note(r.Value)
	}
	if furthest.state == StateReverted { // a reverted log lacks the writes of the intact members
		for _, m := range v.sound() {
			note(revisionOf(m).Value)
		}
	}
	witnesses, snapshots := v.testimonies()
	for _, r := range witnesses {
		note(r)
	}
	if out.OK {
		for _, r := range snapshots {
			note(r)
		}
	}
	return out
}

// maxLead is how far a witness may be ahead of everything else before it is
// disbelieved: a few rebuilds, each of which moves one billion ahead.
const maxLead = 10_000_000_000

// testimonies gives the revisions that witnesses and snapshots of this cluster have
// seen, without what is not believable.
func (v view) testimonies() (witnesses, snapshots []int64) {
	base := int64(0)
	for _, h := range v.facts.Hosts {
		for _, s := range h.Snapshots {
			if s.DB.OK && !s.Stray && len(s.Damage) == 0 && s.Trailer == cluster.TrailerGood && v.ofThisCluster(s.DB.Value.Members) {
				snapshots = append(snapshots, s.DB.Value.Revision)
				base = max(base, s.DB.Value.Revision)
			}
		}
	}
	if r, _ := v.reachedBefore(); r > 0 {
		snapshots, base = append(snapshots, r), max(base, r)
	}
	for _, b := range v.ownBackups() {
		snapshots = append(snapshots, b.Revision)
		base = max(base, b.Revision)
	}
	for _, m := range v.members {
		base = max(base, revisionOf(m).Value)
		if v.logless(m) {
			snapshots = append(snapshots, revisionOf(m).Value)
		}
	}
	for _, h := range v.facts.Hosts {
		for _, w := range h.Witnesses {
			if w.Revision.OK && w.Revision.Value <= base+maxLead {
				witnesses = append(witnesses, w.Revision.Value)
			}
		}
	}
	return witnesses, snapshots
}

// ownBackups are those of the vault that were made of this very cluster. Beside a
// living one they tell nothing: it may have been restored from an older one since.
func (v view) ownBackups() []cluster.BackupFacts {
	if v.alive || !v.lineage.OK {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(v.facts.Backups.Value), func(b cluster.BackupFacts) bool {
		return b.Untrusted || b.Superseded || b.ClusterID != v.lineage.Value.String()
	})
}

// certainRevision is the revision that a member has applied.
func certainRevision(m memberView) int64 {
	r := m.facts.Live.Value.Revision
	if d := m.facts.Disk.Value.DB; m.facts.Disk.OK && d.OK {
		r = max(r, d.Value.Revision)
	}
	return r
}

// shared is the revision to which the logs of a quorum lead: every leader that they
// elect has it. 0 where the logs do not tell it exactly.
func (v view) shared() int64 {
	var all []int64
	last := uint64(0)
	for _, m := range v.sound() {
		log := m.facts.Disk.Value.Log.Value
		if !wholeLog(m) || log.LastTerm < last {
			continue // a leader of a later term may drop what it has more
		}
		if log.LastTerm > last {
			last, all = log.LastTerm, nil
		}
		r := certainRevision(m)
		if log.Exact {
			r = revisionOf(m).Value
		}
		all = append(all, r)
	}
	if len(all) < v.quorum {
		return 0
	}
	slices.SortFunc(all, func(a, b int64) int { return cmp.Compare(b, a) })
	return all[v.quorum-1]
}

// seen is the highest revision that certainly existed: unlike highest it
// counts nothing that a log might merely contain.
func (v view) seen() cluster.Known[int64] {
	out := cluster.Unknown[int64]("neither a member, nor a db, nor a witness tells")
	note := func(r int64) {
		if !out.OK || r > out.Value {
			out = cluster.Is(r)
		}
	}
	for _, m := range v.members {
		switch {
		case !v.sameLineage(m):
		case m.facts.Live.OK:
			note(m.facts.Live.Value.Revision)
		case m.facts.Disk.OK && m.facts.Disk.Value.DB.OK:
			note(m.facts.Disk.Value.DB.Value.Revision)
		}
	}
	witnesses, snapshots := v.testimonies()
	for _, r := range append(witnesses, snapshots...) {
		note(r)
	}
	if r := v.shared(); r > 0 {
		note(r)
	}
	return out
}

// witnessed is the newest moment at which a witness noted the highest
// revision.
func (v view) witnessed() time.Time {
	var at time.Time
	for _, h := range v.facts.Hosts {
		for _, w := range h.Witnesses {
			if w.Revision.OK && w.At.After(at) {
				at = w.At
			}
		}
	}
	return at
}
