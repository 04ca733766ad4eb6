package rules

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for problems that take effect at a member's next start.
const (
	NodeReset       Code = "node-reset"
	ForceLeft       Code = "etcd-force-new-cluster-left"
	ForceInKubeadm  Code = "kubeadm-config-forces-new-cluster"
	DataNotMounted  Code = "static-pod-data-not-mounted"
	StartsElsewhere Code = "etcd-starts-on-other-data"
	StartDeletes    Code = "etcd-start-deletes-data"
)

// resetRules detects a host that was reset, which explains everything that is missing on it.
func resetRules() []rule {
	return []rule{
		{
			code: NodeReset, severity: Critical, needs: []Need{NeedStart},
			find: findResetHosts, params: []string{"host"},
			title: text{"Node was reset", "节点被 reset"},
			finding: text{
				"{subject} was reset: its keys and the files that start its etcd are gone, as after `kubeadm reset`. As long as there is a quorum, the other members continue without it.",
				"{subject} 被 reset：它的密钥和启动 etcd 的文件都没有了，与执行过 `kubeadm reset` 一样。只要 quorum 仍在，其余成员可以继续工作。",
			},
			repair: text{
				"`salvor recover` recovers the other members and removes this one from the member list. Then join the node again (`kubeadm join … --control-plane`), or put its files back from a backup (`salvor vault put-back`) and run `salvor recover`.",
				"`salvor recover` 会恢复其余成员，并把它从成员列表移除。然后让该节点重新加入（`kubeadm join … --control-plane`），或从备份放回它的文件（`salvor vault put-back`）后再执行 `salvor recover`。",
			},
			wrong: text{
				"Resetting the other nodes too, or copying etcd's keys from another node unchanged.",
				"把其他节点也 reset，或直接拷贝另一个节点的 etcd 密钥。",
			},
			references: []string{"kubernetes/kubeadm#1300"},
		},
	}
}

// nextStartRules detects settings that are harmless while a member runs, but not at its next start.
func nextStartRules() []rule {
	return []rule{
		{
			code: ForceLeft, severity: Critical, needs: []Need{NeedStart},
			find: findForceFlagLeft, params: []string{"files"},
			title: text{"--force-new-cluster was left in place", "--force-new-cluster 没有去掉"},
			finding: text{
				"{subject}: --force-new-cluster is still in {files}. At its next start {subject} removes all other members from the cluster, and any writes that they acknowledged without it are lost.",
				"{subject}：{files} 中仍有 --force-new-cluster。{subject} 下次启动会把其他成员全部踢出集群，它不在时由其他成员确认的写入也随之丢失。",
			},
			repair: text{
				"`salvor recover` removes it before anything else and keeps the old file. To do it manually, delete the flag (ETCD_FORCE_NEW_CLUSTER in an environment file, force-new-cluster in etcd's config file), then run `systemctl daemon-reload` for a unit. The kubelet restarts a static pod by itself.",
				"`salvor recover` 会先去掉它，并保留旧文件。手工处理：删除该参数（环境文件中为 ETCD_FORCE_NEW_CLUSTER，etcd 配置文件中为 force-new-cluster）；如果由 unit 启动，再执行 `systemctl daemon-reload`。静态 Pod 会由 kubelet 自动重启。",
			},
			wrong: text{
				"Restarting that member or its host before the flag is gone.",
				"去掉该参数之前就重启该成员或它所在的主机。",
			},
			messages:   []string{"discarding uncommitted WAL entries", "forced to create a new cluster", "the member has been permanently removed from the cluster"},
			references: []string{"etcd-io/etcd#14009", "etcd-io/etcd#9630"},
		},
		{
			code: ForceInKubeadm, severity: Warning, needs: []Need{NeedObjects},
			find:      findForceInKubeadm,
			transient: true,
			title:     text{"kubeadm would bring --force-new-cluster back", "kubeadm 会重新加上 --force-new-cluster"},
			finding: text{
				"The ConfigMap kubeadm-config sets --force-new-cluster for etcd. The next `kubeadm upgrade` or `kubeadm join --control-plane` writes it into a manifest, and that member then removes all others from the cluster.",
				"ConfigMap kubeadm-config 为 etcd 设置了 --force-new-cluster。下次执行 `kubeadm upgrade` 或 `kubeadm join --control-plane` 时它会被写入清单，该成员随后会把其他成员全部踢出集群。",
			},
			repair: text{
				"Run `kubectl -n kube-system edit configmap kubeadm-config`. Under etcd.local, delete force-new-cluster from extraArgs and ETCD_FORCE_NEW_CLUSTER from extraEnvs. Do the same in any file that you give kubeadm with --config.",
				"执行 `kubectl -n kube-system edit configmap kubeadm-config`：在 etcd.local 下删除 extraArgs 中的 force-new-cluster 和 extraEnvs 中的 ETCD_FORCE_NEW_CLUSTER。通过 --config 传给 kubeadm 的文件也要同样修改。",
			},
			wrong: text{
				"Upgrading or joining a control plane node first, or removing the flag from the manifests only.",
				"先升级或加入控制平面节点，或只从清单中去掉该参数。",
			},
		},
		{
			code: DataNotMounted, severity: Critical, needs: []Need{NeedStart},
			find: findNotMounted, params: []string{"dir", "manifest"},
			title: text{"etcd's data is inside its container", "etcd 的数据写在容器里"},
			finding: text{
				"{subject}: no volume in {manifest} covers {dir}. What etcd writes there is lost together with the container.",
				"{subject}：{manifest} 中没有卷覆盖 {dir}。etcd 写在那里的数据会随容器一起丢失。",
			},
			repair: text{
				"While it is still running, save its data with `etcdctl snapshot save FILE`. Then point volumeMounts (mountPath) and volumes (hostPath) at the directory in --data-dir or --wal-dir, and run `salvor init` again. If a snapshot was already restored to that directory on the host, etcd then finds it. Otherwise restore the snapshot there first.",
				"趁它还在运行，先保存数据：`etcdctl snapshot save 文件`。然后让 volumeMounts（mountPath）和 volumes（hostPath）指向 --data-dir 或 --wal-dir 所写的目录，再执行 `salvor init`。如果之前已把快照恢复到主机上，这时就能找到；否则先把快照恢复到该目录。",
			},
			wrong: text{
				"Deleting the pod or restarting the kubelet first: the data is lost with the container.",
				"先删除 Pod 或重启 kubelet：数据会随容器一起丢失。",
			},
			references: []string{"theplatformlab/CKA-Certified-Kubernetes-Administrator#5", "kubernetes-sigs/kubespray#1376"},
		},
		{
			code: StartsElsewhere, severity: Critical, needs: []Need{NeedStart},
			causes: []Code{DataNotMounted},
			find:   findStartsElsewhere, params: []string{"other", "dir"},
			title: text{"Member would start on another data dir", "成员下次启动会使用另一个数据目录"},
			finding: text{
				"{subject} would start on {other}, but salvor.yaml has {dir}. Only one of them holds the current data, and repairing the other would not help.",
				"{subject} 下次会从 {other} 启动，而 salvor.yaml 写的是 {dir}。真正的数据只在其中一个，修复另一个没有用。",
			},
			repair: text{
				"Find out which directory has the newest data: `salvor snapshot inspect DIR`. Then correct the member's manifest or unit, or run `salvor init` again.",
				"查看哪个目录的数据最新：`salvor snapshot inspect 目录`。然后修改启动该成员的配置，或重新执行 `salvor init`。",
			},
			wrong: text{
				"Starting the member to see what happens: on an empty directory it may bootstrap a cluster of its own.",
				"直接启动看看会怎样：在空目录上它可能自己引导出一个新集群。",
			},
		},
		{
			code: StartDeletes, severity: Critical, needs: []Need{NeedStart},
			find: findStartDeletes, params: []string{"command"},
			title: text{"Every start removes or moves away the member's data", "每次启动都会删除或移走成员数据"},
			finding: text{
				"{subject}: `{command}` runs at every start and removes the member's data, or moves it away.",
				"{subject}：每次启动都会执行 `{command}`，它会删除或移走该成员的数据。",
			},
			repair: text{
				"Remove that command from the unit (ExecStartPre, ExecStop; then `systemctl daemon-reload`) or from the manifest (initContainers, command) before you restart anything.",
				"先从 unit（ExecStartPre、ExecStop，然后执行 `systemctl daemon-reload`）或清单（initContainers、command）中去掉该命令，再重启任何东西。",
			},
			wrong: text{
				"Restarting the member or its host first.",
				"先重启该成员或它所在的主机。",
			},
		},
	}
}

func findResetHosts(v view.Cluster) []occurrence {
	var out []occurrence
	for _, h := range v.Facts.Hosts {
		if gone := h.ResetFiles(); h.Reached.OK && len(gone) > 0 {
			s := occurrence{subject: h.Name, args: []any{h.Name}}
			for _, f := range gone {
				s.evidence = append(s.evidence, i18n.Textf("%s is missing on %s", f, h.Name))
			}
			out = append(out, s)
		}
	}
	return out
}

func findForceFlagLeft(v view.Cluster) []occurrence {
	var out []occurrence
	for _, m := range v.Members {
		if files := m.Facts.Start.Value.Forced; len(files) > 0 {
			s := occurrence{subject: m.Config.Name, args: []any{strings.Join(files, ", ")}}
			for _, f := range files {
				s.evidence = append(s.evidence, i18n.Textf("%s on %s starts %s with --force-new-cluster", f, m.Config.Host, m.Config.Name))
			}
			out = append(out, s)
		}
	}
	return out
}

func findForceInKubeadm(v view.Cluster) []occurrence {
	for _, o := range objectsByHost(v) {
		if o.KubeadmForces.Value {
			return []occurrence{{subject: "kubernetes", evidence: []i18n.Text{i18n.Textf("%s: kube-system/kubeadm-config sets force-new-cluster under etcd.local", o.URL)}}}
		}
	}
	return nil
}

func findNotMounted(v view.Cluster) []occurrence {
	var out []occurrence
	for _, m := range v.Members {
		if s := m.Facts.Start.Value; s.Unmounted {
			out = append(out, occurrenceOf(m.Config.Name, []any{s.DataDir, m.Config.Run.StaticPod}, i18n.Textf("%s has --data-dir=%s, but no hostPath volume is mounted there", m.Config.Run.StaticPod, s.DataDir)))
		} else if s.WALUnmounted != "" {
			out = append(out, occurrenceOf(m.Config.Name, []any{s.WALUnmounted, m.Config.Run.StaticPod}, i18n.Textf("%s has --wal-dir=%s, but no hostPath volume is mounted there", m.Config.Run.StaticPod, s.WALUnmounted)))
		}
	}
	return out
}

// findStartsElsewhere finds members whose next start would use other directories than salvor.yaml names.
func findStartsElsewhere(v view.Cluster) []occurrence {
	var out []occurrence
	for _, m := range v.Members {
		if s := m.Facts.Start.Value; s.UnexpectedDir != "" {
			out = append(out, occurrenceOf(m.Config.Name, []any{s.UnexpectedDir, m.Config.DataDir}, i18n.Textf("%s is configured to start on %s; salvor.yaml has data dir %s and WAL dir %s", m.Config.Name, s.UnexpectedDir, m.Config.DataDir, m.Config.WAL())))
		}
	}
	return out
}

func findStartDeletes(v view.Cluster) []occurrence {
	var out []occurrence
	for _, m := range v.Members {
		if s := m.Facts.Start.Value; len(s.Deletes) > 0 {
			out = append(out, occurrenceOf(m.Config.Name, []any{s.Deletes[0]}, i18n.Textf("%s runs this at every start of %s: %s", m.Config.Host, m.Config.Name, strings.Join(s.Deletes, "; "))))
		}
	}
	return out
}
