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
			title: text{"etcd authentication rejects Salvor", "etcd 认证拒绝了 Salvor"},
			finding: text{
				"{subject}: etcd's own authentication is enabled and rejects Salvor: {why}. Salvor needs a user with the role root (`client.user` and `client.passwordFile` in salvor.yaml).{ It tried {user}: check that name, its role, and the contents of {file} on that host.}",
				"{subject}：etcd 启用了自身的认证，拒绝了 Salvor：{why}。Salvor 需要拥有 root 角色的用户（salvor.yaml 中的 `client.user` 和 `client.passwordFile`）。{已尝试用户 {user}：请检查用户名、角色，以及该主机上 {file} 的内容。}",
			},
			repair: text{
				"Set a user with the role root in salvor.yaml (`client.user`, `client.passwordFile`), then run `salvor diagnose` again. If no password is known, sign a client certificate for CN=root with etcd's CA and run `etcdctl auth disable` with it.",
				"在 salvor.yaml 中配置拥有 root 角色的用户（`client.user`、`client.passwordFile`），再运行 `salvor diagnose`。如果没人知道密码：用 etcd 的 CA 签发 CN=root 的客户端证书，并用它执行 `etcdctl auth disable`。",
			},
			wrong: text{
				"Restoring a snapshot: it contains the same authentication settings. Wiping the cluster.",
				"恢复快照：认证设置也在快照里；清空集群。",
			},
			messages:   []string{"etcdserver: user name is empty"},
			references: []string{"etcd-io/etcd#8458"},
		},
		{
			code: Defragmenting, severity: Warning, needs: []Need{NeedMetrics, NeedLogs},
			find: findDefragmenting,
			rate: rateByLogAge, transient: true,
			title: text{"Member is being defragmented", "成员正在 defrag"},
			finding: text{
				"{subject} is rewriting its db, and cannot serve requests that need the db until it is done. Nothing is broken, so wait for it to finish.",
				"{subject} 正在重写 db，完成之前不会响应需要 db 的请求。它没有故障：请等待。",
			},
			repair: text{
				"Wait: it takes a few seconds per GB. Next time, defragment the followers first, one at a time, and the leader last after `etcdctl move-leader`, with a long timeout and disk space for a second db.",
				"等待即可：每 GB 约需数秒。下次先逐个处理 follower，最后在 `etcdctl move-leader` 之后处理原 leader；超时要设得够长，磁盘要放得下两份 db。",
			},
			wrong: text{
				"Restarting or replacing it now, or restoring a snapshot: nothing is lost. Defragmenting all members at once with `etcdctl defrag --cluster`.",
				"此时重启或替换它，或恢复快照：数据并没有丢。用 `etcdctl defrag --cluster` 一次处理全部成员。",
			},
			messages:   []string{"defragmenting", "etcdserver: too many requests", "leaderelection lost"},
			versions:   "etcd ≥3.5.14 can refuse requests meanwhile (--experimental-stop-grpc-service-on-defrag)",
			references: []string{"gardener/etcd-backup-restore#1061", "kubernetes/kubernetes#93280"},
		},
		{
			code: RequestTooLarge, severity: Warning, needs: []Need{NeedLogs},
			find: findInLogs(cluster.CauseTooLarge), params: []string{"component", "line"},
			rate: rateByLogAge, transient: true,
			title: text{"Requests are too large for etcd", "请求超过 etcd 的大小限制"},
			finding: text{
				"{subject}: a request from {component} was rejected: {line}.",
				"{subject}：{component} 的请求被拒绝：{line}。",
			},
			repair: text{
				"Find the object that has grown beyond 1.5 MiB, and make it smaller.",
				"找出超过 1.5 MiB 的对象，并减小它。",
			},
			wrong: text{
				"Raising --max-request-bytes permanently.",
				"长期调高 --max-request-bytes。",
			},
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
