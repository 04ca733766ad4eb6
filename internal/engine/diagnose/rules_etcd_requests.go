package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// The codes of requests that etcd refuses or delays.
const (
	AuthLockout     Code = "etcd-auth-lockout"
	Defragmenting   Code = "etcd-defragmenting"
	RequestTooLarge Code = "etcd-request-too-large"
)

// etcdRequestRules are requests that etcd refuses or delays.
func etcdRequestRules() []rule {
	return []rule{
		{
			code: AuthLockout, severity: Critical, needs: []Need{NeedLive, NeedLinearizable, NeedDB},
			find: findAuth, gives: []string{"why", "user", "file"},
			title: text{"etcd authentication refuses Salvor", "etcd 认证拒绝了 Salvor"},
			finding: text{
				"{subject}: etcd's own authentication is enabled and refuses Salvor: {why}. Salvor needs a user with the role root (`client.user` and `client.passwordFile` in salvor.yaml).{ It tried {user}: check that name, its role, and what {file} holds on that machine.}",
				"{subject}：etcd 启用了自身的认证，拒绝了 Salvor：{why}。Salvor 需要拥有 root 角色的用户（salvor.yaml 中的 `client.user` 和 `client.passwordFile`）。{已尝试用户 {user}：请检查用户名、角色，以及该机器上 {file} 的内容。}",
			},
			repair: text{
				"Set a user with the role root in salvor.yaml (`client.user`, `client.passwordFile`), then run `salvor diagnose` again. If no password is known, sign a client certificate for CN=root with etcd's CA and run `etcdctl auth disable` with it.",
				"在 salvor.yaml 中配置拥有 root 角色的用户（`client.user`、`client.passwordFile`），再运行 `salvor diagnose`。如果没人知道密码：用 etcd 的 CA 签发 CN=root 的客户端证书，并用它执行 `etcdctl auth disable`。",
			},
			wrong: text{
				"Restoring a snapshot: the authentication is part of it. Wiping the cluster.",
				"恢复快照：认证设置也在快照里；清空集群。",
			},
			messages:   []string{"etcdserver: user name is empty"},
			references: []string{"etcd-io/etcd#8458"},
		},
		{
			code: Defragmenting, severity: Warning, needs: []Need{NeedMetrics, NeedLogs},
			find: findDefragmenting,
			rate: rateDefragmenting, passing: true,
			title: text{"Member is being defragmented", "成员正在 defrag"},
			finding: text{
				"{subject} is rewriting its db, and answers no request that needs the db until it is done. Nothing is broken: wait.",
				"{subject} 正在重写 db，完成之前不会响应需要 db 的请求。它没有故障：请等待。",
			},
			repair: text{
				"Wait: it takes some seconds per GB. Next time defragment the followers first, one at a time, and the leader last after `etcdctl move-leader`, with a long timeout and disk space for a second db.",
				"等待即可：每 GB 约需数秒。下次先逐个处理 follower，最后在 `etcdctl move-leader` 之后处理原 leader；超时要设得够长，磁盘要放得下两份 db。",
			},
			wrong: text{
				"Restarting or replacing it now, or restoring a snapshot: nothing is lost. `etcdctl defrag --cluster` for all at once.",
				"此时重启或替换它，或恢复快照：数据并没有丢。用 `etcdctl defrag --cluster` 一次处理全部成员。",
			},
			messages:   []string{"defragmenting", "etcdserver: too many requests", "leaderelection lost"},
			versions:   "etcd ≥3.5.14 can refuse requests meanwhile (--experimental-stop-grpc-service-on-defrag)",
			references: []string{"gardener/etcd-backup-restore#1061", "kubernetes/kubernetes#93280"},
		},
		{
			code: RequestTooLarge, severity: Warning, needs: []Need{NeedLogs},
			find: findSigns(cluster.SaidTooLarge), gives: []string{"component", "line"},
			rate: rateSign, passing: true,
			title: text{"Requests are too large for etcd", "请求超过 etcd 的大小限制"},
			finding: text{
				"{subject}: a request of {component} is refused: {line}.",
				"{subject}：{component} 的请求被拒绝：{line}。",
			},
			repair: text{
				"Find the object that has grown beyond 1.5 MiB, and make it smaller.",
				"找出超过 1.5 MiB 的对象，并减小它。",
			},
			wrong: text{
				"Raising --max-request-bytes for good.",
				"长期调高 --max-request-bytes。",
			},
			messages: []string{"etcdserver: request is too large"},
		},
	}
}

// findAuth finds etcd's own authentication switched on while Salvor, and an API
// server like it, has no user.
func findAuth(v view) []sighting {
	var out []sighting
	for _, m := range v.members {
		l, as := m.facts.Live, v.facts.Config.On(m.cfg.Host).Client
		if l.OK && !l.Value.Linearizable.OK && l.Value.Linearizable.Reason == cluster.ReasonLogin {
			out = append(out, sighting{m.cfg.Name, []any{l.Value.Linearizable.Why, as.User, as.PasswordFile}, []string{m.cfg.Name + ": " + l.Value.Linearizable.Why}})
		} else if lockedOut(m) {
			out = append(out, sighting{m.cfg.Name, []any{l.Why, as.User, as.PasswordFile}, []string{m.cfg.Name + ": " + l.Why}})
		} else if d := m.facts.Disk; !l.OK && d.OK && d.Value.DB.OK && d.Value.DB.Value.AuthEnabled && as.User == "" {
			out = append(out, sighting{m.cfg.Name, []any{"auth is enabled in the db", "", ""}, []string{m.cfg.DB() + ": auth is enabled"}})
		}
	}
	return out
}

// findDefragmenting finds members that rewrite their db now: as their metrics
// say, or as their logs do while nothing answers.
func findDefragmenting(v view) []sighting {
	var out []sighting
	for _, m := range v.members {
		switch k := m.facts.Metrics; {
		case k.OK && k.Value.Defragmenting:
			out = append(out, sighting{m.cfg.Name, []any{}, append([]string{defragMetric}, texts(v.defragBegun(m))...)})
		case !k.OK && m.facts.Process.OK && m.facts.Process.Value.Running && !m.facts.Live.OK:
			if begun := v.defragBegun(m); len(begun) > 0 {
				out = append(out, sighting{m.cfg.Name, []any{}, texts(begun)})
			}
		}
	}
	return out
}

// defragMetric is the evidence of a member's own word.
const defragMetric = "its metrics say etcd_disk_defrag_inflight 1"

// rateDefragmenting is certain of the metrics, and of log lines what rateSign
// says.
func rateDefragmenting(v view, s sighting) (Confidence, []string) {
	if slices.Contains(s.evidence, defragMetric) {
		return Certain, nil
	}
	return rateSign(v, s)
}

// defragBegun gives the line that tells of a beginning, if none tells of its
// end.
func (v view) defragBegun(m memberView) []said {
	var begun []said
	for _, s := range v.said(cluster.SaidDefragBegun) {
		if s.subject == m.cfg.Name {
			begun = append(begun, s)
		}
	}
	for _, s := range v.said(cluster.SaidDefragEnded) {
		if s.subject == m.cfg.Name {
			begun = slices.DeleteFunc(begun, func(b said) bool { return !b.sign.Last.After(s.sign.Last) })
		}
	}
	return begun
}

func texts(all []said) []string {
	var out []string
	for _, s := range all {
		out = append(out, s.evidence())
	}
	return out
}
