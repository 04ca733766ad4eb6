package rules

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for the kubelet and the container runtime.
const (
	RuntimeDBDamaged Code = "container-runtime-db-damaged"
	RuntimeDown      Code = "container-runtime-down"
	KubeletRefuses   Code = "kubelet-refuses-host"
	KubeletDown      Code = "kubelet-down"
	NotEnabled       Code = "service-not-enabled"
)

// serviceRules detects problems with the kubelet and the container runtime.
func serviceRules() []rule {
	return []rule{
		{
			code: RuntimeDBDamaged, link: cluster.LinkRuntime, severity: Critical, needs: []Need{NeedLogs},
			find: findRuntimeDB, params: []string{"component", "line"},
			rate:       rateByLogAge,
			title:      "Container runtime's own db is damaged",
			finding:    "{subject}: the container runtime's own db is damaged: {line}. etcd logs the same error for its own db, but this is a different process, and etcd's data is not affected.",
			repair:     "Stop it, rename /var/lib/containerd, start it, and import the images again.",
			wrong:      "Repairing or restoring etcd because of this message.",
			messages:   []string{"freepages: failed to get all reachable pages", "assertion failed: Page expected to be"},
			references: []string{"containerd/containerd#4838", "etcd-io/bbolt#705", "k3s-io/k3s#5669"},
		},
		{
			code: RuntimeDown, link: cluster.LinkRuntime, severity: Critical, needs: []Need{NeedRuntime},
			causes: []Code{RuntimeDBDamaged, NodeDiskFull, DiskReadOnly},
			find:   findRuntimeDown, params: []string{"unit", "state", "why"},
			extraEvidence: lastExitEvidence("containerd"),
			title:         "Container runtime does not respond",
			finding:       "{subject}: the container runtime ({unit}) does not respond ({state}; {why}). No pod can be started; etcd's data on the host is not affected.",
			repair:        "Fix the error that the diagnosis quotes, and start it. If its own meta.db is damaged, rename /var/lib/containerd, start it, and import the images again.",
			wrong:         "Deleting /var/lib/etcd: it is unrelated, and nothing is wrong with it.",
			messages:      []string{"validate CRI v1 runtime API for endpoint … connect: no such file or directory", "container runtime is down"},
		},
		{
			code: KubeletRefuses, severity: Critical, needs: []Need{NeedLogs},
			find: findKubeletRefuses, params: []string{"component", "line"},
			rate:     rateByLogAge,
			title:    "Kubelet refuses to start on this host",
			finding:  "{subject}: the kubelet refuses to start: {line}.",
			repair:   "Follow the log message: disable swap, use the runtime's cgroup driver, use cgroup v2, or remove the flag that it no longer supports.",
			wrong:    "Reinstalling the node.",
			messages: []string{"running with swap on is not supported", "kubelet is configured to not run on a host using cgroup v1", "failed to parse kubelet flag", "misconfiguration: kubelet cgroup driver"},
		},
		{
			code: KubeletDown, severity: Critical, needs: []Need{NeedKubelet},
			causes: []Code{NodeReset, KubeletCertExpired, KubeletRefuses, RuntimeDown, NodeDiskFull, DiskReadOnly, KubeCertNotYetValid},
			find:   findKubeletDown, params: []string{"unit", "state", "why"},
			extraEvidence: lastExitEvidence("kubelet"),
			title:         "Kubelet not running",
			finding:       "{subject}: the kubelet ({unit}) is not running ({state}; {why}). No static pod is started or restarted.",
			repair:        "Fix the error that the diagnosis quotes, and start it. Pods and data come back by themselves.",
			wrong:         "Deleting /var/lib/kubelet or /var/lib/etcd; `kubeadm reset`.",
			messages:      []string{"kubelet.service: Failed with result 'exit-code'"},
		},
		{
			code: NotEnabled, link: cluster.LinkHost, severity: Warning, needs: []Need{NeedRuns},
			find: findNotEnabled, params: []string{"units"},
			rate: rateNotEnabled, transient: true,
			title:   "Service not enabled at boot",
			finding: "{subject}: {units} is running but not enabled, so systemd will not start it after the next reboot or power cut.",
			repair:  "Run `systemctl enable UNIT` now, while the cluster is healthy. It does not start or stop anything.",
			wrong:   "Waiting for the reboot to find out. On a host whose data dir is still empty, enabling etcd before the restore: at the next boot it would start a new, empty cluster.",
		},
	}
}

func serviceOccurrence(host string, s cluster.ServiceFacts) occurrence {
	state := strings.Trim(s.Active+"/"+s.Sub, "/")
	if state == "" {
		state = "?"
	}
	why := s.Answers.Explain()
	if why.IsZero() {
		why = i18n.Textf("no process")
	}
	return occurrenceOf(host, []any{s.Unit, state, why}, i18n.Textf("unit %s: %s; {%[3]s: }%[4]s", s.Unit, state, s.Endpoint, why))
}

// findRuntimeDB finds container runtimes that log db damage and do not respond. For a runtime that
// responds, an old log line means nothing.
func findRuntimeDB(v view.Cluster) []occurrence {
	return groupBySubject(slices.DeleteFunc(fromComponents(logMatches(v, cluster.CauseRuntimeDB), "containerd"), func(s logMatch) bool {
		k, _ := kubeHostNamed(v, s.host)
		return k.facts.Runtime.OK && k.facts.Runtime.Value.Answers.OK && k.facts.Runtime.Value.Answers.Value
	}))
}

// findRuntimeDown finds container runtimes that are not running, or whose socket does not respond.
func findRuntimeDown(v view.Cluster) []occurrence {
	var out []occurrence
	for _, k := range kubeHosts(v) {
		if h, _ := v.Facts.Host(k.host); k.facts.Runtime.OK && chain.RuntimeIsDown(h) && !endedWithServer(v, k) {
			out = append(out, serviceOccurrence(k.host, k.facts.Runtime.Value))
		}
	}
	return out
}

func findKubeletRefuses(v view.Cluster) []occurrence {
	refusals := fromComponents(logMatches(v, cluster.CauseSwap, cluster.CauseCgroup, cluster.CauseBadFlag), "kubelet")
	return groupBySubject(slices.DeleteFunc(refusals, func(s logMatch) bool {
		k, _ := kubeHostNamed(v, s.host)
		h, _ := v.Facts.Host(s.host)
		return k.facts.Kubelet.OK && chain.ServiceRuns(k.facts.Kubelet.Value) && !chain.KubeletIsDown(h)
	}))
}

func findKubeletDown(v view.Cluster) []occurrence {
	var out []occurrence
	for _, k := range kubeHosts(v) {
		if h, _ := v.Facts.Host(k.host); k.facts.Kubelet.OK && chain.KubeletIsDown(h) && !serverIsDown(v, k.host) {
			out = append(out, serviceOccurrence(k.host, k.facts.Kubelet.Value))
		}
	}
	return out
}

// findNotEnabled finds running services that systemd will not start at boot, so the next power cut
// would cause an outage. The state "enabled-runtime" lasts only until a reboot (see is-enabled in
// systemctl(1)).
func findNotEnabled(v view.Cluster) []occurrence {
	var out []occurrence
	for _, h := range v.Facts.Hosts {
		var units []string
		for _, r := range h.Node.Units.Value {
			if strings.HasPrefix(r.State, "active/") && (r.Boot == "disabled" || r.Boot == "enabled-runtime") {
				units = append(units, strings.TrimPrefix(r.Source, "systemd:"))
			}
		}
		if len(units) > 0 {
			list := strings.Join(units, " ")
			out = append(out, occurrenceOf(h.Name, []any{list}, i18n.Textf("systemd reports %s as active but not enabled (UnitFileState)", list)))
		}
	}
	return out
}

// rateNotEnabled is never certain, because something other than systemd may start the service.
func rateNotEnabled(view.Cluster, occurrence) (Confidence, []i18n.Text) {
	return Likely, []i18n.Text{i18n.Textf("it may be started by another unit (systemctl list-dependencies --reverse UNIT) or by a cluster manager such as Pacemaker")}
}
