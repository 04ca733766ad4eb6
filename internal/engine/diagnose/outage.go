package diagnose

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// Outage is a broken link on one node, while etcd's data is intact.
type Outage struct {
	Host string     `json:"host"`
	Link chain.Link `json:"link"`
	// Changes are the differences from a working setup that probably caused it.
	Changes []cluster.SetupChange `json:"changes,omitempty"`
	// Repair describes what `salvor recover` does about it. It is absent if there is no repair.
	Repair []i18n.Text `json:"repair,omitempty"`
	// Manual says what a person has to do or decide on the host.
	Manual []i18n.Text `json:"manual,omitempty"`
	// Images lists the missing images that the repair copies from other hosts.
	Images []ImageCopy `json:"images,omitempty"`
}

// Repairs returns the outages that `salvor recover` repairs, in order.
func (d Diagnosis) Repairs() []Outage {
	return slices.DeleteFunc(slices.Clone(d.Outages), func(o Outage) bool { return len(o.Repair) == 0 })
}

// HasQuorum reports whether a quorum of etcd members is serving.
func (d Diagnosis) HasQuorum() bool {
	return slices.ContainsFunc(d.Candidates, func(c selection.Candidate) bool { return c.Kind == selection.FromQuorum })
}

// Name names the incident in a few words. It is the zero Text if the scenario's name does that.
func (d Diagnosis) Name() i18n.Text {
	switch {
	case len(d.Outages) == 0:
		return i18n.Text{}
	case chain.NoneWorks(d.Chain, cluster.LinkAPIServer):
		return i18n.Textf("the API server is down")
	case chain.NoneWorks(d.Chain, cluster.LinkEndpoint):
		return i18n.Textf("clients cannot use the API")
	}
	return i18n.Textf("a component has failed")
}

// withOutages adds the broken links, unless the diagnosis already has a better next step.
func withOutages(v view.Cluster, d Diagnosis) Diagnosis {
	if !onlySetupIsBroken(v, d) {
		return d
	}
	var all []Outage
	for _, n := range d.Chain {
		l, broken := n.Broken()
		if waitsForEtcd := cluster.LinkEtcd.Before(l.Name) && !v.QuorumServing; broken && l.Program != "" && !waitsForEtcd {
			all = append(all, outageOf(v.Facts, n.Host, l))
		}
	}
	// The endpoint and the controllers depend on all nodes, so an earlier link anywhere may explain them.
	isShared := func(o Outage) bool { return cluster.LinkAPIServer.Before(o.Link.Name) }
	if slices.ContainsFunc(all, func(o Outage) bool { return !isShared(o) && len(o.Repair) > 0 }) {
		all = slices.DeleteFunc(all, isShared)
	}
	// A member that is down comes back before one that serves is restarted.
	rank := func(o Outage) int {
		return len(slices.DeleteFunc(v.InState(cluster.StateServing), func(m view.Member) bool { return m.Config.Host != o.Host }))
	}
	slices.SortStableFunc(all, func(a, b Outage) int { return rank(a) - rank(b) })
	with := d
	with.Outages = all
	changesSetup := slices.ContainsFunc(with.Repairs(), func(o Outage) bool {
		h, _ := v.Facts.Host(o.Host)
		return !h.Node.Setup.Value.Remedy.OnlyRestarts() || len(o.Images) > 0
	})
	hasOtherRepair := !strings.HasPrefix(d.Next, "salvor explain ")
	startWouldFail := d.Scenario == Stopped && !v.Facts.Config.Embedded() && !slices.ContainsFunc(all, func(o Outage) bool {
		return len(o.Manual) == 0 || cluster.LinkEtcd.Before(o.Link.Name) || !v.Facts.Config.HasMember(o.Host)
	})
	switch {
	case len(all) == 0, hasOtherRepair && !changesSetup && !startWouldFail:
		return d
	case len(with.Repairs()) > 0:
		with.Next, with.Summary = "salvor recover", i18n.New("scenario.outage", "%s: %s.", with.Repairs()[0].Host, with.Repairs()[0].Link.Why)
		with.Allowed = []Advice{{ActRepair, i18n.Textf("Repair: %s.", i18n.Join(with.Repairs()[0].Repair, "; "))}}
	case d.Cause == nil || rules.IsSymptom(d.Cause.Code):
		with.Summary = i18n.New("scenario.outage", "%s: %s.", all[0].Host, all[0].Link.Why)
	}
	if len(all[0].Manual) > 0 && len(with.Repairs()) == 0 && (startWouldFail || d.Cause == nil || rules.IsSymptom(d.Cause.Code)) {
		with.Next, with.Allowed = "salvor diagnose", manualAdvice(d.Allowed, all[0])
	}
	return with
}

// manualAdvice replaces general advice with the steps that a person must take. Advice to wait still holds.
func manualAdvice(general []Advice, o Outage) []Advice {
	allowed := slices.DeleteFunc(slices.Clone(general), func(a Advice) bool { return a.Action != ActWait })
	for _, step := range o.Manual {
		allowed = append(allowed, Advice{ActRepair, step})
	}
	return allowed
}

// FurtherAdvice returns Allowed without the manual steps, for a screen that shows those with their outage.
func (d Diagnosis) FurtherAdvice() []Advice {
	if len(d.Outages) == 0 {
		return d.Allowed
	}
	shown := i18n.Strings(d.Outages[0].Manual)
	return slices.DeleteFunc(slices.Clone(d.Allowed), func(a Advice) bool { return slices.Contains(shown, a.Text.String()) })
}

// onlySetupIsBroken reports whether all members have their data, and no other plan or person must act first.
func onlySetupIsBroken(v view.Cluster, d Diagnosis) bool {
	hasNewAddresses := len(d.Moves)+len(v.Facts.Config.Moves) > 0 || slices.ContainsFunc(v.Members, v.HasMoved)
	needsNewData := len(v.InState(cluster.StateLost, cluster.StateDamaged, cluster.StateReverted, cluster.StateRemoved, cluster.StateOtherCluster)) > 0
	repairedOtherwise := rules.Has(d.Findings, rules.LeftDisabled, rules.ForceLeft, rules.FilesDeleted, rules.DataDirUnmounted, rules.NodeReset, rules.DiskFull, rules.DiskReadOnly)
	return slices.Contains([]Scenario{Degraded, Blocked, Stopped, Readdressed}, d.Scenario) && d.Level.Data == D0 && !hasNewAddresses && !needsNewData && !repairedOtherwise
}

// outageOf returns a host's outage. It has no repair if that could start a member whose settings would harm the data.
func outageOf(f cluster.Facts, host string, l chain.Link) Outage {
	h, _ := f.Host(host)
	o, r := proposedOutage(f, h, l), h.Node.Setup.Value.Remedy
	if correctsStart := len(r.Edits) > 0 && !r.Trouble.UnsafeStart.IsZero(); correctsStart || len(o.Repair) == 0 {
		return o
	}
	for _, m := range h.Members {
		if err := f.Config.CheckStart(m.Name, m.Start.Value); err != nil {
			o.Repair, o.Images, o.Manual = nil, nil, append(slices.Clone(o.Manual), i18n.Textf("Salvor starts nothing on this host, because %v.", err))
		}
	}
	return o
}

// proposedOutage returns a host's outage with the repair that fits its broken link.
func proposedOutage(f cluster.Facts, h cluster.HostFacts, l chain.Link) Outage {
	o := Outage{Host: h.Name, Link: l}
	if r := h.Node.Setup.Value.Remedy; r.Trouble.Link == l.Name {
		o.Changes, o.Repair, o.Manual = r.Blamed, r.Steps, r.Manual
	}
	if len(o.Repair) > 0 {
		return o
	}
	if c := h.Node.Client.Value; l.Name == cluster.LinkEndpoint {
		for _, w := range c.Webhooks {
			o.Repair = append(o.Repair, i18n.Textf("ignore failures of the webhook %s until it is back", w.Name))
		}
		if c.Unbound {
			o.Repair = append(o.Repair, i18n.Textf("recreate the ClusterRoleBinding %s", cluster.KubeadmAdmins))
		}
		return o
	}
	return withImages(f, h, o)
}
