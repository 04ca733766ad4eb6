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
			title:    "Static pod manifest cannot be read",
			finding:  "{subject}: the manifest {file} is not a valid pod: {why}. The kubelet ignores it.",
			repair:   "Write the corrected manifest to another directory, then move it into place.",
			wrong:    "Editing it in place: the kubelet reads half-written files, and loads the backup copies that editors leave.",
			messages: []string{"Could not process manifest file", "couldn't parse as pod"},
		},
		{
			code: ManifestDuplicate, severity: Critical, needs: []Need{NeedManifests},
			find: findManifestDuplicate, params: []string{"pod", "file", "other"},
			title:      "Two manifests for one static pod",
			finding:    "{subject}: pod {pod} is defined in both {file} and {other}. The kubelet loads every file whose name does not begin with a dot, and the old one may win.",
			repair:     "Move the copy out of that directory.",
			wrong:      "Keeping backups in the manifests directory, whatever their file extension.",
			references: []string{"kubernetes/kubernetes#55596", "kubernetes/kubernetes#136962"},
		},
		{
			code: LeftDisabled, severity: Critical, needs: []Need{NeedManifests},
			find: findLeftDisabled, params: []string{"what", "where", "case"},
			title:   "Salvor keeps pods or units disabled",
			finding: "Salvor keeps {what} on {subject} disabled until the case is finished; the files are in {where} (case: {case}).",
			repair:  "`salvor case resume` finishes the case, `salvor case rollback` undoes it. `salvor case list` lists all cases, including those that are recorded only on the hosts.",
			wrong:   "Moving the manifests back or deleting the unit's drop-in by hand: etcd or an API server would start on data that is being rebuilt.",
		},
	}
}

func findManifestBroken(v view.Cluster) []occurrence {
	var out []occurrence
	for _, k := range kubeHosts(v) {
		for _, f := range k.facts.Manifests.Value {
			if !f.Pod.OK {
				out = append(out, occurrenceOf(k.host, []any{f.Path, f.Pod.Explain()}, i18n.Textf("%s (%d {byte|bytes}): %s", f.Path, f.Size, f.Pod.Explain())))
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
