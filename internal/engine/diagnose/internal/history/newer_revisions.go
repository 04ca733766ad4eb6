package history

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/choice"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// ObservationLead is how many revisions a witness may be ahead of a running cluster merely because it
// was read slightly later.
const ObservationLead = 100_000

// OwnRevision returns the highest revision of any member of the lineage, or -1 if it is unknown. It
// leaves out members that were excluded by --force-new-cluster, which have their own history.
func OwnRevision(v view.Cluster) int64 {
	own := int64(-1)
	for _, m := range v.Members {
		if r, known := m.Revision().Get(); known && v.SameLineage(m) && !ExcludedByForce(v, m) && !hasDBLeftBehind(v, m) {
			own = max(own, r)
		}
	}
	return own
}

// hasDBLeftBehind reports whether a quorum is serving while m has a db that is ahead of its own WAL. Such
// a member applies nothing even if it runs, so its db shows what the cluster once had.
func hasDBLeftBehind(v view.Cluster, m view.Member) bool {
	return v.QuorumServing && !m.Facts.Live.OK && m.WALBehindDB()
}

// toleratedLead returns how far another source may be ahead of the members without proving a loss.
// Running members may have accepted writes since they were observed.
func toleratedLead(v view.Cluster) int64 {
	if slices.ContainsFunc(v.Members, view.Member.Running) {
		return ObservationLead
	}
	return 0
}

// NoteNewerRevisions calls note for each witness, snapshot or backup that is ahead of revision own.
// It is for a cluster that is serving or only has to be started, because all of its disks may have
// been reverted together. For a cluster that must be rebuilt, the candidates' loss covers this.
func NoteNewerRevisions(v view.Cluster, own int64, note func(int64, string)) {
	lead := toleratedLead(v)
	for _, h := range v.Facts.Hosts {
		for _, w := range view.WitnessesOn(&h) {
			if w.Revision > own+lead && w.Revision <= own+maxWitnessLead {
				note(w.Revision, w.Path)
			}
		}
		for _, s := range h.Snapshots {
			// A serving cluster can be compared only if it was queried after the snapshot was read.
			// Otherwise the snapshot may simply have been saved in between.
			canCompare := !v.QuorumServing || v.Facts.AskedLast
			if r, isOwn := v.OwnRevisionIn(s); isOwn && canCompare && !s.Stray && r > own && s.Trailer == cluster.TrailerGood {
				note(r, s.Path)
			}
		}
	}
	for _, m := range v.Members {
		r, known := m.Revision().Get()
		atRest := !m.Running() || hasDBLeftBehind(v, m)
		// Any lead counts if the db cannot have changed and the cluster was queried after it was read.
		isAhead := r > own+lead || r > own && atRest && v.Facts.AskedLast
		// OwnRevision leaves out only these dbs, so only they can be ahead of it.
		outsideCluster := v.HasDBWithoutWAL(m) || hasDBLeftBehind(v, m) && v.SameLineage(m)
		if known && isAhead && outsideCluster {
			note(r, m.Config.Name)
		}
	}
	if r, where := recordedRevision(v); r > own {
		note(r, where)
	}
	for _, b := range OwnBackups(v) {
		// Writes during the observation cannot explain the lead of a backup that was taken before it.
		aheadAndOlder := b.Revision > own && choice.ClearlyAfter(v.Facts.At, b.Created)
		if b.Revision > own+lead || aheadAndOlder {
			note(b.Revision, view.VaultID(b))
		}
	}
}

// recordedRevision returns a revision that the cluster is recorded to have reached, and where.
// After a restore by Salvor the operator has accepted what was lost, and revisions start higher.
func recordedRevision(v view.Cluster) (revision int64, where string) {
	id := v.Facts.ExpectedIdentity()
	if v.LineageBuiltBySalvor() && id.RevisionIn == id.Source().String() {
		return 0, ""
	}
	return id.Revision, id.RevisionIn
}
