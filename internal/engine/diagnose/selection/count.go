package selection

import (
	"cmp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// count returns the loss that the other copies show, before any doubt is applied. Its numbers are lower bounds.
func (e *evidence) count(c Candidate) Loss {
	l := Loss{Since: c.Loss.Since, SinceIsFileTime: c.Loss.SinceIsFileTime, Revisions: e.revisionsLost(c),
		OtherHistories: otherHistories(e.v.Facts.Compared, comparedAs(e.v, c))}
	if l.Revisions.Value > 0 {
		if possible := e.mostRevisionsLost(c); possible > l.Revisions.Value {
			l.PossibleRevisions = possible
		}
	}
	l.Objects, l.Sample = e.objectsLost(c, l)
	// A conflict is no longer reported once the cluster passes the revision of a copy that a restore left behind.
	mayHaveSplit := e.conflicting || (c.Kind == FromCopy && history.RestoredByHand(e.v))
	// An empty replacement cluster is no fork: it started later.
	l.Forked = mayHaveSplit && !l.Since.IsZero() && len(e.replaced) == 0
	for _, m := range e.v.Members {
		l.SeparateSQLite = l.SeparateSQLite || m.OnSQLite()
		if m.State == cluster.StateOtherCluster && m.IsAlone() && c.Member != m.Config.Name {
			l.SeparateWrites += writesAlone(m)
		}
	}
	return l
}

// revisionsLost returns how many revisions are known to exist beyond c's.
func (e *evidence) revisionsLost(c Candidate) cluster.Known[int64] {
	switch {
	case c.Kind == FromQuorum:
		return cluster.Is[int64](0)
	case c.NeedsPageRecovery:
		return cluster.Unknown[int64]("the loss is known only after the db is read")
	case c.Stored() && !e.highest.OK:
		return e.highest
	case c.Kind == FromSurvivor && e.v.Member(c.Member).State == cluster.StateServing && !e.conflicting:
		return cluster.Unknown[int64]("the cluster is still accepting writes")
	case !c.Revision.OK && c.Kind != FromDisks:
		return cluster.Unknown[int64]("not compared")
	}
	certain, possible := e.revisionsBeyond(c)
	switch {
	case cluster.OneBumpBehind(c.Revision.Value+possible, c.Revision.Value):
		// The size of the bump is not known, and that restore may have started from older data than c.
		return cluster.Unknown[int64]("a restore appears to have bumped the revision since this data was saved")
	case c.Kind == FromPages && certain > 0:
		return cluster.Unknown[int64]("at least %d {revision|revisions}", certain)
	case c.Kind == FromPages:
		return cluster.Unknown[int64]("there is no WAL to compare with")
	case certain == 0 && possible > 0:
		return cluster.Unknown[int64]("a WAL has up to %d later {revision|revisions}", possible)
	case certain == 0 && e.replacesStaleSurvivor(c):
		return cluster.Unknown[int64]("no up-to-date member is left to compare with")
	}
	return cluster.Is(certain)
}

// revisionsBeyond returns how far the other copies are ahead of c. The two results differ if a WAL
// has entries that may have changed nothing.
func (e *evidence) revisionsBeyond(c Candidate) (certain, possible int64) {
	own := c.Revision.Value
	if c.Kind == FromDisks {
		own = max(0, history.OwnRevision(e.v))
		history.NoteNewerRevisions(e.v, own, func(r int64, _ string) { certain = max(certain, r-own) })
	} else {
		cutOffByDamage := c.Loss.Revisions.Value
		possible = max(cmp.Or(e.highest.Value, e.counted)-own, cutOffByDamage)
		certain = max(0, min(possible, e.counted-own))
	}
	if c.isOnMemberDisks() && c.Revision.OK {
		if aside, ok := history.NewerDataThan(e.v, max(own, history.OwnRevision(e.v)), c.LastIndex); ok {
			certain, possible = max(certain, aside.Revision-aside.Uncertain-own), max(possible, aside.Revision-own)
		}
	}
	return certain, max(certain, possible)
}

// mostRevisionsLost returns the most revisions that the other copies can have beyond c's.
func (e *evidence) mostRevisionsLost(c Candidate) int64 {
	_, most := e.revisionsBeyond(c)
	if !hasEstimatedRevision(e.v, c) {
		return most
	}
	// Its own revision may be too high. A witness or a backup shows only a revision, and another WAL
	// shows each entry that c lacks.
	if e.counted > history.OwnRevision(e.v) {
		most += c.Revision.Value - lowestRevision(e.v, c)
	}
	for _, o := range e.survivors {
		most = max(most, int64(o.LastIndex)-int64(c.LastIndex))
	}
	return most
}

// objectsLost returns the longest list of changes since c that any member has.
func (e *evidence) objectsLost(c Candidate, l Loss) (count cluster.Known[int64], objects []cluster.ChangedObject) {
	count = cluster.Unknown[int64]("no copy of the lost data is left to compare with")
	switch {
	case e.isProvable(c) && l.NoneKnown():
		return l.Revisions, nil
	case c.Kind == FromVault:
		return cluster.Unknown[int64]("the backup has not been fetched"), nil
	case c.Kind != FromSnapshot:
		return cluster.Unknown[int64]("not compared"), nil
	case e.newer[c.ID]:
		return count, nil
	}
	for _, m := range e.v.Members {
		for _, changes := range m.Facts.Changes {
			if n := changes.Changed + changes.Deleted; changes.Since == c.Revision.Value && n >= count.Value {
				count, objects = cluster.Is(n), changes.Objects
			}
		}
	}
	return count, objects
}

// writesAlone returns at most how many writes a member has accepted as a cluster of one.
func writesAlone(m view.Member) int64 {
	log := m.Facts.Disk.Value.Log.Value
	writes := log.Writes
	if m.Separate && len(log.Forced) > 0 { // the entries before the reset are the cluster's
		writes = min(writes, int64(log.LastIndex-min(log.LastIndex, slices.Max(log.Forced))))
	}
	if m.OnlyResetWrote(writes) {
		return 0
	}
	return writes
}
