package rules

import (
	"cmp"
	"maps"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for pods that the container runtime cannot create.
const (
	ImageMissing    Code = "image-missing"
	SandboxReserved Code = "sandbox-name-reserved"
)

// imageRules detects pods that the container runtime cannot create.
func imageRules() []rule {
	return []rule{
		{
			code: ImageMissing, severity: Critical, needs: []Need{NeedLogs, NeedImages},
			find: findImageMissing, params: []string{"component", "line"},
			rate: rateImage, transient: true,
			title:      "Required image missing",
			finding:    "{subject}: a control plane pod needs an image that this host does not have: {line}.",
			repair:     "Export the image on another node and import it here (`ctr -n k8s.io images export`, `import`). Check with `tar -tf` first that the file is complete, and do not forget the pause image.",
			wrong:      "Setting imagePullPolicy: Always where no registry can be reached.",
			messages:   []string{"ErrImagePull", "ImagePullBackOff"},
			references: []string{"kubernetes/kubernetes#81756", "kubernetes/kubernetes#111796"},
		},
		{
			code: SandboxReserved, severity: Warning, needs: []Need{NeedLogs},
			find: findRepeated(cluster.CauseSandboxReserved), params: []string{"component", "line"},
			rate: rateByLogAge, transient: true,
			title:      "Pods do not start: sandbox name is reserved",
			finding:    "{subject}: the container runtime cannot create new sandboxes: {line}.",
			repair:     "Restart the container runtime. If the sandbox in the error message still exists, remove it (`crictl rmp -f ID`).",
			wrong:      "Rebooting all control plane nodes at once.",
			messages:   []string{"failed to reserve sandbox name"},
			references: []string{"containerd/cri#1014"},
		},
	}
}

// findImageMissing finds hosts that lack the image of a control plane pod that is not running,
// according to the kubelet's log or the container runtime. A running pod has its image.
func findImageMissing(v view.Cluster) []occurrence {
	var out []logMatch
	for _, s := range logMatches(v, cluster.CauseImage) {
		if k, ok := kubeHostNamed(v, s.host); !ok || !k.facts.Running.OK || anyPodIdle(k, s.logged.Names) {
			out = append(out, s)
		}
	}
	all := groupBySubject(out)
	for _, k := range kubeHosts(v) {
		lines, first := absentImages(k)
		if len(lines) > 0 && (!k.facts.Kubelet.OK || !chain.ServiceIsDown(k.facts.Kubelet.Value)) {
			all = append(all, occurrenceOf(k.host, []any{"kubelet", first}, lines...))
		}
	}
	return mergeBySubject(all)
}

// absentImages describes the images that the runtime lacks for pods that are not running, including
// the sandbox image. first is the name of the first of them.
func absentImages(k kubeHost) (lines []i18n.Text, first string) {
	idle := map[string]bool{}
	if k.facts.Running.OK {
		idle = idlePods(k)
	}
	anyIdle := slices.Contains(slices.Collect(maps.Values(idle)), true)
	for _, i := range k.facts.Images.Value {
		for _, pod := range i.For {
			needed := idle[pod] || pod == cluster.SandboxImage && anyIdle
			if i.Present || !needed {
				continue
			}
			lines = append(lines, i18n.Textf("the runtime at %s does not have image %s, which %s needs", k.facts.Runtime.Value.Endpoint, i.Name, pod))
			first = cmp.Or(first, i.Name)
		}
	}
	return lines, first
}

// mayLackImage reports whether the runtime may lack the etcd image or the sandbox image that a
// member's pod needs.
func mayLackImage(v view.Cluster, m view.Member) bool {
	k, ok := kubeHostNamed(v, m.Config.Host)
	if !ok || !k.facts.Images.OK {
		return true
	}
	etcdImageListed := false
	for _, i := range k.facts.Images.Value {
		forEtcd := slices.Contains(i.For, "etcd")
		etcdImageListed = etcdImageListed || forEtcd
		if !i.Present && (forEtcd || slices.Contains(i.For, cluster.SandboxImage)) {
			return true
		}
	}
	return !etcdImageListed
}

// rateImage is certain if the kubelet logs a failed pull and the runtime lacks the image. Without the
// log line, a pull may be in progress. If the runtime has the image, the log line may be outdated.
func rateImage(v view.Cluster, s occurrence) (Confidence, []i18n.Text) {
	k, ok := kubeHostNamed(v, s.subject)
	lines, _ := absentImages(k)
	switch {
	case !ok || !k.facts.Images.OK:
		return rateByLogAge(v, s)
	case len(s.logs) == 0:
		return Likely, []i18n.Text{i18n.Textf("no log shows a failed pull, so the kubelet may be pulling the image now")}
	case len(lines) > 0:
		return Certain, nil
	}
	confidence, against := rateByLogAge(v, s)
	if slices.ContainsFunc(k.facts.Images.Value, func(i cluster.Image) bool { return slices.Contains(i.For, cluster.SandboxImage) }) {
		return Possible, append(against, i18n.Textf("the runtime now has the images of all static pods and their sandboxes"))
	}
	return confidence, against
}

// anyPodIdle reports whether one of the named control plane pods has a manifest but no process. If named
// is empty, any such pod counts. It is also true if there are no manifests.
func anyPodIdle(k kubeHost, named []string) bool {
	idle := idlePods(k)
	for name, isIdle := range idle {
		if isIdle && (len(named) == 0 || slices.Contains(named, name)) {
			return true
		}
	}
	return len(idle) == 0
}

// idlePods maps each control plane pod that has a manifest to whether it has no process.
func idlePods(k kubeHost) map[string]bool {
	idle := map[string]bool{}
	for _, f := range k.facts.Manifests.Value {
		if name := f.Pod.Value.Name; f.Pod.OK && cluster.IsComponent(name) {
			_, runs := k.facts.Running.Value[name]
			idle[name] = !runs
		}
	}
	return idle
}
