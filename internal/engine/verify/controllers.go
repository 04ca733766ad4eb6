package verify

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
)

const controllersCheck = "controllers"

// controllers checks that the controller manager and the scheduler each have a leader. Their pods do not show
// that, because they are ready while they still wait for the lease.
func (v verifier) controllers() casefile.Check {
	var untested []string
	var evidence verdict.Evidence
	for _, h := range v.Facts.Hosts {
		if leases := verdict.Lookup(h.Name, &h, "node.objects.leases"); leases.Missing().IsZero() {
			evidence = append(evidence, leases...)
		}
	}
	wereRead := len(evidence) > 0
	for _, role := range []cluster.Role{cluster.RoleControllerManager, cluster.RoleScheduler} {
		hasLease, leads := v.leadership(role)
		// A restore of old data deletes the leases, so a missing one matters unless the role may not use it.
		mayNotUseIt := v.Plan.Config.Embedded() || v.hasArgument(role, chain.MayRenameLease)
		switch {
		case leads:
		case !v.manages(role), v.hasFlag(role, chain.NoElection), wereRead && !hasLease && mayNotUseIt:
			untested = append(untested, string(role))
		case !wereRead:
			return unknown(controllersCheck, i18n.Textf("no host could read the lease of %s", role))
		default:
			c := failed(controllersCheck, "verify.controllers-idle", "No %s renews its lease. Run `salvor diagnose`; if that finds no cause, read the log of this component.", role)
			c.Final = v.needsRepair(role)
			return c
		}
	}
	if len(untested) > 0 {
		return unchecked(controllersCheck, i18n.Textf("no host has seen a leader of %s", shortList(untested)))
	}
	return passed(controllersCheck, evidence, "verify.controllers", "The controller manager and the scheduler renew their leases.")
}

// leadership reports whether a host has seen a role's lease, and whether that was renewed a moment ago.
func (v verifier) leadership(role cluster.Role) (hasLease, leads bool) {
	maxAge := renewDeadline
	if v.hasFlag(role, "--leader-elect-retry-period") {
		maxAge = chain.TakeoverTime
	}
	for _, h := range v.Facts.Hosts {
		leases, known := chain.LeasesSeenBy(h)
		if !known {
			continue
		}
		for _, l := range leases.All {
			if l.Name == string(role) {
				hasLease = true
				leads = leads || l.Holder != "" && leases.Age(l, v.Facts.Hosts).Abs() <= maxAge // a lost leader's clock may have been ahead
			}
		}
	}
	return hasLease, leads
}

// hasFlag reports whether a role runs anywhere with an argument that has the prefix.
func (v verifier) hasFlag(role cluster.Role, prefix string) bool {
	return v.hasArgument(role, func(arg string) bool { return strings.HasPrefix(arg, prefix) })
}

func (v verifier) hasArgument(role cluster.Role, matches func(string) bool) bool {
	return slices.ContainsFunc(v.Facts.Hosts, func(h cluster.HostFacts) bool { return chain.HasArgument(h, string(role), matches) })
}

// manages reports whether a role runs on a node in salvor.yaml.
func (v verifier) manages(role cluster.Role) bool {
	cfg := v.Plan.Config
	return cfg.Embedded() || slices.ContainsFunc(cfg.Kubernetes.Nodes, func(n cluster.Node) bool { return n.Component(role) != cluster.Component{} })
}

// needsRepair reports whether waiting cannot bring a role back on any node.
func (v verifier) needsRepair(role cluster.Role) (broken bool) {
	for _, n := range chain.Of(v.Facts) {
		for _, l := range n.Links {
			if l.Name != cluster.LinkControllers {
				continue
			}
			if broken = l.State == chain.Broken && l.Program == string(role) && v.isFinal(n.Host, l); !broken {
				return false
			}
		}
	}
	return broken
}
