package plan

import (
	"cmp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/upgrade"
)

// TaskDowngrade returns the control plane to an earlier patch release, and leaves the data as it is.
const TaskDowngrade Task = "downgrade"

// Downgrade is the version that a plan returns the control plane to.
type Downgrade struct {
	// Backup is the ID of the backup whose files are used.
	Backup string `json:"backup"`
	// Point is the recovery point, if the operator has chosen one.
	Point string `json:"point,omitempty"`
	// Version is that of Kubernetes. Etcd is absent unless etcd is a static pod.
	Version string `json:"version"`
	Etcd    string `json:"etcd,omitempty"`
	// Undelete is the command that brings over the objects that were created after the restored data.
	Undelete string `json:"undelete,omitempty"`
}

// Command returns the command that plans the downgrade.
func (g Downgrade) Command() string {
	source := cluster.VaultSource(g.Backup)
	if g.Point != "" {
		source = source.At(g.Point)
	}
	return diagnose.DowngradeCommand(source).String()
}

// Installed returns the newest versions that a control plane has, or that its data shows. Manifests
// may have been put back by hand.
func Installed(f cluster.Facts) Downgrade {
	all := upgrade.Observed(f)
	versions, etcds := append(all.ControlPlane(), ""), append(all.Of(upgrade.Etcd), "")
	for _, h := range f.Hosts {
		versions = append(versions, cluster.Minor(h.Node.Objects.Value.KubeadmVersion))
		for _, seen := range h.Members {
			versions = append(versions, seen.Hazards.Value.APIServerVersions...)
			if m, _ := f.Config.Member(seen.Name); m.Run.StaticPod != "" {
				etcds = append(etcds, seen.Disk.Value.DB.Value.EtcdMinorVersion())
			}
		}
	}
	return Downgrade{Version: slices.MaxFunc(versions, cluster.CompareVersions), Etcd: slices.MaxFunc(etcds, cluster.CompareVersions)}
}

// Compare orders by the version of Kubernetes, and then by that of etcd.
func (g Downgrade) Compare(other Downgrade) int {
	return cmp.Or(cluster.CompareVersions(g.Version, other.Version), cluster.CompareVersions(g.Etcd, other.Etcd))
}

// NeedsData reports whether a later minor version may have written the data.
func (g Downgrade) NeedsData(f cluster.Facts) bool {
	now := Installed(f)
	isLater := func(a, b string) bool { return cluster.CompareVersions(cluster.Minor(a), cluster.Minor(b)) > 0 }
	return isLater(now.Version, g.Version) || isLater(now.Etcd, g.Etcd)
}

// KubeletAdvice names the kubelets that are newer than the version, and the commands that replace them. It is
// zero if there are none.
func (g Downgrade) KubeletAdvice(f cluster.Facts) i18n.Text {
	all := upgrade.Observed(f)
	names := all.KubeletsNewerThan(g.Version)
	if len(names) == 0 {
		return i18n.Text{}
	}
	return i18n.New("warning.newer-kubelets",
		"The kubelet on %[1]s (%[5]s) is newer than %[2]s, which Kubernetes does not support. Salvor installs no packages. On one node at a time, select the package repository of v%[2]s, and run `%[3]s` or `%[4]s`, then `systemctl restart kubelet`. That can restart its containers, so drain the node first if other nodes can start its pods.",
		strings.Join(names, ", "), cluster.Minor(g.Version),
		"apt-get update && apt-get install --allow-downgrades --allow-change-held-packages 'kubelet="+g.Version+"-*' && apt-mark hold kubelet",
		"dnf downgrade --setopt=disable_excludes=kubernetes kubelet-"+g.Version, upgrade.Newest(all.Of(upgrade.Kubelet)))
}
