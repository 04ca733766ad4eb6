package diagnose

import (
	"fmt"
	"strings"
)

// The codes of what a next start would do.
const (
	NodeReset       Code = "node-reset"
	ForceLeft       Code = "etcd-force-new-cluster-left"
	ForceInKubeadm  Code = "kubeadm-config-forces-new-cluster"
	DataNotMounted  Code = "static-pod-data-not-mounted"
	StartsElsewhere Code = "etcd-starts-on-other-data"
	StartDeletes    Code = "etcd-start-deletes-data"
)

// resetRules are what was done to a machine as a whole, and explains all that is missing there.
func resetRules() []rule {
	return []rule{
		{
			code: NodeReset, severity: Critical, needs: []Need{NeedStart},
			find: findReset, gives: []string{"host"},
			title: text{"Node was reset", "节点被 reset"},
			finding: text{
				"{subject} was reset: its keys and what starts its etcd are gone, as after `kubeadm reset`. While a quorum is left, the other members go on without it.",
				"{subject} 被 reset：它的密钥和启动 etcd 的文件都没有了，与执行过 `kubeadm reset` 一样。只要 quorum 仍在，其余成员可以继续工作。",
			},
			repair: text{
				"`salvor recover` brings the others back and removes its member from the list. Then join the node again (`kubeadm join … --control-plane`), or put its files back from a backup (`salvor vault put-back`) and run `salvor recover`.",
				"`salvor recover` 会恢复其余成员，并把它从成员列表移除。然后让该节点重新加入（`kubeadm join … --control-plane`），或从备份放回它的文件（`salvor vault put-back`）后再执行 `salvor recover`。",
			},
			wrong: text{
				"Resetting the other nodes too, or copying etcd's keys from another node as they are.",
				"把其他节点也 reset，或直接拷贝另一个节点的 etcd 密钥。",
			},
			references: []string{"kubernetes/kubeadm#1300"},
		},
	}
}

// nextStartRules are what does no harm while a member runs, and decides at its next start.
func nextStartRules() []rule {
	return []rule{
		{
			code: ForceLeft, severity: Critical, needs: []Need{NeedStart},
			find: findForceLeft, gives: []string{"files"},
			title: text{"--force-new-cluster was left in place", "--force-new-cluster 没有去掉"},
			finding: text{
				"{subject}: --force-new-cluster is still in {files}. At its next start {subject} removes all other members from the cluster, and what they acknowledged without it is lost.",
				"{subject}：{files} 中仍有 --force-new-cluster。{subject} 下次启动会把其他成员全部踢出集群，它不在时由其他成员确认的写入也随之丢失。",
			},
			repair: text{
				"`salvor recover` removes it before anything else and keeps the old file. By hand: delete the flag (ETCD_FORCE_NEW_CLUSTER in an environment file, force-new-cluster in etcd's own), then `systemctl daemon-reload` for a unit. The kubelet restarts a static pod by itself.",
				"`salvor recover` 会先去掉它，并保留旧文件。手工处理：删除该参数（环境文件中为 ETCD_FORCE_NEW_CLUSTER，etcd 配置文件中为 force-new-cluster）；如果由 unit 启动，再执行 `systemctl daemon-reload`。静态 Pod 会由 kubelet 自动重启。",
			},
			wrong: text{
				"Restarting that member or its machine before the flag is gone.",
				"去掉该参数之前就重启该成员或它所在的机器。",
			},
			messages:   []string{"discarding uncommitted WAL entries", "forced to create a new cluster", "the member has been permanently removed from the cluster"},
			references: []string{"etcd-io/etcd#14009", "etcd-io/etcd#9630"},
		},
		{
			code: ForceInKubeadm, severity: Warning, needs: []Need{NeedObjects},
			find:    findForceInKubeadm,
			passing: true,
			title:   text{"kubeadm would bring --force-new-cluster back", "kubeadm 会重新加上 --force-new-cluster"},
			finding: text{
				"The ConfigMap kubeadm-config gives etcd --force-new-cluster. The next `kubeadm upgrade` or `kubeadm join --control-plane` writes it into a manifest, and that member then removes all others from the cluster.",
				"ConfigMap kubeadm-config 为 etcd 设置了 --force-new-cluster。下次执行 `kubeadm upgrade` 或 `kubeadm join --control-plane` 时它会被写入清单，该成员随后会把其他成员全部踢出集群。",
			},
			repair: text{
				"`kubectl -n kube-system edit configmap kubeadm-config`: under etcd.local, delete force-new-cluster from extraArgs and ETCD_FORCE_NEW_CLUSTER from extraEnvs. Do the same in any file that you give kubeadm with --config.",
				"执行 `kubectl -n kube-system edit configmap kubeadm-config`：在 etcd.local 下删除 extraArgs 中的 force-new-cluster 和 extraEnvs 中的 ETCD_FORCE_NEW_CLUSTER。通过 --config 传给 kubeadm 的文件也要同样修改。",
			},
			wrong: text{
				"Upgrading or joining a control plane node first, or removing the flag from the manifests only.",
				"先升级或加入控制平面节点，或只从清单中去掉该参数。",
			},
		},
		{
			code: DataNotMounted, severity: Critical, needs: []Need{NeedStart},
			find: findNotMounted, gives: []string{"dir", "manifest"},
			title: text{"etcd's data is inside its container", "etcd 的数据写在容器里"},
			finding: text{
				"{subject}: no volume in {manifest} covers {dir}. What etcd writes there is lost together with the container.",
				"{subject}：{manifest} 中没有卷覆盖 {dir}。etcd 写在那里的数据会随容器一起丢失。",
			},
			repair: text{
				"While it runs, save its data: `etcdctl snapshot save FILE`. Then let volumeMounts (mountPath) and volumes (hostPath) point to the folder that --data-dir or --wal-dir names, and run `salvor init` again. If a snapshot was restored on the host before, its data is found then; if not, restore the snapshot there first.",
				"趁它还在运行，先保存数据：`etcdctl snapshot save 文件`。然后让 volumeMounts（mountPath）和 volumes（hostPath）指向 --data-dir 或 --wal-dir 所写的目录，再执行 `salvor init`。如果之前已把快照恢复到主机上，这时就能找到；否则先把快照恢复到该目录。",
			},
			wrong: text{
				"Deleting the pod or restarting the kubelet first: the data goes with the container.",
				"先删除 Pod 或重启 kubelet：数据会随容器一起丢失。",
			},
			references: []string{"theplatformlab/CKA-Certified-Kubernetes-Administrator#5", "kubernetes-sigs/kubespray#1376"},
		},
		{
			code: StartsElsewhere, severity: Critical, needs: []Need{NeedStart},
			causes: []Code{DataNotMounted},
			find:   findStartsElsewhere, gives: []string{"other", "dir"},
			title: text{"Member would start on another data dir", "成员下次启动会使用另一个数据目录"},
			finding: text{
				"{subject} would start on {other}; salvor.yaml says {dir}. Only one of them has the data that counts, and repairing the other one is no use.",
				"{subject} 下次会从 {other} 启动，而 salvor.yaml 写的是 {dir}。真正的数据只在其中一个，修复另一个没有用。",
			},
			repair: text{
				"Find out which folder has the newest data: `salvor snapshot inspect FOLDER`. Then correct what starts the member, or run `salvor init` again.",
				"查看哪个目录的数据最新：`salvor snapshot inspect 目录`。然后修改启动该成员的配置，或重新执行 `salvor init`。",
			},
			wrong: text{
				"Starting the member to see what happens: on an empty folder it may bootstrap a cluster of its own.",
				"直接启动看看会怎样：在空目录上它可能自己引导出一个新集群。",
			},
		},
		{
			code: StartDeletes, severity: Critical, needs: []Need{NeedStart},
			find: findStartDeletes, gives: []string{"command"},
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
				"Restarting the member or its machine first.",
				"先重启该成员或它所在的机器。",
			},
		},
	}
}

func findReset(v view) []sighting {
	var out []sighting
	for _, h := range v.facts.Hosts {
		if gone := h.Reset(); h.Reached.OK && len(gone) > 0 {
			s := sighting{subject: h.Name, args: []any{h.Name}}
			for _, f := range gone {
				s.evidence = append(s.evidence, f+" is gone from "+h.Name)
			}
			out = append(out, s)
		}
	}
	return out
}

func findForceLeft(v view) []sighting {
	var out []sighting
	for _, m := range v.members {
		if files := m.facts.Start.Value.Forced; len(files) > 0 {
			s := sighting{subject: m.cfg.Name, args: []any{strings.Join(files, ", ")}}
			for _, f := range files {
				s.evidence = append(s.evidence, fmt.Sprintf("%s on %s has %s start with --force-new-cluster", f, m.cfg.Host, m.cfg.Name))
			}
			out = append(out, s)
		}
	}
	return out
}

func findForceInKubeadm(v view) []sighting {
	for _, o := range v.objects() {
		if o.KubeadmForces.Value {
			return []sighting{{subject: "kubernetes", evidence: []string{o.URL + ": kube-system/kubeadm-config sets force-new-cluster under etcd.local"}}}
		}
	}
	return nil
}

func findNotMounted(v view) []sighting {
	var out []sighting
	for _, m := range v.members {
		if s := m.facts.Start.Value; s.Unmounted {
			out = append(out, sighting{m.cfg.Name, []any{s.DataDir, m.cfg.Run.StaticPod}, []string{fmt.Sprintf("%s has --data-dir=%s, and no volumeMount with a hostPath carries that path", m.cfg.Run.StaticPod, s.DataDir)}})
		} else if s.WALUnmounted != "" {
			out = append(out, sighting{m.cfg.Name, []any{s.WALUnmounted, m.cfg.Run.StaticPod}, []string{fmt.Sprintf("%s has --wal-dir=%s, and no volumeMount with a hostPath carries that path", m.cfg.Run.StaticPod, s.WALUnmounted)}})
		}
	}
	return out
}

func findStartsElsewhere(v view) []sighting {
	var out []sighting
	for _, m := range v.members {
		if s := m.facts.Start.Value; s.Other != "" {
			out = append(out, sighting{m.cfg.Name, []any{s.Other, m.cfg.DataDir}, []string{fmt.Sprintf("what starts %s names %s; salvor.yaml has dataDir %s, log %s", m.cfg.Name, s.Other, m.cfg.DataDir, m.cfg.WAL())}})
		}
	}
	return out
}

func findStartDeletes(v view) []sighting {
	var out []sighting
	for _, m := range v.members {
		if s := m.facts.Start.Value; len(s.Deletes) > 0 {
			out = append(out, sighting{m.cfg.Name, []any{s.Deletes[0]}, []string{fmt.Sprintf("%s runs at each start of %s: %s", m.cfg.Host, m.cfg.Name, strings.Join(s.Deletes, "; "))}})
		}
	}
	return out
}
