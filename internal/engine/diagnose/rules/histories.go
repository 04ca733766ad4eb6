package rules

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// Finding codes for data with two histories.
const (
	HistoryRewound     Code = "etcd-history-rewound"
	DataLeftBehind     Code = "etcd-data-left-behind"
	SameIDOtherHistory Code = "etcd-same-id-other-history"
)

// historyRules detects data with two histories.
func historyRules() []rule {
	return []rule{
		{
			code: HistoryRewound, severity: Critical, needs: []Need{NeedDB, NeedLive, NeedSnapshots},
			find: findRewound, params: []string{"cluster", "revision", "who", "seen"},
			title:   "Data exists that is newer than this cluster's",
			finding: "There are two histories: cluster {cluster} has revisions up to {revision}, but {who} has seen {seen}. You must choose which history to keep.",
			repair:  "Decide before anything is written, and keep a copy of both; `salvor snapshot diff` compares them. Choose one with `salvor restore SOURCE`, using a source that `salvor diagnose` lists.",
			wrong:   "Letting both run.",
		},
		{
			code: DataLeftBehind, severity: Critical, needs: []Need{NeedDB, NeedLog},
			find: findDataLeftBehind, params: []string{"revision"},
			title:   "The cluster was recreated, and its old data was left behind",
			finding: "{subject} holds data from another history of this cluster, up to revision {revision}. The cluster was started empty, restored by hand or forced to run alone, and may lack those writes even if its own revision is higher.",
			repair:  "Compare the two (`salvor snapshot diff`), and choose one with `salvor restore SOURCE`. To keep the running cluster instead, move the old files to another directory, and run `salvor backup --new-cluster` if you have a vault.",
			wrong:   "Assuming that the higher revision is the newer data.",
		},
		{
			code: SameIDOtherHistory, severity: Critical, needs: []Need{NeedLog, NeedLive},
			find: findOtherHistory, params: []string{"committed", "serving"},
			title:   "Two histories under one cluster ID",
			finding: "{subject} has committed writes, up to entry {committed}, that the serving members with the same cluster ID do not have. This member must not run: its WAL could be replayed onto the others.",
			repair:  "Stop it if it is running, and compare the data (`salvor snapshot diff`), because it has writes that the others lost. To continue with the others' data, `salvor recover --source quorum` moves its data aside and adds it back.",
			wrong:   "Starting it to complete the cluster. Every restore needs a new token.",
		},
	}
}

// findRewound finds evidence of writes that the cluster lacks, whether it is serving or could be
// started from its disks. The cluster was then bootstrapped again or restored from old data. There
// are two histories, and the cluster ID cannot show which one to keep.
func findRewound(v view.Cluster) []occurrence {
	own := history.OwnRevision(v)
	if own < 0 {
		return nil
	}
	s := leftHistories(v, own) // the first piece of evidence supplies its args
	note := func(r int64, who string) {
		s.evidence = append(s.evidence, i18n.Textf("%s has seen revision %d, but cluster %s has only reached %d", who, r, v.Lineage.Value, own))
		if len(s.args) == 0 {
			s.args = []any{v.Lineage.Value, own, who, r}
		}
	}
	for _, m := range v.Members {
		if m.Separate && m.OnlyResetWrote(m.Revision().Value-own) {
			continue // only the reset itself has written to it, and a quorum has all earlier writes
		}
		if r := m.Revision(); (v.IsForeign(m) || history.ExcludedByForce(v, m)) && r.OK && r.Value > own {
			note(r.Value, m.Config.Name)
		}
	}
	if v.QuorumServing || len(v.IntactVoters()) >= v.Quorum {
		history.NoteNewerRevisions(v, own, note)
	}
	if more, ok := history.DataBeforeRecreation(v, own); ok && more.DamagedCopyIndex == 0 {
		note(more.Revision, more.ID)
	} else if ok {
		s.evidence = append(s.evidence, i18n.Textf("%s has a damaged db and %d committed {entry|entries}; cluster %s was recreated without it", more.ID, more.DamagedCopyIndex, v.Lineage.Value))
		if len(s.args) == 0 {
			s.args = []any{v.Lineage.Value, own, more.ID, i18n.Textf("entry %d", more.DamagedCopyIndex)}
		}
	}
	if fork, ok := history.TwoHistories(v); ok {
		s.evidence = append(s.evidence, fork.Why)
		less, more := fork.A, fork.B
		if less.Revision().Value > more.Revision().Value {
			less, more = more, less
		}
		if len(s.args) == 0 {
			s.args = []any{v.Lineage.Value, less.Revision().Value, more.Config.Name, more.Revision().Value}
		}
	}
	for _, pods := range podsLostByRestore(v) {
		s.evidence = append(s.evidence, pods.evidence...)
		if len(s.args) == 0 {
			s.args = []any{v.Lineage.Value, own, pods.subject, pods.args[1]}
		}
	}
	if len(s.evidence) == 0 {
		return nil
	}
	return []occurrence{s}
}

// leftHistories returns the evidence from the histories in the vault that the cluster has left behind.
func leftHistories(v view.Cluster, own int64) occurrence {
	s := occurrence{subject: "etcd"}
	for _, h := range selection.LeftBehind(v) {
		if !hasComparableRevision(own, h) {
			continue
		}
		s.evidence = append(s.evidence, leftBehindEvidence(h))
		if len(s.args) == 0 {
			s.args = []any{v.Lineage.Value, own, h.Source().String(), i18n.Textf("other writes, up to revision %d", h.Revision)}
		}
	}
	return s
}

// hasComparableRevision reports whether the cluster's revision is known, and was not bumped since it left a history.
func hasComparableRevision(own int64, h cluster.LeftHistory) bool {
	return own >= 0 && !cluster.OneBumpBehind(own, h.Revision)
}

func leftBehindEvidence(h cluster.LeftHistory) i18n.Text {
	return i18n.Textf("the cluster does not continue the history of %s, and no case of Salvor explains that", h.Source().String())
}

// findOtherHistory finds stopped or stuck members that have committed entries which the serving
// members lack, under the same cluster ID. That follows a restore with the old token, or an
// election among members with reverted disks. If such a member runs, it can reject the leader's
// entries forever and never finish starting, so a restart does not help.
//
// A longer WAL alone is evidence only if it cannot have grown since the others responded.
func findOtherHistory(v view.Cluster) []occurrence {
	if !v.QuorumServing {
		return nil
	}
	var servingIndex uint64
	for _, m := range v.Members {
		if v.SameLineage(m) && m.Facts.Live.OK {
			servingIndex = max(servingIndex, m.Facts.Live.Value.Index)
		}
	}
	var out []occurrence
	for _, m := range v.Members {
		d := m.Facts.Disk
		mayServe := m.Running() && m.State != cluster.StateStuck
		if mayServe || !v.SameLineage(m) || history.ExcludedByForce(v, m) || !d.OK || !d.Value.Log.OK {
			continue
		}
		commit := d.Value.Log.Value.Commit
		if commit > servingIndex && v.Facts.AskedLast && !m.Running() {
			out = append(out, occurrenceOf(m.Config.Name, []any{commit, servingIndex},
				i18n.Textf("%s has committed index %d; the serving members are at index %d with the same cluster ID", m.Config.Name, commit, servingIndex)))
			continue
		}
		if why := contradictionOf(v, m, referenceMembers(v)); !why.IsZero() {
			out = append(out, occurrenceOf(m.Config.Name, []any{commit, servingIndex}, why))
		}
	}
	return out
}

// contradictionOf explains why m cannot have the history of the others. If its objects agree with one of
// them, the others differ among themselves, and m is not to blame.
func contradictionOf(v view.Cluster, m view.Member, others []view.Member) (byObjects i18n.Text) {
	agrees := false
	for _, o := range others {
		if why := history.Contradiction(m, o); !why.IsZero() {
			return why
		}
		why := history.ObjectsContradict(v, m, o)
		_, compared := v.Facts.Compared.Between(m.SourceID(), o.SourceID())
		agrees, byObjects = agrees || compared && why.IsZero(), view.FirstText(byObjects, why)
	}
	if agrees {
		return i18n.Text{}
	}
	return byObjects
}

// referenceMembers returns the running members whose WALs the others are compared with: those that
// pass a linearizable read, or all that respond if none of those has a readable WAL. The fallback
// can keep an intact member stopped, which is safer than starting one with a different history.
func referenceMembers(v view.Cluster) []view.Member {
	answering := slices.DeleteFunc(slices.Clone(v.Members), func(m view.Member) bool { return !v.SameLineage(m) || !m.Facts.Live.OK })
	if slices.ContainsFunc(answering, func(m view.Member) bool { return m.Linearizable() && m.Facts.Disk.Value.Log.OK }) {
		return slices.DeleteFunc(answering, func(m view.Member) bool { return !m.Linearizable() })
	}
	return answering
}

// A cluster that was recreated, either empty or from a snapshot, counts revisions independently of
// the old one. It can have a higher revision than the old data and still lack that data's writes.

// findDataLeftBehind finds the members that had a quorum under another cluster ID, and the old data
// of a cluster that has just started empty or was restored with a revision bump. After a
// rebuild by Salvor, the operator has already accepted the loss.
func findDataLeftBehind(v view.Cluster) []occurrence {
	var out []occurrence
	note := func(m view.Member, why i18n.Text) {
		r := m.Revision().Value
		if log := m.Facts.Disk.Value.Log.Value; r == 0 && log.FromBootstrap { // the db is gone, but the WAL has all writes
			r = 1 + log.RevisionsBeyondDB
		}
		own := history.OwnRevision(v)
		if reportedAsRewound := own >= 0 && m.Revision().OK && r > own; r > 1 && !reportedAsRewound {
			out = append(out, occurrenceOf(m.Config.Name, []any{r}, why))
		}
	}
	for _, m := range v.Members {
		if id, _ := m.ClusterID(); v.IsForeign(m) && hadQuorum(v, m) && (history.HasBootstrapWAL(v) || history.RestoredByHand(v)) {
			note(m, i18n.Textf("%s has the data of cluster %s, which had the same members; cluster %s was created without that data", m.Config.Name, id, v.Lineage.Value))
		} else if outside := v.IsForeign(m) || history.ExcludedByForce(v, m); outside && !m.Replaced && history.HasMoreUserChanges(v, m.SourceID()) {
			note(m, i18n.Textf("users have changed more objects in %s than on the serving members", m.Config.Name))
		}
	}
	out = append(out, filesWithMoreChanges(v)...)
	for _, h := range selection.LeftBehind(v) {
		if !hasComparableRevision(history.OwnRevision(v), h) {
			out = append(out, occurrenceOf(h.Source().String(), []any{h.Revision}, leftBehindEvidence(h)))
		}
	}
	if c, ok := history.LostByBump(v); ok {
		why := i18n.Textf("%s has revision %d; without the revision bump of a restore, the cluster is at revision %d", c.ID, c.Revision, cluster.WithoutBump(history.OwnRevision(v), c.Revision))
		out = append(out, occurrenceOf(c.ID, []any{c.Revision}, why))
	}
	if !history.JustBootstrapped(v) {
		return out
	}
	for _, c := range history.CopiesAsMembers(v) {
		if why := whyOtherHistory(v, c); !why.IsZero() {
			note(c, why)
		}
	}
	return out
}

// filesWithMoreChanges finds the snapshots and copied data dirs in which users have changed more than in
// a cluster that was forced to run alone or restored by hand.
func filesWithMoreChanges(v view.Cluster) (out []occurrence) {
	if len(v.Facts.Compared.Pairs) == 0 {
		return nil
	}
	_, forcedOut := history.ForcedAlone(v)
	bumped, _ := history.LostByBump(v)
	note := func(id string, revision int64) {
		alreadyReported := revision > history.OwnRevision(v) || id == bumped.ID
		lostByForce := len(forcedOut) > 0 && history.HasMoreUserChanges(v, id)
		lostByRestore := !alreadyReported && history.RestoredByHand(v) && history.LeadsAllMembers(v, id)
		if lostByForce || lostByRestore {
			out = append(out, occurrenceOf(id, []any{revision}, i18n.Textf("users have changed more objects in %s than in the cluster", id)))
		}
	}
	for _, s := range v.Snapshots() {
		note(view.SnapshotID(s.Host, s.Path), s.DB.Value.Revision)
	}
	for _, c := range history.DirCopies(v) {
		note(c.ID, c.Revision)
	}
	return out
}

// hadQuorum reports whether several configured members wrote m's data together, or may have.
func hadQuorum(v view.Cluster, m view.Member) bool {
	configured := 0
	for _, e := range m.MemberList() {
		if slices.ContainsFunc(v.Members, func(c view.Member) bool { return cluster.SharesURL(e.PeerURLs, c.Config.PeerURLs) }) {
			configured++
		}
	}
	// A db that is damaged or was never flushed lists no members, so it cannot be ruled out.
	listUnknown := len(m.MemberList()) == 0 && !m.Facts.Live.OK
	return (configured > 1 || listUnknown) && !m.JustRestored()
}

// whyOtherHistory explains why a copy is not from the members' history, or returns the zero Text.
func whyOtherHistory(v view.Cluster, c view.Member) (why i18n.Text) {
	if v.IsForeign(c) {
		return i18n.Textf("%s has a different cluster ID than the members, which started empty", c.Config.Name)
	}
	for _, m := range v.Members {
		if v.SameLineage(m) {
			why = view.FirstText(why, history.Contradiction(c, m))
		}
	}
	return why
}

// podsLostByRestore returns the running pods that a cluster does not know right after a restore
// by hand. At any other time, such pods are more likely to have been force-deleted.
func podsLostByRestore(v view.Cluster) []occurrence {
	if !history.RecentlyRestoredByHand(v) {
		return nil
	}
	return findPodsMissingFromAPI(v)
}
