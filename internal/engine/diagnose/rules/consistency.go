package rules

import (
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for members that hold different data.
const (
	CorruptAlarm Code = "etcd-corrupt-alarm"
	Diverged     Code = "etcd-members-diverged"
)

// consistencyRules detects members that hold different data.
func consistencyRules() []rule {
	return []rule{
		{
			code: CorruptAlarm, severity: Critical, needs: []Need{NeedAlarms, NeedHealth},
			find: findAlarm("CORRUPT"), params: []string{"members"},
			title:    "CORRUPT alarm",
			finding:  "etcd rejects writes because of a CORRUPT alarm on member {members} (0 means that no majority agrees). The members hold different data. Do not disarm the alarm before you know which member is wrong.",
			repair:   "Compare the members' hashes at one revision, replace the member that differs from the majority, then disarm the alarm.",
			wrong:    "Disarming the alarm to unblock writes: etcd then serves wrong data.",
			messages: []string{"etcdserver: corrupt cluster", "found data inconsistency with peers", "{\"health\":\"false\",\"reason\":\"ALARM CORRUPT\"}"},
		},
		{
			code: Diverged, severity: Critical, needs: []Need{NeedHash},
			find: findDiverged, params: []string{"revision", "groups"},
			title:      "Members hold different data",
			finding:    "The members hold different data at revision {revision} ({groups}). What a client reads depends on the member that it connects to, and there may be no alarm.",
			repair:     "Decide which data to keep. `salvor diagnose` recommends the majority's data if the members share one raft log, and otherwise the copy with the most changes by users. To choose yourself, run `salvor restore survivor:MEMBER`. To keep a deliberate restore, name a restored member. Upgrade etcd if its version has a known inconsistency bug.",
			wrong:      "Relying on \"healthy\" and an empty alarm list: neither compares data.",
			references: []string{"etcd-io/etcd#13766", "etcd-io/etcd#14139"},
		},
	}
}

// findDiverged finds members whose hashes differ at the same revision and compaction, or
// whose revisions cannot come from one log. etcd raises no alarm for either by default.
func findDiverged(v view.Cluster) []occurrence {
	revision, byHash := history.HashGroups(v)
	if len(byHash) == 0 {
		return findOutOfStep(v)
	}
	var groups []i18n.Text
	for h, ms := range byHash {
		groups = append(groups, i18n.Textf("%s: hash %d at revision %d", strings.Join(ms, ", "), h, revision))
	}
	slices.SortFunc(groups, compareTexts)
	return []occurrence{occurrenceOf("etcd", []any{revision, i18n.Join(groups, "; ")}, groups...)}
}

// findOutOfStep compares the members' revisions, applied indexes and logs. It needs
// no hash, so it also works where the data is too large to be hashed.
func findOutOfStep(v view.Cluster) []occurrence {
	members := v.InState(cluster.StateServing)
	if !history.AnyOutOfStep(members) && !history.PartlyRestored(v, members) {
		return nil
	}
	var highest int64
	var positions []i18n.Text
	for _, m := range members {
		live := m.Facts.Live.Value
		highest = max(highest, live.Revision)
		positions = append(positions, i18n.Textf("%s: revision %d at raft index %d", m.Config.Name, live.Revision, live.AppliedIndex))
	}
	return []occurrence{occurrenceOf("etcd", []any{highest, i18n.Join(positions, "; ")}, positions...)}
}

// FailedAgainstRunning returns the voters that have failed etcd's corruption check against the member that has
// run longest without a quorum, and the members that run, with that one first. An earlier failure may have been
// against another member. A member that is restarted after each failure counts as failed.
func FailedAgainstRunning(v view.Cluster) (failed, running []string) {
	var first string
	var waited time.Duration
	waiting := v.InState(cluster.StateStuck, cluster.StateNoQuorum)
	for _, m := range waiting {
		if d := timeWithoutQuorum(v, m); d > waited {
			first, waited = m.Config.Name, d
		}
	}
	failures := fromComponents(logMatches(v, cluster.CauseCorrupt), "etcd")
	for _, m := range slices.Concat(v.InState(cluster.StateStopped), waiting) {
		hasFailed := slices.ContainsFunc(failures, func(s logMatch) bool {
			return (s.subject == m.Config.Name || s.subject == m.Config.Host) && s.now.Sub(s.logged.Last) < waited
		})
		switch name := m.Config.Name; {
		case name == first:
			running = slices.Insert(running, 0, name)
		case hasFailed && first != "" && v.IsIntactVoter(m):
			failed = append(failed, name)
		case m.Running():
			running = append(running, name)
		}
	}
	return failed, running
}

// timeWithoutQuorum returns how long a running member has waited for a quorum, or zero if that is unknown.
// It may have served until its last write. The result is an age, because the hosts' clocks may differ.
func timeWithoutQuorum(v view.Cluster, m view.Member) time.Duration {
	since, written := m.Facts.Process.Value.Since, m.Facts.Disk.Value.Modified
	if since.IsZero() || written.IsZero() {
		return 0
	}
	if written.After(since) {
		since = written
	}
	h, _ := v.Facts.Host(m.Config.Host)
	return clockOf(v, h).Sub(since)
}
