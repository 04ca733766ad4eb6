package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// serverCause returns the root cause if it is specific to a server, and says more than the scenario.
func serverCause(d Diagnosis) (rules.Finding, bool) {
	f, _ := rules.RootCause(d.Findings)
	specific := slices.Contains([]rules.Code{rules.ServerOnSQLite, rules.ResetUnfinished, rules.NewerFiles, rules.TokenWrong}, f.Code)
	return f, specific && slices.Contains([]Scenario{Stopped, MemberLost, OtherCluster}, d.Scenario)
}

// rebuilds reports whether the scenario's plan gives every member a new data dir.
func (d Diagnosis) rebuilds() bool {
	return d.Scenario == MajorityLost || d.Scenario == DataDamaged || d.Scenario == AllLost
}

// OnlyRegistrationBroken reports whether all members serve, and the root cause is a rejected node
// password or a deleted Node.
func (d Diagnosis) OnlyRegistrationBroken() bool {
	allServe := !slices.ContainsFunc(d.Members, func(m MemberState) bool { return m.State != cluster.StateServing })
	registration := d.Cause != nil && (d.Cause.Code == rules.NodePassword || d.Cause.Code == rules.ServerNodeDeleted)
	return d.Scenario == Degraded && d.Level.Data == D0 && allServe && registration
}

// serverStep returns the next step if servers need something other than a recovery plan.
func serverStep(v view.Cluster, d Diagnosis) Step {
	expired := rules.Has(d.Findings, rules.CachedCertStale, rules.CertExpired, rules.APICertExpired, rules.APIEtcdClientExpired, rules.KubeletCertExpired, rules.KubeconfigExpired)
	switch {
	case !v.Facts.Config.Embedded():
	case rules.Has(d.Findings, rules.ManagedByRancher) && (d.rebuilds() || d.Scenario == Rewound):
		return findingStep(v, d, rules.ManagedByRancher)
	case rules.Has(d.Findings, rules.TokenMissing):
		return findingStep(v, d, rules.TokenMissing)
	case d.Scenario == Degraded && expired && !rules.Has(d.Findings, rules.ClockSkew, rules.CAExpired):
		return planStep(VerbRenew)
	}
	return Step{}
}

// withoutRestarts hides the difference between the states that a restarting server cycles through,
// so that a crash loop does not make a plan stale.
func (d Diagnosis) withoutRestarts() Diagnosis {
	if !slices.ContainsFunc(d.Members, func(m MemberState) bool { return m.Embedded }) {
		return d
	}
	d.Members = slices.Clone(d.Members)
	for i, m := range d.Members {
		if m.State == cluster.StateStuck || m.State == cluster.StateNoQuorum && d.rebuilds() {
			d.Members[i].State = cluster.StateStopped
		}
	}
	if d.Level.Availability == T2 {
		d.Level.Availability = T3
	}
	d.Findings = slices.DeleteFunc(slices.Clone(d.Findings), func(f rules.Finding) bool { return f.Code == rules.MemberStopped || f.Code == rules.MemberStuck })
	return d
}

// forServers replaces the advice that has a variant for embedded members.
func forServers(all []Advice) []Advice {
	for i, a := range all {
		all[i].Text = rules.ServerVariant(a.Text)
	}
	return all
}
