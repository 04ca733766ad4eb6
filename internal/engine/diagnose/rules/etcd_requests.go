package rules

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for requests that etcd rejects or delays.
const (
	AuthLockout     Code = "etcd-auth-lockout"
	Defragmenting   Code = "etcd-defragmenting"
	RequestTooLarge Code = "etcd-request-too-large"
)

// etcdRequestRules detects requests that etcd rejects or delays.
func etcdRequestRules() []rule {
	return []rule{
		{
			code: AuthLockout, severity: Critical, needs: []Need{NeedLive, NeedLinearizable, NeedDB},
			find: findAuthLockout, params: []string{"why", "user", "file"},
			title:      "etcd authentication rejects Salvor",
			finding:    "{subject}: etcd's own authentication is enabled and rejects Salvor: {why}. Salvor needs a user with the role root (`client.user` and `client.passwordFile` in salvor.yaml).{ It tried {user}: check that name, its role, and the contents of {file} on that host.}",
			repair:     "Set a user with the role root in salvor.yaml (`client.user`, `client.passwordFile`), then run `salvor diagnose` again. If no password is known, sign a client certificate for CN=root with etcd's CA and run `etcdctl auth disable` with it.",
			wrong:      "Restoring a snapshot: it contains the same authentication settings. Wiping the cluster.",
			messages:   []string{"etcdserver: user name is empty"},
			references: []string{"etcd-io/etcd#8458"},
		},
		{
			code: Defragmenting, severity: Warning, needs: []Need{NeedMetrics, NeedLogs},
			find: findDefragmenting,
			rate: rateByLogAge, transient: true,
			title:      "Member is being defragmented",
			finding:    "{subject} is rewriting its db, and cannot serve requests that need the db until it is done. Nothing is broken, so wait for it to finish.",
			repair:     "Wait: it takes a few seconds per GB. Next time, defragment the followers first, one at a time, and the leader last after `etcdctl move-leader`, with a long timeout and disk space for a second db.",
			wrong:      "Restarting or replacing it now, or restoring a snapshot: nothing is lost. Defragmenting all members at once with `etcdctl defrag --cluster`.",
			messages:   []string{"defragmenting", "etcdserver: too many requests", "leaderelection lost"},
			versions:   "etcd ≥3.5.14 can refuse requests meanwhile (--experimental-stop-grpc-service-on-defrag)",
			references: []string{"gardener/etcd-backup-restore#1061", "kubernetes/kubernetes#93280"},
		},
		{
			code: RequestTooLarge, severity: Warning, needs: []Need{NeedLogs},
			find: findInLogs(cluster.CauseTooLarge), params: []string{"component", "line"},
			rate: rateByLogAge, transient: true,
			title:    "Requests are too large for etcd",
			finding:  "{subject}: a request from {component} was rejected: {line}.",
			repair:   "Find the object that has grown beyond 1.5 MiB, and make it smaller.",
			wrong:    "Raising --max-request-bytes permanently.",
			messages: []string{"etcdserver: request is too large"},
		},
	}
}

// findAuthLockout finds members with etcd authentication enabled, for which Salvor has no valid user.
func findAuthLockout(v view.Cluster) []occurrence {
	var out []occurrence
	for _, m := range v.Members {
		live, login := m.Facts.Live, v.Facts.Config.ForHost(m.Config.Host).Client
		if live.OK && !live.Value.Linearizable.OK && live.Value.Linearizable.Reason == cluster.ReasonLogin {
			out = append(out, occurrenceOf(m.Config.Name, []any{live.Value.Linearizable.Explain(), login.User, login.PasswordFile}, view.Prefixed(m.Config.Name, live.Value.Linearizable.Explain())))
		} else if m.LockedOut() {
			out = append(out, occurrenceOf(m.Config.Name, []any{live.Explain(), login.User, login.PasswordFile}, view.Prefixed(m.Config.Name, live.Explain())))
		} else if d := m.Facts.Disk; !live.OK && d.OK && d.Value.DB.OK && d.Value.DB.Value.AuthEnabled && login.User == "" {
			out = append(out, occurrenceOf(m.Config.Name, []any{i18n.Textf("auth is enabled in the db"), "", ""}, i18n.Textf("%s: auth is enabled", m.Config.DB())))
		}
	}
	return out
}

// findDefragmenting finds members that are being defragmented, according to their metrics or, if they
// do not respond, their logs.
func findDefragmenting(v view.Cluster) []occurrence {
	var out []occurrence
	for _, m := range v.Members {
		s := occurrence{subject: m.Config.Name, logs: defragInProgress(v, m)}
		metrics := m.Facts.Metrics
		runsSilently := !metrics.OK && m.Facts.Process.OK && m.Facts.Process.Value.Running && !m.Facts.Live.OK
		if metrics.OK && metrics.Value.Defragmenting {
			s.evidence, s.confidence = []i18n.Text{i18n.Textf("its metrics show etcd_disk_defrag_inflight 1")}, Certain
		} else if !runsSilently || len(s.logs) == 0 {
			continue
		}
		for _, l := range s.logs {
			s.evidence = append(s.evidence, l.evidence())
		}
		out = append(out, s)
	}
	return out
}

// defragInProgress returns the log lines that show a defragmentation which has not finished.
func defragInProgress(v view.Cluster, m view.Member) []logMatch {
	ended := logMatches(v, cluster.CauseDefragEnded)
	return slices.DeleteFunc(logMatches(v, cluster.CauseDefragBegun), func(begun logMatch) bool {
		finishes := func(e logMatch) bool { return e.subject == begun.subject && !begun.logged.Last.After(e.logged.Last) }
		return begun.subject != m.Config.Name || slices.ContainsFunc(ended, finishes)
	})
}
