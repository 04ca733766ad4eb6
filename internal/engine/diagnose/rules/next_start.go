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
			title:      "Node was reset",
			finding:    "{subject} was reset: its keys and the files that start its etcd are gone, as after `kubeadm reset`. As long as there is a quorum, the other members continue without it.",
			repair:     "`salvor recover` recovers the other members and removes this one from the member list. Then join the node again (`kubeadm join … --control-plane`), or put its files back from a backup (`salvor vault put-back`) and run `salvor recover`.",
			wrong:      "Resetting the other nodes too, or copying etcd's keys from another node unchanged.",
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
			title:      "--force-new-cluster was left in place",
			finding:    "{subject}: --force-new-cluster is still in {files}. At its next start {subject} removes all other members from the cluster, and any writes that they acknowledged without it are lost.",
			repair:     "`salvor recover` removes it before anything else and keeps the old file. To do it manually, delete the flag (ETCD_FORCE_NEW_CLUSTER in an environment file, force-new-cluster in etcd's config file), then run `systemctl daemon-reload` for a unit. The kubelet restarts a static pod by itself.",
			wrong:      "Restarting that member or its host before the flag is gone.",
			messages:   []string{"discarding uncommitted WAL entries", "forced to create a new cluster", "the member has been permanently removed from the cluster"},
			references: []string{"etcd-io/etcd#14009", "etcd-io/etcd#9630"},
		},
		{
			code: ForceInKubeadm, severity: Warning, needs: []Need{NeedObjects},
			find:      findForceInKubeadm,
			transient: true,
			title:     "kubeadm would bring --force-new-cluster back",
			finding:   "The ConfigMap kubeadm-config sets --force-new-cluster for etcd. The next `kubeadm upgrade` or `kubeadm join --control-plane` writes it into a manifest, and that member then removes all others from the cluster.",
			repair:    "Run `kubectl -n kube-system edit configmap kubeadm-config`. Under etcd.local, delete force-new-cluster from extraArgs and ETCD_FORCE_NEW_CLUSTER from extraEnvs. Do the same in any file that you give kubeadm with --config.",
			wrong:     "Upgrading or joining a control plane node first, or removing the flag from the manifests only.",
		},
		{
			code: DataNotMounted, severity: Critical, needs: []Need{NeedStart},
			find: findNotMounted, params: []string{"dir", "manifest"},
			title:      "etcd's data is inside its container",
			finding:    "{subject}: no volume in {manifest} covers {dir}. What etcd writes there is lost together with the container.",
			repair:     "While it is still running, save its data with `etcdctl snapshot save FILE`. Then point volumeMounts (mountPath) and volumes (hostPath) at the directory in --data-dir or --wal-dir, and run `salvor setup init` again. If a snapshot was already restored to that directory on the host, etcd then finds it. Otherwise restore the snapshot there first.",
			wrong:      "Deleting the pod or restarting the kubelet first: the data is lost with the container.",
			references: []string{"theplatformlab/CKA-Certified-Kubernetes-Administrator#5", "kubernetes-sigs/kubespray#1376"},
		},
		{
			code: StartsElsewhere, severity: Critical, needs: []Need{NeedStart},
			causes: []Code{DataNotMounted},
			find:   findStartsElsewhere, params: []string{"other", "dir"},
			title:   "Member would start on another data dir",
			finding: "{subject} would start on {other}, but salvor.yaml has {dir}. Only one of them holds the current data, and repairing the other would not help.",
			repair:  "Find out which directory has the newest data: `salvor snapshot inspect DIR`. Then correct the member's manifest or unit, or run `salvor setup init` again.",
			wrong:   "Starting the member to see what happens: on an empty directory it may bootstrap a cluster of its own.",
		},
		{
			code: StartDeletes, severity: Critical, needs: []Need{NeedStart},
			find: findStartDeletes, params: []string{"command"},
			title:   "Every start removes or moves away the member's data",
			finding: "{subject}: `{command}` runs at every start and removes the member's data, or moves it away.",
			repair:  "Remove that command from the unit (ExecStartPre, ExecStop; then `systemctl daemon-reload`) or from the manifest (initContainers, command) before you restart anything.",
			wrong:   "Restarting the member or its host first.",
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
