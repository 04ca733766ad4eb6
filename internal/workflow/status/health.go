package status

import (
	"cmp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow"
)

func checkHealth(o workflow.Observation) Health {
	d := o.Diagnosis
	h := Health{Level: d.Level, Scenario: d.Scenario}
	d.Unjudged = slices.DeleteFunc(slices.Clone(d.Unjudged), func(u rules.Unjudged) bool { return u.Unavailable })
	// Backups and expiry have their own checks.
	alarms := slices.DeleteFunc(d.Alarms(), func(f rules.Finding) bool {
		return f.Code.AboutBackups() || f.Code == rules.CertExpiring || f.Code == rules.KubeCertExpiring
	})
	critical := slices.IndexFunc(alarms, func(f rules.Finding) bool { return f.Severity == rules.Critical })
	switch {
	case d.Continues():
		h.Check = problem(d.Summary, d.Next)
	case d.Scenario == diagnose.Unreachable:
		h.Check = unknown(d.Summary, nextDiagnose)
	case d.Scenario != diagnose.Healthy:
		h.Check = problem(d.Summary, nextDiagnose)
		// A command that chooses a source or an address needs the reasons in the full diagnosis.
		if d.Step.Salvor.Is(diagnose.VerbRecover, diagnose.VerbResume) {
			h.Next = d.Next
		}
	case critical >= 0:
		h.Check = problem(alarms[critical].Text, nextDiagnose)
	case len(d.Unknown) > 0:
		h.Check = unknown(d.Unknown[0], nextDiagnose)
	case len(alarms) > 0:
		h.Check = remark(alarms[0].Text, nextDiagnose)
	case len(d.Members) == 0: // a managed cluster
		h.Check = Passed(diagnose.HealthEvidence(o.Facts), d.Summary)
	case d.Unread() > 0:
		u := d.Unjudged[slices.IndexFunc(d.Unjudged, func(u rules.Unjudged) bool { return !u.Skipped })]
		h.Check = remark(i18n.Textf("etcd is serving; unknown on %s: %s", u.Subject, u.Explain()), nextDiagnose+" --verbose")
	default:
		h.Check = Passed(diagnose.HealthEvidence(o.Facts), i18n.Plural(len(d.Members), "%d etcd member is serving", "all %d etcd members are serving"))
	}
	return h
}

// checkManagedNodes reports a managed cluster without a ready node. Its API stays healthy, and the
// provider deletes the Node objects of lost instances, so the diagnosis may have no finding.
func checkManagedNodes(f cluster.Facts) Check {
	h, _ := f.Host(cluster.ManagedHost)
	objects, known := h.Node.Objects.Get()
	if !known {
		return unknown(h.Node.Objects.Explain(), nextDiagnose)
	}
	switch nodes, known := objects.Nodes.Get(); {
	case !known:
		return unknown(i18n.Textf("the nodes could not be read: %s", objects.Nodes.Explain()), nextDiagnose)
	case !slices.ContainsFunc(nodes, func(n cluster.NodeState) bool { return n.Ready }):
		return problem(i18n.Textf("no node is ready: check the provider's node groups"), diagnose.Command{Verb: diagnose.VerbNodes}.String())
	}
	return notApplicable(i18n.Text{})
}

// liveMember returns the most advanced member that responded. Members of the etcd cluster that the
// diagnosis accepts come first.
func liveMember(o workflow.Observation) cluster.Known[cluster.LiveMember] {
	var all, own []cluster.LiveMember
	lineage, hasLineage := o.Diagnosis.ClusterID.Get()
	for _, h := range o.Facts.Hosts {
		for _, m := range h.Members {
			live, responds := m.Live.Get()
			if !responds {
				continue
			}
			all = append(all, live)
			separate := slices.ContainsFunc(o.Diagnosis.Members, func(s diagnose.MemberState) bool {
				return s.Name == m.Name && s.Embedded && s.State == cluster.StateOtherCluster
			})
			if hasLineage && live.ClusterID == lineage && !separate {
				own = append(own, live)
			}
		}
	}
	if len(all) == 0 {
		return cluster.Unknown[cluster.LiveMember]("no etcd member was seen serving")
	}
	if len(own) > 0 {
		all = own
	}
	return cluster.Is(slices.MaxFunc(all, func(a, b cluster.LiveMember) int { return cmp.Compare(a.AppliedIndex, b.AppliedIndex) }))
}

// identity returns as much as is known of the cluster that the members hold.
func identity(o workflow.Observation) catalog.Cluster {
	c := catalog.Cluster{Name: o.Facts.Config.Cluster, KubeSystemUID: selection.FoundIdentity(o.Facts).KubeSystemUID}
	if live, responds := liveMember(o).Get(); responds {
		c.ID = live.ClusterID.String()
		if uid, known := live.KubeSystemUID.Get(); known {
			c.KubeSystemUID = uid
		}
	}
	return c
}
