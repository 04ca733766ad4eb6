package diagnose

import (
	"cmp"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// highestRevision returns the highest revision that any source may have reached. It is unknown if
// there are only snapshots, because a snapshot does not show what was written after it.
func (v view) highestRevision() cluster.Known[int64] {
	out := cluster.Unknown[int64]("no member, WAL or witness shows the latest revision")
	if slices.ContainsFunc(v.members, func(m memberView) bool { return v.sameLineage(m) && walIntact(m) }) {
		out = cluster.Unknown[int64]("the WALs are intact, but there is no db to replay them on")
	}
	note := func(r int64) {
		if !out.OK || r > out.Value {
			out = cluster.Is(r)
		}
	}
	// The revision of a WAL is an upper bound, because not every entry creates a revision. Only the
	// most advanced WAL's bound counts: a shorter WAL cannot really lead to a higher revision.
	var furthest memberView
	for _, m := range v.members {
		if r := revisionOf(m); !v.sameLineage(m) || !r.OK {
			continue
		}
		note(appliedRevision(m))
		p, q := positionOf(furthest), positionOf(m)
		tighterBound := p == q && revisionOf(m).Value < revisionOf(furthest).Value
		if p.less(q) || tighterBound || furthest.cfg.Name == "" {
			furthest = m
		}
	}
	if r := revisionOf(furthest); r.OK {
		note(r.Value)
	}
	if furthest.state == StateReverted { // a reverted WAL lacks the writes of the intact members
		for _, m := range v.intactVoters() {
			note(revisionOf(m).Value)
		}
	}
	witnesses, snapshots := v.externalRevisions()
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

// maxWitnessLead is how far a witness may be ahead of all other sources before it is ignored. It
// allows for several rebuilds, each of which adds one billion to the revision.
const maxWitnessLead = 10_000_000_000

// externalRevisions returns the revisions recorded by this cluster's witnesses and snapshots. It
// leaves out implausible witnesses.
func (v view) externalRevisions() (witnesses, snapshots []int64) {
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
		if v.hasDBWithoutWAL(m) {
			snapshots = append(snapshots, revisionOf(m).Value)
		}
	}
	for _, h := range v.facts.Hosts {
		for _, w := range h.Witnesses {
			if w.Revision.OK && w.Revision.Value <= base+maxWitnessLead {
				witnesses = append(witnesses, w.Revision.Value)
			}
		}
	}
	return witnesses, snapshots
}

// ownBackups returns the trusted vault backups with the lineage's cluster ID. It returns nil while
// a quorum serves, because the cluster may have been restored from an older backup since.
func (v view) ownBackups() []cluster.BackupFacts {
	if v.quorumServing || !v.lineage.OK {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(v.facts.Backups.Value), func(b cluster.BackupFacts) bool {
		return b.Untrusted || b.Superseded || b.ClusterID != v.lineage.Value.String()
	})
}

// appliedRevision returns the revision that a member has applied.
func appliedRevision(m memberView) int64 {
	r := m.facts.Live.Value.Revision
	if d := m.facts.Disk.Value.DB; m.facts.Disk.OK && d.OK {
		r = max(r, d.Value.Revision)
	}
	return r
}

// quorumRevision returns the revision that the WALs of a quorum are known to reach, or 0. Any leader
// that they elect has that revision.
func (v view) quorumRevision() int64 {
	var all []int64
	last := uint64(0)
	for _, m := range v.intactVoters() {
		log := m.facts.Disk.Value.Log.Value
		if !walIntact(m) || log.LastTerm < last {
			continue // a leader of a later term may discard this WAL's extra entries
		}
		if log.LastTerm > last {
			last, all = log.LastTerm, nil
		}
		r := appliedRevision(m)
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

// confirmedRevision returns the highest revision that certainly existed. Unlike highestRevision, it
// does not count revisions that a WAL only may contain.
func (v view) confirmedRevision() cluster.Known[int64] {
	out := cluster.Unknown[int64]("no member, db or witness shows the latest revision")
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
	witnesses, snapshots := v.externalRevisions()
	for _, r := range append(witnesses, snapshots...) {
		note(r)
	}
	if r := v.quorumRevision(); r > 0 {
		note(r)
	}
	return out
}

// witnessDoubt notes that a loss is counted only up to the last record of any witness. It returns
// nil if there is no such record, or no count.
func (v view) witnessDoubt(highest cluster.Known[int64]) *i18n.Text {
	var at time.Time
	for _, h := range v.facts.Hosts {
		for _, w := range h.Witnesses {
			if w.Revision.OK && w.At.After(at) {
				at = w.At
			}
		}
	}
	if !highest.OK || at.IsZero() {
		return nil
	}
	return new(i18n.New("candidate.witnessed", highest.Value, at.UTC().Format(time.RFC3339)))
}
