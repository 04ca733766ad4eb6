package selection

import (
	"cmp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// doubtIfCopyIsNewer marks the loss of the members' disks as unproven if a copy is ahead of them,
// or may be. The copy is not chosen, because its history may have been abandoned on purpose.
func doubtIfCopyIsNewer(v view.Cluster, candidates []Candidate) {
	for i, c := range candidates {
		if !c.isOnMemberDisks() || !c.Revision.OK {
			continue
		}
		var doubt i18n.Text
		loss, revisions := &candidates[i].Loss, cluster.Unknown[int64]("not compared")
		diskRevision := max(c.Revision.Value, history.OwnRevision(v))
		newer, ok := history.NewerDataThan(v, diskRevision, c.LastIndex)
		hiddenByBump, bumped := history.AheadOfBump(v, diskRevision, history.CopyRevisions(v))
		switch {
		case ok && newer.DamagedCopyIndex == 0:
			doubt = i18n.New("candidate.behind-aside", newer.ID, newer.Revision)
			if slices.ContainsFunc(candidates, func(o Candidate) bool { return o.ID == newer.ID && o.Integrity == Unusable }) {
				doubt = i18n.New("candidate.behind-unusable", newer.ID, newer.Revision)
			}
			revisions = cluster.Is(max(loss.Revisions.Value, newer.Revision-c.Revision.Value))
		case ok:
			doubt = i18n.New("candidate.behind-damaged", newer.ID, newer.DamagedCopyIndex)
		case bumped:
			doubt = i18n.New("candidate.behind-aside", hiddenByBump.ID, hiddenByBump.Revision)
		case len(history.HostsWithUnreadCopies(v)) > 0:
			doubt = i18n.New("candidate.aside-unread", strings.Join(history.HostsWithUnreadCopies(v), ", "))
		default:
			continue
		}
		loss.Proven, loss.Doubt, loss.Revisions, loss.Objects = false, &doubt, revisions, cluster.Unknown[int64]("not compared")
	}
}

// doubtBehindLogs marks the loss of a survivor as unproven if another member has a longer WAL with
// no base to replay it on. That WAL may contain acknowledged writes that cannot be recovered.
func doubtBehindLogs(candidates []Candidate) {
	var longestUnusable Candidate
	for _, c := range candidates {
		if c.Kind == FromSurvivor && c.Integrity == Unusable && longestUnusable.position().Less(c.position()) {
			longestUnusable = c
		}
	}
	for i, c := range candidates {
		if c.Kind != FromSurvivor || c.Integrity == Unusable || !c.position().Less(longestUnusable.position()) {
			continue
		}
		doubt := i18n.New("candidate.behind-log", longestUnusable.Member, longestUnusable.LastIndex, c.Member, c.LastIndex)
		l := &candidates[i].Loss
		l.Proven, l.Doubt = false, &doubt
		if l.NoneKnown() {
			l.Revisions, l.Objects = cluster.Unknown[int64]("not compared"), cluster.Unknown[int64]("not compared")
		}
	}
}

// doubtForced marks the loss as unknown if the quorum is a single member that was started with --force-new-cluster.
func doubtForced(v view.Cluster, c *Candidate) {
	if m, others := history.ForcedAlone(v); len(others) > 0 {
		doubt := i18n.New("candidate.forced", m.Config.Name, view.Names(others))
		c.Loss.Proven, c.Loss.Doubt = false, &doubt
		c.Loss.Revisions, c.Loss.Objects = cluster.Unknown[int64]("%s", doubt), cluster.Unknown[int64]("%s", doubt)
	}
}

// doubtForked marks the loss of the members' disks as unproven if a snapshot contradicts their
// WALs. All disks were then reverted, and other writes have replaced those in the snapshot.
func doubtForked(v view.Cluster, candidates []Candidate) {
	for _, b := range v.Snapshots() {
		if !v.IsIntactSnapshot(b) || !slices.ContainsFunc(v.Members, func(m view.Member) bool { return forkedFrom(v, b, m) }) {
			continue
		}
		doubt := i18n.New("candidate.forked", b.Place())
		for i, c := range candidates {
			if c.Loss.Proven && c.isOnMemberDisks() {
				candidates[i].Loss.Proven, candidates[i].Loss.Doubt = false, &doubt
			}
		}
	}
}

// forkedFrom reports whether a snapshot and a member's WAL cannot come from one history. Restored
// WALs and other clusters are skipped, because they count entries and terms from the start.
func forkedFrom(v view.Cluster, b view.Snapshot, m view.Member) bool {
	db, log := b.DB.Value, m.Facts.Disk.Value.Log.Value
	otherCluster := leaseTime{kubeSystemUID: m.Facts.Hazards.Value.System}.differsInCluster(leaseTime{kubeSystemUID: b.Hazards.Value.System})
	if !v.SameLineage(m) || otherCluster || log.Restored > 0 || !listsMember(db, m) || db.Term == 0 {
		return false
	}
	term := log.TermAt(db.ConsistentIndex)
	switch {
	case term == db.Term: // only a comparison of the data can show a fork
		return slices.Contains(b.ForkedFromLogs, m.Config.Name)
	case db.ConsistentIndex <= m.CommittedUpTo(): // the WAL has committed that index in another term
		return term > 0
	}
	// Terms never decrease. A WAL that has lost its beginning may still follow a restore.
	return log.FromBootstrap && log.TermAt(m.CommittedUpTo()) > db.Term
}

// doubtMismatchedWAL marks the loss of stored candidates as unknown if a member's WAL and db come
// from different histories. The db's revision does not show how many writes that WAL has.
func doubtMismatchedWAL(v view.Cluster, candidates []Candidate) {
	mismatched := slices.IndexFunc(v.Members, func(m view.Member) bool { return v.SameLineage(m) && m.HasMismatchedWAL() })
	if mismatched < 0 || v.QuorumServing || len(v.IntactVoters()) >= v.Quorum {
		return
	}
	doubt := i18n.New("candidate.other-log", v.Members[mismatched].Config.Name)
	for i := range candidates {
		if l := &candidates[i].Loss; candidates[i].Stored() && l.Revisions.OK {
			l.Proven, l.Doubt = false, &doubt
			l.Revisions, l.Objects = cluster.Unknown[int64]("not compared"), cluster.Unknown[int64]("not compared")
		}
	}
}

// doubtDanglingLinks mentions dangling symlinks on every candidate that has no other doubt. They do not
// block the choice, but even an old link may point to a directory of new snapshots.
func doubtDanglingLinks(v view.Cluster, candidates []Candidate) {
	var links []i18n.Text
	for _, b := range v.Snapshots() {
		if view.IsDanglingLink(b.SnapshotFacts) {
			links = append(links, view.Prefixed(b.Host+":"+b.Path, b.DB.Explain()))
		}
	}
	if len(links) == 0 {
		return
	}
	doubt := i18n.New("candidate.places-unread", view.FirstFewTexts(links))
	for i := range candidates {
		if candidates[i].Loss.Doubt == nil {
			candidates[i].Loss.Doubt = &doubt
		}
	}
}

// markAllUnproven marks every candidate's loss as unproven, because each may lack data that another
// copy holds.
func markAllUnproven(candidates []Candidate) {
	for i := range candidates {
		if l := &candidates[i].Loss; l.Proven {
			doubt := i18n.New("candidate.split")
			l.Proven, l.Doubt = false, &doubt
		}
	}
}

// markReplacementLoss makes the loss of every candidate unknown. The replacement's writes are
// discarded too, and revisions of two clusters cannot be subtracted.
func markReplacementLoss(v view.Cluster, candidates []Candidate) {
	members := v.Replaced()
	if len(members) == 0 {
		return
	}
	doubt := i18n.New("candidate.discards-replacement", view.Names(members), members[0].Revision().Value)
	unknown := cluster.Unknown[int64]("the cluster was replaced")
	for i := range candidates {
		l := &candidates[i].Loss
		l.Revisions, l.Objects, l.Sample, l.Proven, l.Doubt = unknown, unknown, nil, false, cmp.Or(l.Doubt, &doubt)
	}
}

// markBumpedLossUnknown marks the loss of a stored source as unknown if its count includes a revision
// bump. Subtracting the bump could understate the loss: its size is not known, and the earlier restore
// may have started from older data than this source.
func markBumpedLossUnknown(candidates []Candidate) {
	for i, c := range candidates {
		if lost := c.Loss.Revisions; c.Stored() && lost.OK && cluster.OneBumpBehind(c.Revision.Value+lost.Value, c.Revision.Value) {
			candidates[i].Loss.Revisions = cluster.Unknown[int64]("a restore appears to have bumped the revision since this data was saved")
		}
	}
}

// markForked records that the time of a source does not limit its loss, because the histories may
// have split before that time. An empty replacement cluster does not count: it started later.
func markForked(v view.Cluster, candidates []Candidate, conflicts Conflicts) {
	if len(v.Replaced()) > 0 {
		return
	}
	_, stoppedFork := history.TwoHistories(v)
	forked := stoppedFork || Conflicting(v, conflicts)
	for i, c := range candidates {
		l := &candidates[i].Loss
		if l.Since.IsZero() {
			continue
		}
		// The conflict is no longer reported once the cluster passes the copy's revision.
		leftByRestore := c.Kind == FromCopy && history.RestoredByHand(v)
		l.Forked = forked || leftByRestore
		if forked && l.NoneKnown() { // the highest revision need not include the other history's writes
			l.Revisions, l.Proven = uncountedLoss().Revisions, false
		}
	}
}

// countSeparateWrites adds to every loss the writes that members have accepted as clusters
// of one. Replacing such a member moves them aside.
func countSeparateWrites(v view.Cluster, candidates []Candidate) {
	onSQLite := slices.ContainsFunc(v.Members, view.Member.OnSQLite)
	for i := range candidates {
		candidates[i].Loss.SeparateSQLite = onSQLite
	}
	for _, m := range v.InState(cluster.StateOtherCluster) {
		for i := range candidates {
			if len(m.MemberList()) == 1 && candidates[i].Member != m.Config.Name {
				candidates[i].Loss.SeparateWrites += writesAlone(m)
			}
		}
	}
}

// markForkLossUnknown marks the loss of the members' data as unknown if there are two histories.
// The writes that exist only in the other history cannot be counted.
func markForkLossUnknown(v view.Cluster, candidates []Candidate, conflicts Conflicts) {
	var why i18n.Text
	if two, ok := history.TwoHistories(v); ok {
		why = i18n.Textf("%s and %s have each committed writes that the other lacks", two.A.Config.Name, two.B.Config.Name)
	}
	if conflicts.ForkedMember != "" {
		why = i18n.Textf("%s has committed writes that the others lack", conflicts.ForkedMember)
	}
	if why.IsZero() {
		return
	}
	for i, c := range candidates {
		if !c.Stored() {
			candidates[i].Loss.Revisions, candidates[i].Loss.Objects = cluster.Unknown[int64]("%s", why), cluster.Unknown[int64]("%s", why)
		}
	}
}

// doubtRivalHistories marks the candidates' loss as unknown when there is a rival history.
func doubtRivalHistories(candidates []Candidate, conflicts Conflicts) {
	uncounted := uncountedLoss()
	for i, c := range candidates {
		// A loss of zero ignores the other history. A recreated cluster counts revisions independently,
		// so there every count is meaningless.
		l := &candidates[i].Loss
		countMisleads := l.NoneKnown() || l.Revisions.OK && conflicts.LeftBehind
		if countMisleads {
			l.Proven, l.Doubt, l.Revisions, l.Objects = false, uncounted.Doubt, uncounted.Revisions, uncounted.Objects
		}
		if c.Chosen && !c.Stored() {
			candidates[i].Why = i18n.New("candidate.one-history", c.ID)
		}
	}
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
