package history

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// MarkStartBlockers marks the members that must not be started on their data dir as damaged. They then do
// not count toward a quorum and are replaced, but their data can still be salvaged.
func MarkStartBlockers(v *view.Cluster) {
	for i, m := range v.Members {
		if !v.SameLineage(m) || !m.Facts.Disk.OK || !awaitsQuorum(m) {
			continue
		}
		for _, u := range []view.StartBlocker{checkDataDirOwner(*v, m), checkRestoredBeside(*v, m), checkBinaryTooNew(*v, m)} {
			if u.Reason != view.NotBlocked && v.Members[i].StartBlocker.Reason == view.NotBlocked {
				v.Members[i].StartBlocker, v.Members[i].State = u, cluster.StateDamaged
			}
		}
	}
}

// checkDataDirOwner checks whether m runs on another member's data dir. It reports nothing if a serving
// member has the ID that the member list assigns to m, because replacing m would remove the serving member.
func checkDataDirOwner(v view.Cluster, m view.Member) view.StartBlocker {
	id, configured := m.ID(), v.Facts.Config.Members
	entry, listed := cluster.FindEntry(v.MemberList, m.Config, id, configured)
	if listed && slices.ContainsFunc(v.InState(cluster.StateServing), func(o view.Member) bool { return hasID(o, entry.ID) }) {
		return view.StartBlocker{}
	}
	for _, e := range v.MemberList {
		if owner := cluster.OtherOwner(e, m.Config, configured); hasID(m, e.ID) && owner != "" {
			return view.StartBlocker{Reason: view.OwnedByOther, Detail: owner, Evidence: i18n.Textf("%s has the member ID %s, which the member list assigns to %s", m.Config.DataDir, e.ID, owner)}
		}
	}
	return view.StartBlocker{}
}

// hasID reports whether a member is known to have a member ID.
func hasID(m view.Member, id cluster.ID) bool {
	own, known := m.ID().Get()
	return known && own == id
}

// checkRestoredBeside checks whether m was restored while another member's WAL starts at the first entry.
// Raft treats their initial membership entries as identical, and sends m the rest. That is correct only
// if both started from the same snapshot, which a manual restore does not record.
func checkRestoredBeside(v view.Cluster, m view.Member) view.StartBlocker {
	db, hasDB := m.DB()
	if !hasDB || !m.JustRestored() {
		return view.StartBlocker{}
	}
	for _, o := range v.Members {
		own, log, read := view.Logs(m, o)
		if !read {
			continue
		}
		restoredInOneRebuild := log.Restored > 0 && db.CompactRevision >= cluster.RevisionBump
		if v.SameLineage(o) && log.FirstIndex == 1 && o.CommittedUpTo() > own.Restored && !restoredInOneRebuild && !Contradicts(m, o) {
			return view.StartBlocker{Reason: view.RestoredBesideOthers, Detail: o.Config.Name, Evidence: i18n.Textf("the WAL of %s ends with a restore at revision %d; the WAL of %s has entries 1 to %d",
				m.Config.Name, db.Revision, o.Config.Name, log.LastIndex)}
		}
	}
	return view.StartBlocker{}
}

// checkBinaryTooNew checks whether a member's etcd binary is too new for its data. That is so if it skips a minor
// version and has crashed, or if it is 3.7 with the WAL of 3.4. Early releases exit on its v2 requests, and later ones drop them.
// While a quorum serves, nothing is reported, because the binary must be changed instead.
func checkBinaryTooNew(v view.Cluster, m view.Member) view.StartBlocker {
	db, hasDB := m.DB()
	process, hasProcess := m.Facts.Process.Get()
	if !hasDB || !hasProcess {
		return view.StartBlocker{}
	}
	dataVersion, binaryVersion := db.ClusterVersion, process.Version
	data, known := view.ParseVersion(dataVersion)
	binary, binaryKnown := view.ParseVersion(binaryVersion)
	if v.QuorumServing || m.State != cluster.StateStopped || !known || !binaryKnown || data.Minor < 4 || binary.Minor < data.Minor+2 {
		return view.StartBlocker{}
	}
	h, _ := v.Facts.Host(m.Config.Host)
	crashed := slices.ContainsFunc(h.Node.Logs, func(l cluster.LogFacts) bool {
		signs, read := l.Signs.Get()
		hasOtherCause := read && len(signs) > 0
		return l.Member == m.Config.Name && l.Fatal != "" && !hasOtherCause
	})
	unreadableV2 := data.Minor == 4 && binary.Minor >= 7
	if !crashed && !unreadableV2 {
		return view.StartBlocker{}
	}
	return view.StartBlocker{Reason: view.BinaryTooNew, Detail: dataVersion + " → " + binaryVersion, Evidence: i18n.Textf("%s has cluster version %s, but the binary is etcd %s", m.Config.DB(), dataVersion, binaryVersion)}
}
