package diagnose

import (
	"fmt"
	"path"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// The codes of manifests that the kubelet cannot use.
const (
	ManifestBroken    Code = "static-pod-manifest-broken"
	ManifestDuplicate Code = "static-pod-manifest-duplicate"
	LeftDisabled      Code = "held-back-by-salvor"
)

// manifestRules are manifests that the kubelet cannot use, or may not.
func manifestRules() []rule {
	return []rule{
		{
			code: ManifestBroken, severity: Critical, needs: []Need{NeedManifests},
			find: findManifestBroken, gives: []string{"file", "why"},
			title: text{"Static pod manifest cannot be read", "静态 Pod 清单无法解析"},
			finding: text{
				"{subject}: the manifest {file} is not a valid pod: {why}. The kubelet ignores it.",
				"{subject}：清单 {file} 不是有效的 Pod：{why}。kubelet 会忽略它。",
			},
			repair: text{
				"Write the corrected manifest in another folder, then move it into place.",
				"在别的目录写好正确的清单，再移动到位。",
			},
			wrong: text{
				"Editing it in place: the kubelet reads half-written files, and loads the backup copies that editors leave.",
				"原地编辑：kubelet 会读到写了一半的文件，编辑器留下的备份文件也会被加载。",
			},
			messages: []string{"Could not process manifest file", "couldn't parse as pod"},
		},
		{
			code: ManifestDuplicate, severity: Critical, needs: []Need{NeedManifests},
			find: findManifestDuplicate, gives: []string{"pod", "file", "other"},
			title: text{"Two manifests for one static pod", "同一静态 Pod 有两个清单"},
			finding: text{
				"{subject}: pod {pod} is defined in both {file} and {other}. The kubelet loads every file whose name does not begin with a dot, and the old one may win.",
				"{subject}：Pod {pod} 同时定义在 {file} 和 {other} 中。kubelet 会加载所有不以点开头的文件，生效的可能是旧的那个。",
			},
			repair: text{
				"Move the copy out of that folder.",
				"把多余的那个移出该目录。",
			},
			wrong: text{
				"Keeping backups in the manifests folder, whatever their file names end in.",
				"在清单目录里放备份文件，用什么后缀都一样。",
			},
			references: []string{"kubernetes/kubernetes#55596", "kubernetes/kubernetes#136962"},
		},
		{
			code: LeftDisabled, severity: Critical, needs: []Need{NeedManifests},
			find: findLeftDisabled, gives: []string{"what", "where", "case"},
			title: text{"Salvor keeps pods or units disabled", "Salvor 停用了一些 Pod 或 unit"},
			finding: text{
				"Salvor keeps {what} on {subject} disabled until the case is finished; the files are in {where} (case: {case}).",
				"在该 case 结束之前，Salvor 停用了 {subject} 上的 {what}；文件在 {where}（case：{case}）。",
			},
			repair: text{
				"`salvor resume` finishes the case, `salvor rollback` undoes it. `salvor cases` lists all cases, also those known only to the machines.",
				"`salvor resume` 继续该 case，`salvor rollback` 撤销它。`salvor cases` 列出全部 case，包括只保存在各主机上的。",
			},
			wrong: text{
				"Moving the manifests back or deleting the unit's drop-in by hand: etcd or an API server would start on data that is being rebuilt.",
				"手工把清单移回，或删除 unit 的 drop-in：etcd 或 API server 会在正在重建的数据上启动。",
			},
		},
	}
}

func findManifestBroken(v view) []sighting {
	var out []sighting
	for _, k := range v.kubes() {
		for _, f := range k.facts.Manifests.Value {
			if !f.Pod.OK {
				out = append(out, sighting{k.host, []any{f.Path, f.Pod.Why}, []string{fmt.Sprintf("%s (%d bytes): %s", f.Path, f.Size, f.Pod.Why)}})
				break
			}
		}
	}
	return out
}

// findManifestDuplicate finds two files that name the same pod: the kubelet
// loads both, whatever their names end in.
func findManifestDuplicate(v view) []sighting {
	var out []sighting
	for _, k := range v.kubes() {
		first := map[string]cluster.Manifest{}
		for _, f := range k.facts.Manifests.Value {
			if !f.Pod.OK {
				continue
			}
			id := f.Pod.Value.Namespace + "/" + f.Pod.Value.Name
			if o, twice := first[id]; twice {
				out = append(out, sighting{k.host, []any{f.Pod.Value.Name, o.Path, f.Path},
					[]string{fmt.Sprintf("%s and %s both name pod %s", o.Path, f.Path, id)}})
				break
			}
			first[id] = f
		}
	}
	return out
}

// findLeftDisabled finds the machines on which Salvor itself keeps pods or units from
// running: a case was begun there and is not ended.
func findLeftDisabled(v view) []sighting {
	out := findDisabledUnits(v)
	for _, k := range v.kubes() {
		if !k.facts.DisabledManifests.OK || len(k.facts.DisabledManifests.Value) == 0 {
			continue
		}
		var pods, evidence []string
		for _, f := range k.facts.DisabledManifests.Value {
			pods = append(pods, f.Pod.Value.Name)
			evidence = append(evidence, fmt.Sprintf("%s: pod %s", f.Path, f.Pod.Value.Name))
		}
		by, line := heldBy(k.facts.ManifestsDisabledBy)
		evidence = append(evidence, line)
		out = append(out, sighting{k.host, []any{strings.Join(pods, ", "), path.Dir(k.facts.DisabledManifests.Value[0].Path), by}, evidence})
	}
	return out
}

// findDisabledUnits finds the units that a drop-in of Salvor keeps from being started.
func findDisabledUnits(v view) []sighting {
	var out []sighting
	for _, h := range v.facts.Hosts {
		fences := h.Node.DisabledUnits.Value
		if !h.Reached.OK || len(fences) == 0 {
			continue
		}
		var units []string
		for _, f := range fences {
			units = append(units, strings.TrimSuffix(path.Base(path.Dir(f)), ".d"))
		}
		by, evidence := heldBy(h.Node.UnitsDisabledBy)
		out = append(out, sighting{h.Name, []any{strings.Join(units, ", "), fences[0], by}, append(append([]string{}, fences...), evidence)})
	}
	return out
}

// heldBy says which case holds something back, and how that is known.
func heldBy(name string) (by, evidence string) {
	if name == "" {
		return "?", "no journal of a case on this machine says who did so"
	}
	return name, "the journal of case " + name + " on this machine says that it did so and did not let go"
}
