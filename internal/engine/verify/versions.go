package verify

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose/upgrade"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// versions checks that the control plane has the version of a downgrade, in its manifests and as it runs.
// Newer kubelets are listed, but do not fail the verdict: only the operator can install packages.
func (v verifier) versions(context.Context, []casefile.Check) []casefile.Check {
	const name = string(plan.CheckVersions)
	g := v.Plan.Downgrade
	if g == nil {
		return nil
	}
	check := passed(name, v.ofManifests(), "verify.versions", "The control plane runs Kubernetes %s.", g.Version)
	if why := v.otherVersion(*g); !why.IsZero() {
		check = casefile.Check{Name: name, Result: casefile.Failed, Text: why}
	}
	if advice := g.KubeletAdvice(v.Facts); !advice.IsZero() {
		return []casefile.Check{check, {Name: casefile.NewerKubelets, Result: casefile.NotApplicable, Text: advice}}
	}
	return []casefile.Check{check}
}

// ofManifests returns the evidence of the manifests of the control plane nodes that a downgrade covers.
func (v verifier) ofManifests() (e verdict.Evidence) {
	for _, h := range v.downgradedHosts() {
		e = append(e, verdict.Lookup(h.Name, &h, "node.kubernetes.manifests")...)
	}
	return e
}

func (v verifier) downgradedHosts() (hosts []cluster.HostFacts) {
	for _, n := range v.Plan.Config.APIServers() {
		h, _ := v.Facts.Host(n.Host)
		if h.Name = n.Host; !v.Facts.IsGone(n.Host) && len(h.ResetFiles()) == 0 {
			hosts = append(hosts, h)
		}
	}
	return hosts
}

// otherVersion describes the first program that was not seen to have the planned version.
func (v verifier) otherVersion(g plan.Downgrade) i18n.Text {
	differs := func(subject, program, version, want string) i18n.Text {
		return i18n.Textf("%s: %s has version %s instead of %s.", subject, program, cmp.Or(version, "?"), want)
	}
	all := upgrade.Observed(v.Facts)
	for _, h := range v.downgradedHosts() {
		own := slices.DeleteFunc(slices.Clone(all), func(x upgrade.Node) bool { return x.Name != h.Name })
		if versions := strings.Join(own.ControlPlane(), ", "); versions != g.Version {
			return differs(h.Name, "Kubernetes", versions, g.Version)
		}
		for _, api := range h.Node.APIServers {
			if running := cluster.Release(api.Version); api.Direct && running != "" && running != g.Version {
				return differs(h.Name, string(cluster.RoleAPIServer), running, g.Version)
			}
		}
	}
	for _, m := range v.live {
		if m.Run.StaticPod != "" && cluster.Minor(m.Version) != cluster.Minor(g.Etcd) {
			return differs(m.Name, upgrade.Etcd, m.Version, g.Etcd)
		}
	}
	return i18n.Text{}
}
