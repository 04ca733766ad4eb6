package rules

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for members that cannot start because of their identity.
const (
	WipedRejoin         Code = "etcd-wiped-member-rejoined"
	LogLostEntries      Code = "etcd-log-lost-entries"
	AlreadyBootstrapped Code = "etcd-already-bootstrapped"
	MemberNameUnknown   Code = "etcd-name-not-in-cluster"
)

// startIdentityRules detects members whose logs show that their identity prevents their start.
func startIdentityRules() []rule {
	return []rule{
		{
			code: WipedRejoin, severity: Critical, needs: []Need{NeedLogs},
			causes: []Code{DataDirUnmounted},
			find:   findStartupErrors(cluster.CauseWiped), params: []string{"component", "line"},
			extraEvidence: lastExitEvidence("etcd"), rate: rateByLogAge,
			title:    "Wiped member started with its old identity",
			finding:  "{subject} was started on an empty data dir with its old member ID: {line}.",
			repair:   "`salvor recover` removes the member, moves its data dir aside, and adds it back as a learner.",
			wrong:    "Restarting it, or emptying the data dir again: it panics again.",
			messages: []string{"tocommit(…) is out of range [lastIndex(0)]. Was the raft log corrupted, truncated, or lost?"},
		},
		{
			code: LogLostEntries, severity: Critical, needs: []Need{NeedLogs},
			causes: []Code{ClusterIDMismatch},
			find:   findStartupErrors(cluster.CauseLogLost), params: []string{"component", "line"},
			extraEvidence: lastExitEvidence("etcd"), rate: rateByLogAge,
			title:    "WAL has lost acknowledged entries",
			finding:  "{subject}: its WAL lacks entries that it once had: {line}. Either the disk confirmed writes that it had not stored, or the host was rolled back to an old image.",
			repair:   "`salvor recover` replaces the member. Then find the cause, such as a disk write cache or a VM snapshot.",
			wrong:    "Copying another member's data dir to it.",
			messages: []string{"tocommit(…) is out of range [lastIndex(…)]", "state.commit … is out of range"},
		},
		{
			code: AlreadyBootstrapped, severity: Critical, needs: []Need{NeedLogs},
			causes: []Code{DataDirUnmounted, DataDirLost},
			find:   findBootstrapped, params: []string{"component", "line"},
			extraEvidence: lastExitEvidence("etcd"), rate: rateByLogAge,
			title:    "etcd refuses to bootstrap with an old identity",
			finding:  "{subject}: the other members report that this member has already been bootstrapped: {line}. Its data dir is new, but its identity is old. The error comes from a safety check in etcd and is not the underlying fault.",
			repair:   "Look for the previous data dir, which may be on a volume that is not mounted. If the data is gone, `salvor recover` removes the member and adds it back as a learner.",
			wrong:    "Setting --initial-cluster-state=existing, which makes etcd panic. Listing only this member in --initial-cluster, which creates a second cluster.",
			messages: []string{"discovery failed … member … has already been bootstrapped"},
		},
		{
			code: MemberNameUnknown, severity: Critical, needs: []Need{NeedLogs},
			find: findStartupErrors(cluster.CauseNameUnknown), params: []string{"component", "line"},
			extraEvidence: lastExitEvidence("etcd"), rate: rateByLogAge,
			title:    "etcd's name is missing from --initial-cluster",
			finding:  "{subject}: etcd's own name is missing from --initial-cluster: {line}.",
			repair:   "Make --name and --initial-cluster agree. A restore needs both.",
			wrong:    "Omitting --name: etcd then calls itself \"default\".",
			messages: []string{"couldn't find local name \"default\" in the initial cluster configuration"},
		},
	}
}

// findStartupErrors returns a detector for members that are down and whose logs indicate one of the
// causes. For a member that responds, an old log line means nothing.
func findStartupErrors(causes ...cluster.Cause) func(view.Cluster) []occurrence {
	return func(v view.Cluster) []occurrence {
		var out []logMatch
		for _, s := range logMatches(v, causes...) {
			if s.component != "etcd" || laterRunSucceeded(v, s) {
				continue
			}
			m := v.Member(s.subject)
			responds := m.State == cluster.StateServing || m.State == cluster.StateNoQuorum || m.State == cluster.StateLearner
			if m.Config.Name == s.subject && !responds && !mayBeFixed(m, s.logged) {
				out = append(out, s)
			}
		}
		return groupBySubject(out)
	}
}

// mayBeFixed reports whether a stopped member's setup has changed since it logged a fault of
// that setup. Only another start can tell whether the fault is still there.
func mayBeFixed(m view.Member, s cluster.LogMatch) bool {
	return m.State == cluster.StateStopped && s.Cause.InSetup() && !s.Last.IsZero() && setupChangedSince(m, s.Last)
}

// setupChangedSince reports whether a file that a member's start depends on is newer than a log line.
func setupChangedSince(m view.Member, logged time.Time) bool {
	if logged.Nanosecond() == 0 { // the journal's times are whole seconds
		logged = logged.Add(time.Second)
	}
	return m.Facts.Start.Value.Changed.After(logged)
}

// findBootstrapped finds members without a WAL whose start failed as "already bootstrapped". If the
// member has a WAL, the error dates from a time when etcd could not see it, for example because of an
// unmounted volume or missing permissions. Removing the member would then discard good data.
func findBootstrapped(v view.Cluster) []occurrence {
	return slices.DeleteFunc(findStartupErrors(cluster.CauseBootstrapped)(v), func(s occurrence) bool {
		d := v.Member(s.subject).Facts.Disk
		return d.OK && d.Value.State == cluster.DirData && d.Value.Log.OK && d.Value.MemberID.OK
	})
}
