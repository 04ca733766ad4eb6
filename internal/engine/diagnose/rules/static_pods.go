package rules

import (
	"path"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for static pods that lack a manifest, a file or a flag.
const (
	ManifestMissing Code = "static-pod-manifest-missing"
	RunsOtherFlags  Code = "static-pod-runs-other-flags"
	ManifestFiles   Code = "static-pod-file-missing"
)

// staticPodRules detects static pods that lack a manifest, a file or a flag.
func staticPodRules() []rule {
	return []rule{
		{
			code: ManifestMissing, severity: Critical, needs: []Need{NeedManifests},
			causes: []Code{ManifestBroken, NodeReset},
			find:   findManifestMissing, params: []string{"pod"},
			title:   "Static pod manifest missing",
			finding: "{subject} has no manifest for {pod}: the kubelet has nothing to start.",
			repair:  "If it was moved, move it back. Otherwise create it from another control plane node's manifest. The finding's evidence includes the command, if enough is known. Review the result before you move it into place.",
			wrong:   "Running `kubeadm init`.",
		},
		{
			code: RunsOtherFlags, severity: Warning, needs: []Need{NeedManifests, NeedKubernetes},
			causes: []Code{ManifestDuplicate, LeftDisabled, RuntimeDown, KubeletDown, KubeletCertExpired},
			find:   findOtherFlags, params: []string{"pod", "lacks", "has"},
			transient:  true,
			title:      "Static pod runs with different flags than its manifest",
			finding:    "{subject}: {pod} runs without {lacks} and with {has}. This manifest has not taken effect yet, or another one is in use.",
			repair:     "After a change, wait a minute. Then check that the kubelet is running and reads this directory. Moving the manifest away for 20 s and back restarts the pod.",
			wrong:      "Repeatedly editing a file that nothing reads.",
			references: []string{"kubernetes/kubernetes#55596"},
		},
		{
			code: ManifestFiles, severity: Critical, needs: []Need{NeedManifests},
			find: findMissingManifestFiles, params: []string{"file", "missing"},
			title:    "File of a static pod is missing",
			finding:  "{subject}: {file} refers to {missing}, which does not exist: the process exits immediately.",
			repair:   "On kubeadm, `salvor workloads nodes repair HOST` derives it from another control plane node. Otherwise, copy it from a backup.",
			wrong:    "Removing the flag: without the encryption configuration, for example, Secrets become unreadable.",
			messages: []string{"open …: no such file or directory"},
		},
	}
}

// findManifestMissing finds control plane hosts that lack a manifest that the others have. An etcd
// manifest is expected only on hosts with a member.
func findManifestMissing(v view.Cluster) []occurrence {
	hostsWithPod := map[string]int{}
	controlPlaneHosts := 0
	podsByHost := map[string]map[string]bool{}
	for _, k := range kubeHosts(v) {
		if !k.facts.Manifests.OK || !isControlPlaneHost(k) {
			continue
		}
		controlPlaneHosts++
		podsByHost[k.host] = map[string]bool{}
		for _, f := range k.facts.Manifests.Value {
			if f.Pod.OK && cluster.IsComponent(f.Pod.Value.Name) && !podsByHost[k.host][f.Pod.Value.Name] {
				podsByHost[k.host][f.Pod.Value.Name] = true
				hostsWithPod[f.Pod.Value.Name]++
			}
		}
		for _, f := range k.facts.DisabledManifests.Value { // disabled by Salvor, not missing
			podsByHost[k.host][f.Pod.Value.Name] = true
		}
	}
	var out []occurrence
	for _, k := range kubeHosts(v) {
		if podsByHost[k.host] == nil {
			continue
		}
		for _, name := range []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
			wanted := hostsWithPod[name] > 0 || controlPlaneHosts == 1 && name != "etcd"
			if name == "etcd" {
				wanted = wanted && hasMember(v, k.host)
			}
			wanted = wanted || isConfiguredPod(v, k.host, name)
			if wanted && !podsByHost[k.host][name] {
				evidence := []i18n.Text{i18n.Textf("no manifest on this host defines pod %s; %d of %d control plane {node|nodes} {2:3:has|have} one", name, hostsWithPod[name], controlPlaneHosts)}
				if line := adaptManifestCommand(v, k.host, name); line != "" {
					evidence = append(evidence, i18n.Verbatim(line))
				}
				out = append(out, occurrenceOf(k.host, []any{name}, evidence...))
				break
			}
		}
	}
	return out
}

// isConfiguredPod reports whether the configuration places a static pod on a host. Its manifest is then
// expected even if all hosts have lost it.
func isConfiguredPod(v view.Cluster, host, pod string) bool {
	for _, m := range v.Members {
		if pod == "etcd" && m.Config.Host == host && m.Config.Run.StaticPod != "" {
			return true
		}
	}
	n, ok := v.Facts.Config.Node(host)
	if !ok {
		return false
	}
	return map[string]string{"kube-apiserver": n.APIServer.StaticPod, "kube-controller-manager": n.ControllerManager.StaticPod,
		"kube-scheduler": n.Scheduler.StaticPod}[pod] != ""
}

func hasMember(v view.Cluster, host string) bool {
	return slices.ContainsFunc(v.Members, func(m view.Member) bool { return m.Config.Host == host })
}

// isControlPlaneHost reports whether a host should run an API server, because it has the API server's
// certificate.
func isControlPlaneHost(k kubeHost) bool {
	return slices.ContainsFunc(k.facts.Certs, func(c cluster.KubeCertificate) bool { return c.Role == "apiserver" })
}

// findOtherFlags finds static pods that run with different flags than their manifest specifies.
func findOtherFlags(v view.Cluster) []occurrence {
	var out []occurrence
	for _, k := range kubeHosts(v) {
		for _, f := range k.facts.Manifests.Value {
			p := f.Pod.Value
			ok := f.Pod.OK && cluster.IsComponent(p.Name) && p.Name != "etcd" // a host may run several etcd processes
			process, seen := k.facts.Running.Value[p.Name]
			if !ok || !k.facts.Running.OK || !seen || !isLiteralCommand(p.Command) || !isLiteralCommand(process.Command) {
				continue
			}
			added, gone := argsMissingFrom(p.Command, process.Command), argsMissingFrom(process.Command, p.Command)
			if len(added)+len(gone) == 0 {
				continue
			}
			s := occurrenceOf(k.host+":"+f.Path, []any{p.Name, firstFewOr(added, i18n.Textf("nothing")), firstFewOr(gone, i18n.Textf("nothing"))})
			for _, a := range added {
				s.evidence = append(s.evidence, i18n.Textf("%s sets %s, but %s (PID %d) runs without it", f.Path, a, p.Name, process.PID))
			}
			for _, a := range gone {
				s.evidence = append(s.evidence, i18n.Textf("%s (PID %d) runs with %s, which %s does not set", p.Name, process.PID, a, f.Path))
			}
			out = append(out, s)
		}
	}
	return out
}

// isLiteralCommand reports whether a command runs a component directly, with no shell and no
// environment variable references.
func isLiteralCommand(command []string) bool {
	return len(command) > 1 && cluster.IsComponent(path.Base(command[0])) &&
		!slices.ContainsFunc(command, func(a string) bool { return strings.Contains(a, "$(") })
}

// argsMissingFrom returns the arguments of command that other lacks.
func argsMissingFrom(command, other []string) []string {
	return slices.DeleteFunc(slices.Clone(command[1:]), func(arg string) bool { return slices.Contains(other, arg) })
}

func findMissingManifestFiles(v view.Cluster) []occurrence {
	var out []occurrence
	for _, k := range kubeHosts(v) {
		for _, f := range k.facts.Manifests.Value {
			if f.Pod.OK && len(f.Pod.Value.Missing) > 0 {
				out = append(out, occurrenceOf(k.host, []any{f.Path, strings.Join(f.Pod.Value.Missing, ", ")},
					i18n.Textf("%s refers to %s, which does not exist", f.Path, strings.Join(f.Pod.Value.Missing, ", "))))
				break
			}
		}
	}
	return out
}
