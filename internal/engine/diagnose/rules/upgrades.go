package rules

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/upgrade"
)

// Finding codes for upgrades of Kubernetes.
const (
	UpgradeRunning  Code = "kubernetes-upgrade-running"
	UpgradeHalfDone Code = "kubernetes-upgrade-half-done"
	VersionSkew     Code = "kubernetes-version-skew"
)

// upgradeRules detects upgrades that have not ended, and the versions that they leave behind.
func upgradeRules() []rule {
	return []rule{
		{
			code: UpgradeRunning, severity: Warning, needs: []Need{NeedKubernetes},
			find: findUpgradeRunning, params: []string{"pid"},
			title:   "kubeadm upgrade is running",
			finding: "`kubeadm upgrade` is running on {subject} (process {pid}). It restarts the components there, so Salvor repairs nothing until it has ended.",
			repair:  "Wait for it. kubeadm gives each component five minutes, and then puts the old manifests back. If it hangs for longer, stop it with kill.",
			wrong:   "Editing manifests while kubeadm replaces them.",
		},
		{
			code: UpgradeHalfDone, severity: Warning, needs: []Need{NeedManifests}, causes: []Code{UpgradeRunning},
			find: findUpgradeHalfDone, params: []string{"program", "versions"},
			title:      "An upgrade is half done",
			finding:    "An upgrade is half done: the control plane has several versions of {program} ({versions}).",
			repair:     "Finish the upgrade, or go back to the versions from before it.",
			wrong:      "Putting the old images back by hand after a minor upgrade. The old API servers may not understand what the new ones have written.",
			references: []string{"kubernetes/kubeadm#420"},
		},
		{
			code: VersionSkew, severity: Warning, needs: []Need{NeedManifests},
			find: findVersionSkew, params: []string{"skew"},
			title:   "Versions that Kubernetes does not support together",
			finding: "Kubernetes does not support this version skew: {skew}.",
			repair:  "Upgrade the programs that are behind, one minor version at a time, or install the API servers' version of those that are ahead.",
			wrong:   "Starting another upgrade first.",
		},
	}
}

func findUpgradeRunning(v view.Cluster) []occurrence {
	p, runs := upgrade.Running(v.Facts)
	if !runs {
		return nil
	}
	return []occurrence{occurrenceOf(p.Host, []any{p.PID}, i18n.Textf("%s: process %d is `kubeadm upgrade`", p.Host, p.PID))}
}

func findUpgradeHalfDone(v view.Cluster) []occurrence {
	all := upgrade.Observed(v.Facts)
	if !upgrade.HalfDone(v.Facts) {
		return nil
	}
	program, versions := "Kubernetes", all.ControlPlane()
	if len(versions) < 2 {
		program, versions = upgrade.Etcd, all.Of(upgrade.Etcd)
	}
	var evidence []i18n.Text
	for _, n := range all {
		if v.Facts.Config.IsControlPlane(n.Name) {
			evidence = append(evidence, n.Text())
		}
	}
	return []occurrence{occurrenceOf("cluster", []any{program, strings.Join(versions, ", ")}, evidence...)}
}

func findVersionSkew(v view.Cluster) []occurrence {
	skew := upgrade.Observed(v.Facts).Skew()
	if len(skew) == 0 {
		return nil
	}
	return []occurrence{occurrenceOf("cluster", []any{i18n.Join(skew, "; ")}, skew...)}
}
