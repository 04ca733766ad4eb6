package plan

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/upgrade"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
)

// CheckDowngrade refuses a downgrade of a cluster whatever the backup.
func CheckDowngrade(f cluster.Facts, d diagnose.Diagnosis) error {
	if !f.Config.HasStaticControlPlane() {
		return i18n.WithHint(i18n.Errorf("%w: --downgrade puts back kubeadm's static pod manifests, but %s", ErrRefused, whatDiffers(f)),
			"install the earlier version with the tool that upgraded the cluster, then run `salvor restore` without --downgrade")
	}
	if d.AwaitsUpgrade() {
		return WithSummary(ErrRefused, d)
	}
	if len(f.Config.Moves) > 0 {
		return i18n.Errorf("%w: the backup's manifests have the old addresses, so --downgrade cannot be combined with --readdress", ErrRefused)
	}
	for _, host := range f.Config.ClusterHosts() {
		if h, _ := f.Host(host); !h.Reached.OK && !f.IsGone(host) && len(f.Config.Manifests(host)) > 0 {
			return i18n.Errorf("%w: %s is unreachable and would keep its version; restore access to it, or power it off and pass it to --gone", ErrInsufficientFacts, host)
		}
	}
	return nil
}

// whatDiffers says how a control plane runs that does not consist of static pods.
func whatDiffers(f cluster.Facts) i18n.Text {
	versions := cmp.Or(strings.Join(upgrade.Observed(f).ControlPlane(), ", "), "?")
	switch {
	case len(f.Config.APIServers()) == 0:
		return i18n.Textf("the configuration has no API server")
	case f.Config.Embedded():
		return i18n.Textf("here one binary is the whole control plane (version %s), and no backup has it", versions)
	}
	return i18n.Textf("here systemd starts the API servers from installed binaries (version %s), and no backup has them", versions)
}

// checkKubelets refuses a downgrade that would stop pods which their kubelet cannot start again.
func (in *inputs) checkKubelets() error {
	if names := in.incompatibleKubelets(); len(names) > 0 {
		return i18n.Errorf("%w: the kubelet on %s could start no containers with Kubernetes %s, so install the earlier kubelet first. %s",
			ErrRefused, strings.Join(names, ", "), in.choices.Downgrade.Version, in.choices.Downgrade.KubeletAdvice(in.facts))
	}
	for _, n := range in.diag.Chain {
		l, broken := n.Broken()
		editsKubelet := slices.ContainsFunc(in.choices.Setups, func(p hostfiles.Downgrade) bool {
			return p.Host == n.Host && slices.Contains(p.Restart, upgrade.Kubelet)
		})
		if broken && l.Name == cluster.LinkKubelet && !l.InAPI && !editsKubelet && len(in.facts.Config.Manifests(n.Host)) > 0 {
			advice := in.choices.Downgrade.KubeletAdvice(in.facts)
			if advice.IsZero() {
				advice = i18n.Textf("Repair it first with `salvor recover`.")
			}
			return i18n.Errorf("%w: %s: %s, and the downgrade changes none of its files. %s", ErrRefused, n.Host, l.Why, advice)
		}
	}
	return nil
}

// incompatibleKubelets returns the nodes whose kubelets cannot work with the earlier API servers. From 1.31 on, a
// kubelet lists Services with a field selector that 1.30 rejects. A node that is down does not count.
func (in *inputs) incompatibleKubelets() []string {
	const lastWithoutSelector = "1.30"
	if cluster.CompareVersions(cluster.Minor(in.choices.Downgrade.Version), lastWithoutSelector) > 0 {
		return nil
	}
	live := liveNodes(in.facts)
	return slices.DeleteFunc(upgrade.Observed(in.facts).KubeletsNewerThan(lastWithoutSelector), func(name string) bool {
		n, listed := in.facts.Config.Node(name)
		if listed && in.reached(name) {
			return false
		}
		return !slices.ContainsFunc(live, func(s cluster.NodeState) bool { return s.Ready && s.Name == cmp.Or(n.Name, name) })
	})
}

// curedByDowngrade reports whether all that blocks etcd may be in the files that a downgrade replaces.
func (c Choices) curedByDowngrade(d diagnose.Diagnosis) bool {
	inFiles := []rules.Code{rules.ManifestMissing, rules.ManifestBroken, rules.ImageMissing, rules.EtcdBadFlag, rules.EtcdDowngrade, rules.StartFailed}
	return c.Downgrade != nil && !slices.ContainsFunc(d.Findings, func(f rules.Finding) bool {
		isCause := f.Severity == rules.Critical && len(f.CausedBy) == 0 && !rules.IsSymptom(f.Code)
		return isCause && f.Link.Before(cluster.LinkAPIServer) && !slices.Contains(inFiles, f.Code)
	})
}

// withEarlierStarts returns the facts without the next start of the members whose manifests are replaced.
// Their hosts have checked the earlier manifests.
func (in *inputs) withEarlierStarts() cluster.Facts {
	f := in.facts
	f.Hosts = slices.Clone(f.Hosts)
	for i, h := range f.Hosts {
		if !slices.ContainsFunc(in.choices.Setups, func(p hostfiles.Downgrade) bool { return p.Host == h.Name && slices.Contains(p.Restart, upgrade.Etcd) }) {
			continue
		}
		f.Hosts[i].Members = slices.Clone(h.Members)
		for j, m := range h.Members {
			start := m.Start.Value
			f.Hosts[i].Members[j].Start.Value = cluster.NextStart{Uses: start.Uses, PeerURLs: start.PeerURLs, ListenURLs: start.ListenURLs}
		}
	}
	return f
}

// SameVersions reports whether each node's etcd and components have the same versions in two observations.
func SameVersions(before, now cluster.Facts) bool {
	versions := func(f cluster.Facts) upgrade.Nodes {
		return slices.DeleteFunc(upgrade.Observed(f), func(n upgrade.Node) bool {
			delete(n.Versions, upgrade.Kubelet)
			return len(n.Versions) == 0
		})
	}
	return reflect.DeepEqual(versions(before), versions(now))
}
