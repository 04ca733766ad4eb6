package rules

import (
	"path"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for manifests that the kubelet cannot use.
const (
	ManifestBroken    Code = "static-pod-manifest-broken"
	ManifestDuplicate Code = "static-pod-manifest-duplicate"
	LeftDisabled      Code = "held-back-by-salvor"
)

// manifestRules detects manifests that are invalid, duplicated or disabled by Salvor.
func manifestRules() []rule {
	return []rule{
		{
			code: ManifestBroken, severity: Critical, needs: []Need{NeedManifests},
			find: findManifestBroken, params: []string{"file", "why"},
			title: text{"Static pod manifest cannot be read", "静态 Pod 清单无法解析"},
			finding: text{
				"{subject}: the manifest {file} is not a valid pod: {why}. The kubelet ignores it.",
				"{subject}：清单 {file} 不是有效的 Pod：{why}。kubelet 会忽略它。",
			},
			repair: text{
				"Write the corrected manifest to another directory, then move it into place.",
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
			find: findManifestDuplicate, params: []string{"pod", "file", "other"},
			title: text{"Two manifests for one static pod", "同一静态 Pod 有两个清单"},
			finding: text{
				"{subject}: pod {pod} is defined in both {file} and {other}. The kubelet loads every file whose name does not begin with a dot, and the old one may win.",
				"{subject}：Pod {pod} 同时定义在 {file} 和 {other} 中。kubelet 会加载所有不以点开头的文件，生效的可能是旧的那个。",
			},
			repair: text{
				"Move the copy out of that directory.",
				"把多余的那个移出该目录。",
			},
			wrong: text{
				"Keeping backups in the manifests directory, whatever their file extension.",
				"在清单目录里放备份文件，用什么后缀都一样。",
			},
			references: []string{"kubernetes/kubernetes#55596", "kubernetes/kubernetes#136962"},
		},
		{
			code: LeftDisabled, severity: Critical, needs: []Need{NeedManifests},
			find: findLeftDisabled, params: []string{"what", "where", "case"},
			title: text{"Salvor keeps pods or units disabled", "Salvor 停用了一些 Pod 或 unit"},
			finding: text{
				"Salvor keeps {what} on {subject} disabled until the case is finished; the files are in {where} (case: {case}).",
				"在该 case 结束之前，Salvor 停用了 {subject} 上的 {what}；文件在 {where}（case：{case}）。",
			},
			repair: text{
				"`salvor resume` finishes the case, `salvor rollback` undoes it. `salvor cases` lists all cases, including those that are recorded only on the hosts.",
				"`salvor resume` 继续该 case，`salvor rollback` 撤销它。`salvor cases` 列出全部 case，包括只保存在各主机上的。",
			},
			wrong: text{
				"Moving the manifests back or deleting the unit's drop-in by hand: etcd or an API server would start on data that is being rebuilt.",
				"手工把清单移回，或删除 unit 的 drop-in：etcd 或 API server 会在正在重建的数据上启动。",
			},
		},
	}
}

func findManifestBroken(v view.Cluster) []occurrence {
	var out []occurrence
	for _, k := range kubeHosts(v) {
		for _, f := range k.facts.Manifests.Value {
			if !f.Pod.OK {
				out = append(out, occurrenceOf(k.host, []any{f.Path, f.Pod.Explain()}, i18n.Textf("%s (%d bytes): %s", f.Path, f.Size, f.Pod.Explain())))
				break
			}
		}
	}
	return out
}

// findManifestDuplicate finds two files that define the same pod. The kubelet loads both, whatever
// their file extensions.
func findManifestDuplicate(v view.Cluster) []occurrence {
	var out []occurrence
	for _, k := range kubeHosts(v) {
		first := map[string]cluster.Manifest{}
		for _, f := range k.facts.Manifests.Value {
			if !f.Pod.OK {
				continue
			}
			id := f.Pod.Value.Namespace + "/" + f.Pod.Value.Name
			if o, twice := first[id]; twice {
				out = append(out, occurrenceOf(k.host, []any{f.Pod.Value.Name, o.Path, f.Path},
					i18n.Textf("%s and %s both define pod %s", o.Path, f.Path, id)))
				break
			}
			first[id] = f
		}
	}
	return out
}

// findLeftDisabled finds hosts on which Salvor has disabled pods or units for an unfinished case.
func findLeftDisabled(v view.Cluster) []occurrence {
	out := findDisabledUnits(v)
	for _, k := range kubeHosts(v) {
		if !k.facts.DisabledManifests.OK || len(k.facts.DisabledManifests.Value) == 0 {
			continue
		}
		var pods []string
		var evidence []i18n.Text
		for _, f := range k.facts.DisabledManifests.Value {
			pods = append(pods, f.Pod.Value.Name)
			evidence = append(evidence, i18n.Textf("%s: pod %s", f.Path, f.Pod.Value.Name))
		}
		by, line := disabledBy(k.facts.ManifestsDisabledBy)
		evidence = append(evidence, line)
		out = append(out, occurrenceOf(k.host, []any{strings.Join(pods, ", "), path.Dir(k.facts.DisabledManifests.Value[0].Path), by}, evidence...))
	}
	return out
}

// findDisabledUnits finds the systemd units that Salvor has disabled with a drop-in.
func findDisabledUnits(v view.Cluster) []occurrence {
	var out []occurrence
	for _, h := range v.Facts.Hosts {
		dropIns := h.Node.DisabledUnits.Value
		if !h.Reached.OK || len(dropIns) == 0 {
			continue
		}
		var units []string
		for _, f := range dropIns {
			units = append(units, strings.TrimSuffix(path.Base(path.Dir(f)), ".d"))
		}
		by, evidence := disabledBy(h.Node.UnitsDisabledBy)
		out = append(out, occurrenceOf(h.Name, []any{strings.Join(units, ", "), dropIns[0], by}, append(verbatim(dropIns), evidence)...))
	}
	return out
}

// disabledBy returns the case that disabled something, or "?", and the evidence for it.
func disabledBy(name string) (by string, evidence i18n.Text) {
	if name == "" {
		return "?", i18n.Textf("no case journal on this host records the change")
	}
	return name, i18n.Textf("the journal of case %s on this host records the change, and it has not been undone", name)
}
