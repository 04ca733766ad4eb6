package diagnose

import (
	"fmt"
	"maps"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// The codes of pods that the container runtime cannot make.
const (
	ImageMissing    Code = "image-missing"
	SandboxReserved Code = "sandbox-name-reserved"
)

// imageRules are pods that the container runtime cannot make.
func imageRules() []rule {
	return []rule{
		{
			code: ImageMissing, severity: Critical, needs: []Need{NeedLogs, NeedImages},
			find: findImageMissing, gives: []string{"component", "line"},
			rate: rateImage, passing: true,
			title: text{"Required image missing", "缺少所需镜像"},
			finding: text{
				"{subject}: a control-plane pod needs an image that this machine does not have: {line}.",
				"{subject}：控制面 Pod 所需的镜像在本机不存在：{line}。",
			},
			repair: text{
				"Export the image on another node and import it here (`ctr -n k8s.io images export`, `import`). Check with `tar -tf` first that the file is complete, and do not forget the pause image.",
				"从其他节点导出镜像，再导入本机（`ctr -n k8s.io images export`、`import`）。导入前先用 `tar -tf` 确认文件完整，别忘了 pause 镜像。",
			},
			wrong: text{
				"Setting imagePullPolicy: Always where no registry can be reached.",
				"在访问不到镜像仓库的机器上设置 imagePullPolicy: Always。",
			},
			messages:   []string{"ErrImagePull", "ImagePullBackOff"},
			references: []string{"kubernetes/kubernetes#81756", "kubernetes/kubernetes#111796"},
		},
		{
			code: SandboxReserved, severity: Warning, needs: []Need{NeedLogs},
			find: findRepeated(cluster.SaidSandboxReserved), gives: []string{"component", "line"},
			rate: rateSign, passing: true,
			title: text{"Pods do not start: sandbox name is reserved", "Pod 无法启动：sandbox 名称被占用"},
			finding: text{
				"{subject}: the container runtime makes no new sandboxes: {line}.",
				"{subject}：容器运行时无法创建新的 sandbox：{line}。",
			},
			repair: text{
				"Restart the container runtime. If the sandbox that it names is still there, remove it (`crictl rmp -f ID`).",
				"重启容器运行时。若报错中的 sandbox 仍在，删除它（`crictl rmp -f ID`）。",
			},
			wrong: text{
				"Rebooting all control-plane nodes at once.",
				"同时重启所有控制面节点。",
			},
			messages:   []string{"failed to reserve sandbox name"},
			references: []string{"containerd/cri#1014"},
		},
	}
}

// findImageMissing finds the machines whose kubelet cannot have the image of a
// pod of the control plane that does not run, by its own words or by those of the
// runtime. One that runs has its image.
func findImageMissing(v view) []sighting {
	var out []said
	for _, s := range v.said(cluster.SaidImage) {
		if k, ok := v.kube(s.host); !ok || !k.facts.Running.OK || idlePod(k, s.sign.Names) {
			out = append(out, s)
		}
	}
	all := gatherSigns(out)
	for _, k := range v.kubes() {
		lines, first := absentImages(k)
		if len(lines) > 0 && (!k.facts.Kubelet.OK || !down(k.facts.Kubelet.Value)) {
			all = append(all, sighting{k.host, []any{"kubelet", first}, lines})
		}
	}
	return merged(all)
}

// absentImages are the images that the runtime says it does not have, of pods that
// do not run: their own, and that of every pod's sandbox.
func absentImages(k kubeView) (lines []string, first string) {
	idle := map[string]bool{}
	if k.facts.Running.OK {
		idle = idlePods(k)
	}
	waits := slices.ContainsFunc(slices.Collect(maps.Keys(idle)), func(pod string) bool { return idle[pod] })
	for _, i := range k.facts.Images.Value {
		for _, pod := range i.For {
			if i.Present || !idle[pod] && (pod != cluster.SandboxImage || !waits) {
				continue
			}
			lines = append(lines, fmt.Sprintf("the runtime at %s does not have %s, for %s", k.facts.Runtime.Value.Endpoint, i.Name, pod))
			if first == "" {
				first = i.Name
			}
		}
	}
	return lines, first
}

// imageless tells that the runtime may lack what a member's pod needs: its own
// image, or that of the sandbox. Another pod's is none of it.
func (v view) imageless(m memberView) bool {
	k, ok := v.kube(m.cfg.Host)
	if !ok || !k.facts.Images.OK {
		return true
	}
	etcd := false
	for _, i := range k.facts.Images.Value {
		own := slices.Contains(i.For, "etcd")
		etcd = etcd || own
		if !i.Present && (own || slices.Contains(i.For, cluster.SandboxImage)) {
			return true
		}
	}
	return !etcd
}

// rateImage is certain where the kubelet says that it cannot pull what the runtime
// says it does not have. Without the first, it may be pulling; without the second,
// the line may be past.
func rateImage(v view, s sighting) (Confidence, []string) {
	k, ok := v.kube(s.subject)
	lines, _ := absentImages(k)
	switch {
	case !ok || !k.facts.Images.OK:
		return rateSign(v, s)
	case len(lines) == len(s.evidence):
		return Likely, []string{"no log says that it cannot be pulled: the kubelet may be doing so now"}
	case len(lines) > 0:
		return Certain, nil
	}
	confidence, against := rateSign(v, s)
	if slices.ContainsFunc(k.facts.Images.Value, func(i cluster.Image) bool { return slices.Contains(i.For, cluster.SandboxImage) }) {
		return Possible, append(against, "the runtime has the images of all static pods and of their sandboxes now")
	}
	return confidence, against
}

// idlePod tells whether a pod of the control plane has a manifest and no
// process: the one that a line names or, if it names none, any.
func idlePod(k kubeView, named []string) bool {
	idle := idlePods(k)
	for name, is := range idle {
		if is && (len(named) == 0 || slices.Contains(named, name)) {
			return true
		}
	}
	return len(idle) == 0
}

// idlePods are the control plane's pods that have a manifest, and whether each has
// no process.
func idlePods(k kubeView) map[string]bool {
	idle := map[string]bool{}
	for _, f := range k.facts.Manifests.Value {
		if name := f.Pod.Value.Name; f.Pod.OK && controlPlane(name) {
			_, runs := k.facts.Running.Value[name]
			idle[name] = !runs
		}
	}
	return idle
}
