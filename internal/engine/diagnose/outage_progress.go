package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/host/logscan"
)

// The functions in this file guide a command that repairs an outage in several rounds.

// AwaitsEvidence reports whether a diagnosis in a few seconds may know more about a cluster whose data is intact.
// isRepeated is true if it is not the first one.
func (d Diagnosis) AwaitsEvidence(isRepeated bool) bool {
	onlyLinksFail := len(d.Outages) > 0 || d.Level.Data == D0 && slices.Contains([]Scenario{Healthy, Degraded, Unreachable}, d.Scenario)
	needsSpace := rules.Has(d.Findings, rules.DiskFull, rules.NodeDiskFull) // there is no repair until then
	return onlyLinksFail && !needsSpace && slices.ContainsFunc(d.Chain, func(n chain.Node) bool {
		hasRepair := slices.ContainsFunc(d.Repairs(), func(o Outage) bool { return o.Host == n.Host })
		explainedElsewhere := func(l chain.Link) bool { return l.Name == cluster.LinkDNS && len(d.Repairs()) > 0 }
		return !hasRepair && slices.ContainsFunc(n.Links, func(l chain.Link) bool {
			isConfirmed := l.Steady && isRepeated
			return l.Pending && !isConfirmed && !explainedElsewhere(l) && (!l.State.Passed() || d.Scenario != Healthy)
		})
	})
}

// WantedWorkers returns the nodes that the API shows to fail, unless salvor.yaml lists them or they have been sought.
func (d Diagnosis) WantedWorkers(f cluster.Facts) (names []string) {
	if f.WorkersSought || d.Scenario == Healthy {
		return nil
	}
	isListed := func(name string) bool {
		return slices.ContainsFunc(f.Config.Kubernetes.Nodes, func(n cluster.Node) bool { return n.NodeName() == name })
	}
	for _, n := range d.Chain {
		switch l, _ := n.Broken(); {
		case n.Unlisted:
			names = append(names, n.Host)
		case l.Peer != "" && !isListed(l.Peer):
			names = append(names, l.Peer)
		}
	}
	for _, h := range f.Hosts {
		for _, n := range h.Node.Objects.Value.Nodes.Value {
			if !n.Ready && !isListed(n.Name) && !slices.Contains(names, n.Name) {
				names = append(names, n.Name)
			}
		}
	}
	return names
}

// IsNoBetterThan reports whether each link that an earlier diagnosis meant to repair still fails with the same error.
// A worker that was not examined again does not speak for an undo.
func (d Diagnosis) IsNoBetterThan(before Diagnosis) bool {
	repairs := slices.DeleteFunc(slices.Clone(before.Repairs()), func(was Outage) bool {
		return was.Undoes && !slices.ContainsFunc(d.Chain, func(n chain.Node) bool { return n.Host == was.Host })
	})
	return len(repairs) > 0 && !slices.ContainsFunc(repairs, func(was Outage) bool {
		return !d.undoHasFailed(was) && !slices.ContainsFunc(d.Outages, func(o Outage) bool {
			return o.Host == was.Host && o.Link.Name == was.Link.Name && o.Link.Error != "" && logscan.SameError(o.Link.Error, was.Link.Error)
		})
	})
}
