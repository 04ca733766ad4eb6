package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// diagnoseManaged diagnoses a cluster of which only the API is visible. It has no members and no
// data to choose from, so it is healthy, degraded or not fully observed.
func diagnoseManaged(f cluster.Facts) Diagnosis {
	h, _ := f.Host(cluster.ManagedHost)
	h.Name = f.Config.Cluster // the findings are about the cluster, not about the machine that asked
	f.Hosts = []cluster.HostFacts{h}
	v := view.Cluster{Facts: f}
	d := Diagnosis{At: f.At, Members: []MemberState{}, Findings: rules.Run(v), Unjudged: rules.ListUnjudged(v),
		Scenario: Unreachable, Level: Level{TUnknown, DUnknown}}
	objects := h.Node.Objects.Value
	cause, hasCause := rules.RootCause(d.Findings)
	unread := slices.IndexFunc(d.Unjudged, func(u rules.Unjudged) bool { return u.Fact != rules.NeedVault }) // the vault is not part of the cluster
	switch {
	case rules.Has(d.Findings, rules.ManagedUnreachable, rules.ManagedCredentials):
		d.Summary = cause.Text // the cluster itself may be healthy
	case hasCritical(d.Findings):
		d.Scenario, d.Level.Availability, d.Summary = Degraded, T1, cause.Text
	case !h.Reached.OK:
		d.Summary = i18n.Textf("the API server was not reached")
		d.Unknown = []i18n.Text{d.Summary}
	case unread >= 0:
		d.Summary = i18n.Textf("Part of the cluster could not be read: %s", d.Unjudged[unread].Explain())
	default:
		d.Scenario, d.Level.Availability = Healthy, T0
		ready := slices.DeleteFunc(slices.Clone(objects.Nodes.Value), func(n cluster.NodeState) bool { return !n.Ready })
		d.Summary = i18n.Textf("The API is ready. Ready nodes: %d of %d.", len(ready), len(objects.Nodes.Value))
	}
	if objects.System.OK && !rules.Has(d.Findings, rules.ManagedNotReady, rules.ManagedReplaced) {
		d.Level.Data = D0
	}
	if hasCause {
		d.Cause = &Cause{Code: cause.Code, Subject: cause.Subject, Confidence: cause.Confidence, Against: cause.Against}
	}
	switch {
	case cause.Code == rules.NodesDown || cause.Code == rules.NodesNotReady:
		return d.WithStep(Step{Kind: StepSupply, Supply: i18n.Textf("Find out why the nodes are not ready."), Salvor: Command{Verb: VerbNodes}})
	case hasCause:
		return d.WithStep(findingStep(v, d, cause.Code))
	case d.Scenario != Healthy:
		return d.WithStep(d.observeStep())
	}
	return d
}
