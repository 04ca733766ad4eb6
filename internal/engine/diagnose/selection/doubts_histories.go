package selection

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// The doubts in this file are evidence that another copy has writes which a source lacks.

func (e *evidence) forcedAlone(c Candidate) i18n.Text {
	m, others := history.ForcedAlone(e.v)
	return textIf(c.Kind == FromQuorum && len(others) > 0, i18n.New("candidate.forced",
		"%[1]s serves alone because it was started with --force-new-cluster or --cluster-reset. %[2]s may still have data, including writes acknowledged without %[1]s. To keep their data, stop %[1]s and move its data dir away. To keep the data of %[1]s, move their data dirs away. Then diagnose again.",
		m.Config.Name, view.Names(others)))
}

// mismatchedWAL applies because the db's revision does not show how many writes such a WAL has.
func (e *evidence) mismatchedWAL(c Candidate) i18n.Text {
	v := e.v
	if !c.Stored() {
		withoutDB := c.Kind == FromSurvivor && c.Integrity != Unusable && c.DB == ""
		return textIf(withoutDB && v.Member(c.Member).HasMismatchedWAL(), i18n.New("candidate.log-alone",
			"The db and the WAL of %s belong to different histories. Only the WAL is used, so writes that exist only in the db are lost.", c.Member))
	}
	for _, m := range v.Members {
		if m.HasMismatchedWAL() && v.SameLineage(m) {
			return textIf(!v.QuorumServing && len(v.IntactVoters()) < v.Quorum, i18n.New("candidate.other-log",
				"The WAL of %s does not match its db, and may contain acknowledged writes that this source lacks. The WAL is kept.", m.Config.Name))
		}
	}
	return i18n.Text{}
}

func (e *evidence) rivalBackup(c Candidate) i18n.Text { return e.passedOver[c.ID] }

// forkedBackup applies to both sides of the fork.
func (e *evidence) forkedBackup(c Candidate) i18n.Text {
	if c.isBackup() {
		isForked := slices.ContainsFunc(e.survivors, func(m Candidate) bool { return e.relate(c, m).kinship == forked })
		return textIf(isForked, otherHistoryDoubt())
	}
	other, found := First(e.stored, func(b Candidate) bool { return c.isOnMemberDisks() && e.relate(b, c).kinship == forked })
	if other.Kind == FromSnapshot && !e.v.OriginOf(other.Host, other.Path).Replayed {
		return i18n.New("candidate.forked",
			"%s has writes that the members never had or have lost, which happens when all disks are reverted.", other.Host+":"+other.Path)
	}
	return textIf(found, otherHistoryDoubt())
}

func (e *evidence) copyAhead(c Candidate) i18n.Text {
	if db := e.bareDB; c.Chosen && db.Revision.Value > c.Revision.Value && e.relate(db, c).kinship != same {
		return behindSetAside(db.ID, db.Revision.Value)
	}
	if !c.isOnMemberDisks() || !c.Revision.OK {
		return i18n.Text{}
	}
	isAhead := func(o Candidate) bool { return c.Kind == FromSurvivor && e.relate(o, c).kinship == ahead }
	if o, found := First(e.survivors, func(o Candidate) bool { return o.Integrity == Unusable && isAhead(o) }); found {
		return i18n.New("candidate.behind-log",
			"The WAL of %s ends at entry %d, but that of %s ends at %d. No db is recent enough to replay the longer WAL on, so its extra writes are lost. A snapshot from that period would save them: copy it to that host, add it to salvor.yaml and diagnose again.",
			o.Member, o.LastIndex, c.Member, c.LastIndex)
	}
	if text := e.movedAside(c); !text.IsZero() {
		return text
	}
	// An estimated revision can hide that the shipped log is from a longer history.
	mayBeAhead := func(o Candidate) bool {
		return o.Kind == FromVault && hasEstimatedRevision(e.v, c) && c.position().Less(o.position()) && passes(e.v, o.Revision.Value, true, c)
	}
	o, found := First(e.stored, func(o Candidate) bool { return isAhead(o) || mayBeAhead(o) })
	if k := e.relate(e.bareDB, c).kinship; !found && c.Kind == FromSurvivor && (k == ahead || k == forked) {
		o, found = e.bareDB, true
	}
	return textIf(found, i18n.Textf("%s has later entries.", o.ID))
}

// movedAside describes a copied data dir that is ahead of the members, or may be. The copy is not
// chosen, because its history may have been abandoned on purpose.
func (e *evidence) movedAside(c Candidate) i18n.Text {
	revision := max(c.Revision.Value, history.OwnRevision(e.v))
	newer, found := history.NewerDataThan(e.v, revision, c.LastIndex)
	if !found {
		newer, found = history.AheadOfBump(e.v, revision, history.CopyRevisions(e.v))
	}
	switch {
	case !found:
		hosts := history.HostsWithUnreadCopies(e.v)
		return textIf(len(hosts) > 0, i18n.New("candidate.aside-unread",
			"the cluster was bootstrapped empty, and another data dir on %s could not be read; run `salvor diagnose --budget 5m`",
			strings.Join(hosts, ", ")))
	case newer.DamagedCopyIndex > 0:
		return i18n.New("candidate.behind-damaged",
			"%s has a damaged db but newer entries (up to %d). To keep that history instead, stop the members, move the old data dirs back, and run `salvor diagnose`",
			newer.ID, newer.DamagedCopyIndex)
	case slices.ContainsFunc(e.stored, func(o Candidate) bool { return o.ID == newer.ID && o.Integrity == Unusable }):
		return i18n.New("candidate.behind-unusable",
			"%s has a higher revision (%d), but cannot be used as it is. Run `salvor diagnose --verbose` to see why",
			newer.ID, newer.Revision)
	}
	return behindSetAside(newer.ID, newer.Revision)
}

// otherHistory applies where a difference of revisions would ignore the writes of another history.
func (e *evidence) otherHistory(c Candidate) i18n.Text {
	found := false
	switch {
	case c.Kind == FromPages:
	case c.Kind == FromSurvivor && !slices.ContainsFunc(e.survivors, func(o Candidate) bool { return o.ID == c.ID }):
		found = e.conflicting || e.v.Member(c.Member).State != cluster.StateServing
	case e.membersForked && !c.Stored():
		return splitDoubt()
	case len(e.replaced) > 0:
	case e.conflicts.LeftBehind: // a recreated cluster counts its revisions independently
		found = true
	case e.conflicts.Rewound, e.conflicting && c.Stored():
		found = e.revisionsLost(c).Value == 0
	case c.isMembersData():
		found = hasWALFromBeforeRestore(e.v)
	}
	return textIf(found, otherHistoryDoubt())
}

// hasWALFromBeforeRestore reports whether a member that was left out of a restore by hand has writes in its
// WAL, but no db. That is no conflict, because the WAL cannot be chosen.
func hasWALFromBeforeRestore(v view.Cluster) bool {
	return history.RestoredByHand(v) && slices.ContainsFunc(v.Members, func(m view.Member) bool {
		return v.IsForeign(m) && !m.Revision().OK && m.Facts.Disk.Value.Log.Value.Writes > 0
	})
}

func (e *evidence) borrowedDB(c Candidate) i18n.Text {
	return textIf(e.v.HasDBWithoutWAL(e.v.Member(c.DB)), i18n.New("candidate.db-without-log",
		"The WAL of %[1]s is missing, so Salvor cannot confirm that its db has the same history as the WAL of %[2]s. It does, unless the cluster was restored after %[1]s last ran.", c.DB, c.Member))
}

func (e *evidence) differentData(Candidate) i18n.Text {
	return textIf(e.conflicts.membersDiffer() || history.DbsDisagree(e.v), splitDoubt())
}

func (e *evidence) replacement(Candidate) i18n.Text {
	if len(e.replaced) == 0 {
		return i18n.Text{}
	}
	return i18n.New("candidate.discards-replacement",
		"Writes to the other cluster on %s, up to revision %d, are also discarded.",
		view.Names(e.replaced), e.replaced[0].Revision().Value)
}
