package diagnose

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// The codes of static pods that lack something.
const (
	ManifestMissing Code = "static-pod-manifest-missing"
	RunsOtherFlags  Code = "static-pod-runs-other-flags"
	ManifestFiles   Code = "static-pod-file-missing"
)

// staticPodRules are static pods that lack their manifest, a file or a flag.
func staticPodRules() []rule {
	return []rule{
		{
			code: ManifestMissing, severity: Critical, needs: []Need{NeedManifests},
			causes: []Code{ManifestBroken, NodeReset},
			find:   findManifestMissing, gives: []string{"pod"},
			title: text{"Static pod manifest missing", "缺少静态 Pod 清单"},
			finding: text{
				"{subject} has no manifest for {pod}: the kubelet has nothing to start.",
				"{subject} 上没有 {pod} 的清单：kubelet 无从启动它。",
			},
			repair: text{
				"Put it back from where it was moved to, or make it from another control-plane node's: the finding's evidence has the command where enough is known. Read the result before you move it into place.",
				"如果是被移走的，放回即可；否则根据其他控制面节点的清单生成：信息足够时，诊断证据中会给出命令。移动到位之前先检查内容。",
			},
			wrong: text{
				"`kubeadm init`.",
				"执行 `kubeadm init`。",
			},
		},
		{
			code: RunsOtherFlags, severity: Warning, needs: []Need{NeedManifests, NeedKubernetes},
			causes: []Code{ManifestDuplicate, LeftDisabled, RuntimeDown, KubeletDown, KubeletCertExpired},
			find:   findOtherFlags, gives: []string{"pod", "lacks", "has"},
			passing: true,
			title:   text{"Static pod runs with other flags than its manifest has", "静态 Pod 的运行参数与清单不一致"},
			finding: text{
				"{subject}: {pod} runs without {lacks} and with {has}: this manifest is not the one in effect, or not yet.",
				"{subject}：{pod} 运行时缺少 {lacks}，却带有 {has}：该清单尚未生效，或生效的是另一个文件。",
			},
			repair: text{
				"After a change wait a minute. Then check that the kubelet runs and reads this folder. Moving the manifest away for 20 s and back restarts the pod.",
				"修改后先等一分钟；再检查 kubelet 是否在运行、是否读取这个目录。把清单移走 20 秒再放回，Pod 会重启。",
			},
			wrong: text{
				"Editing a file again and again that nothing reads.",
				"反复修改一个没有组件读取的文件。",
			},
			references: []string{"kubernetes/kubernetes#55596"},
		},
		{
			code: ManifestFiles, severity: Critical, needs: []Need{NeedManifests},
			find: findManifestFiles, gives: []string{"file", "missing"},
			title: text{"File of a static pod is missing", "静态 Pod 引用的文件不存在"},
			finding: text{
				"{subject}: {file} refers to {missing}, which does not exist: the process exits at once.",
				"{subject}：{file} 引用的 {missing} 不存在：进程一启动就退出。",
			},
			repair: text{
				"On kubeadm, `salvor nodes repair HOST` derives it from another control plane node. Otherwise, copy it from a backup.",
				"在 kubeadm 集群上，`salvor nodes repair HOST` 可根据其他控制面节点生成该文件；否则请从备份拷贝。",
			},
			wrong: text{
				"Removing the flag: without the encryption configuration, for example, Secrets become unreadable.",
				"去掉对应的参数：例如，没有加密配置，Secret 就读不出来。",
			},
			messages: []string{"open …: no such file or directory"},
		},
	}
}

// findManifestMissing finds a control plane machine without one of the
// manifests that the others have: etcd's only where a member is expected.
func findManifestMissing(v view) []sighting {
	all := map[string]int{}
	masters := 0
	has := map[string]map[string]bool{}
	for _, k := range v.kubes() {
		if !k.facts.Manifests.OK || !master(k) {
			continue
		}
		masters++
		has[k.host] = map[string]bool{}
		for _, f := range k.facts.Manifests.Value {
			if f.Pod.OK && controlPlane(f.Pod.Value.Name) && !has[k.host][f.Pod.Value.Name] {
				has[k.host][f.Pod.Value.Name] = true
				all[f.Pod.Value.Name]++
			}
		}
		for _, f := range k.facts.DisabledManifests.Value { // held back, not missing
			has[k.host][f.Pod.Value.Name] = true
		}
	}
	var out []sighting
	for _, k := range v.kubes() {
		if has[k.host] == nil {
			continue
		}
		for _, name := range []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
			wanted := all[name] > 0 || masters == 1 && name != "etcd"
			if name == "etcd" {
				wanted = wanted && v.hasMember(k.host)
			}
			wanted = wanted || v.configuredPod(k.host, name)
			if wanted && !has[k.host][name] {
				evidence := []string{fmt.Sprintf("no manifest names pod %s here; %d of %d masters have one", name, all[name], masters)}
				if line := v.adapted(k.host, name); line != "" {
					evidence = append(evidence, line)
				}
				out = append(out, sighting{k.host, []any{name}, evidence})
				break
			}
		}
	}
	return out
}

// configuredPod tells whether the configuration says that a static pod runs on
// a machine: then it is missed even when it is gone from all of them.
func (v view) configuredPod(host, pod string) bool {
	for _, m := range v.members {
		if pod == "etcd" && m.cfg.Host == host && m.cfg.Run.StaticPod != "" {
			return true
		}
	}
	n, ok := v.facts.Config.Node(host)
	if !ok {
		return false
	}
	return map[string]string{"kube-apiserver": n.APIServer.StaticPod, "kube-controller-manager": n.ControllerManager.StaticPod,
		"kube-scheduler": n.Scheduler.StaticPod}[pod] != ""
}

func (v view) hasMember(host string) bool {
	for _, m := range v.members {
		if m.cfg.Host == host {
			return true
		}
	}
	return false
}

// master tells a machine that has, or ought to have, an API server: it keeps
// the API server's certificate.
func master(k kubeView) bool {
	for _, c := range k.facts.Certs {
		if c.Role == "apiserver" {
			return true
		}
	}
	return false
}

func controlPlane(name string) bool { return cluster.IsComponent(name) }

// findOtherFlags finds static pods that run with other flags than their manifest
// has: what was written there has not come into force.
func findOtherFlags(v view) []sighting {
	var out []sighting
	for _, k := range v.kubes() {
		for _, f := range k.facts.Manifests.Value {
			p, ok := f.Pod.Value, f.Pod.OK && controlPlane(f.Pod.Value.Name) && f.Pod.Value.Name != "etcd" // which may be several
			runs, seen := k.facts.Running.Value[p.Name]
			if !ok || !k.facts.Running.OK || !seen || !literal(p.Command) || !literal(runs.Command) {
				continue
			}
			added, gone := others(p.Command, runs.Command), others(runs.Command, p.Command)
			if len(added)+len(gone) == 0 {
				continue
			}
			s := sighting{k.host + ":" + f.Path, []any{p.Name, orNothing(added), orNothing(gone)}, nil}
			for _, a := range added {
				s.evidence = append(s.evidence, fmt.Sprintf("%s says %s; %s (PID %d) runs without it", f.Path, a, p.Name, runs.PID))
			}
			for _, a := range gone {
				s.evidence = append(s.evidence, fmt.Sprintf("%s (PID %d) runs with %s; %s does not say so", p.Name, runs.PID, a, f.Path))
			}
			out = append(out, s)
		}
	}
	return out
}

// literal tells a command of which every word stands for itself: no shell, no
// variable of the pod's environment.
func literal(command []string) bool {
	return len(command) > 1 && cluster.IsComponent(path.Base(command[0])) &&
		!slices.ContainsFunc(command, func(a string) bool { return strings.Contains(a, "$(") })
}

// others are the words of one command that the other does not have.
func others(of, than []string) []string {
	var out []string
	for _, a := range of[1:] {
		if !slices.Contains(than, a) {
			out = append(out, a)
		}
	}
	return out
}

func orNothing(list []string) string {
	if len(list) == 0 {
		return "nothing"
	}
	return some(list)
}

func findManifestFiles(v view) []sighting {
	var out []sighting
	for _, k := range v.kubes() {
		for _, f := range k.facts.Manifests.Value {
			if f.Pod.OK && len(f.Pod.Value.Missing) > 0 {
				out = append(out, sighting{k.host, []any{f.Path, strings.Join(f.Pod.Value.Missing, ", ")},
					[]string{fmt.Sprintf("%s names %s, which does not exist", f.Path, strings.Join(f.Pod.Value.Missing, ", "))}})
				break
			}
		}
	}
	return out
}
