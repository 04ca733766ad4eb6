package diagnose

import (
	"cmp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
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
	// Errors are the other errors that the link's program repeats. They are listed only if the cause is unknown.
	Errors []string `json:"errors,omitempty"`
	// Repair describes what `salvor recover` does about it. It is absent if there is no repair.
	Repair []i18n.Text `json:"repair,omitempty"`
	// Undoes is true if the repair undoes changes to objects in the API.
	Undoes bool `json:"undoes,omitempty"`
	// Requested is true if the operator has asked to undo changes to the host's files, whether or not the link works.
	Requested bool `json:"requested,omitempty"`
	// Manual says what a person has to do or decide on the host.
	Manual []i18n.Text `json:"manual,omitempty"`
	// Command is the shell command in Manual, if there is one.
	Command string `json:"command,omitempty"`
	// UndoByHand has the IDs of the changes that probably caused it, if only a person may undo them.
	UndoByHand []string `json:"undoByHand,omitempty"`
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
	case d.Continues():
		return i18n.Textf("a recovery is unfinished")
	case d.Scenario == Healthy && d.HasWarnings():
		return i18n.Textf("serving, with warnings")
	case d.Scenario == AllLost && d.hasOvertakenSurvivor():
		return i18n.Textf("quorum lost, and the disks are behind")
	case len(d.Outages) == 0:
		return i18n.Text{}
	case d.Outages[0].Requested:
		return i18n.Textf("a change is to be undone")
	case chain.NoneWorks(d.Chain, cluster.LinkAPIServer):
		return i18n.Textf("the API server is down")
	case chain.NoneWorks(d.Chain, cluster.LinkEndpoint):
		return i18n.Textf("clients cannot use the API")
	case d.Outages[0].Link.Name.IsForPods() && d.Outages[0].Link.Name != cluster.LinkDiscovery:
		return i18n.Textf("pods cannot use the network")
	case d.Outages[0].Link.InAPI:
		return i18n.Textf("objects that the cluster needs are missing")
	}
	return i18n.Textf("a component has failed")
}

// Problem identifies what a diagnosis's plan is meant to fix, so that a plan that has failed is not tried again.
func (d Diagnosis) Problem() string {
	var parts []string
	for _, o := range d.Repairs() {
		parts = append(append(parts, o.Host), i18n.Strings(o.Repair)...)
	}
	if len(parts) > 0 {
		return strings.Join(parts, "\n")
	}
	for _, m := range d.Members {
		if m.State != cluster.StateServing {
			parts = append(parts, m.Name)
		}
	}
	return strings.Join(append(parts, string(d.Scenario)), " ")
}

// outages returns the broken links, unless etcd's data is the problem, or step does all that they need.
// An undo that the operator has asked for takes their place.
func outages(v view.Cluster, d Diagnosis, step Step) []Outage {
	if !onlySetupIsBroken(v, d) && d.Scenario != Healthy {
		return nil
	}
	if asked := requestedUndos(v); len(asked) > 0 || d.Scenario == Healthy {
		return asked
	}
	all := brokenLinks(v)
	hasRepair := func(o Outage) bool { return len(o.Repair) > 0 }
	if ofPods := outagesOfPods(v); d.Scenario == Degraded && (len(all) == 0 || !slices.ContainsFunc(all, hasRepair) && slices.ContainsFunc(ofPods, hasRepair)) {
		all = ofPods
	}
	all = withSuspects(v.Facts, all)
	changesSetup := slices.ContainsFunc(all, func(o Outage) bool {
		h, _ := v.Facts.Host(o.Host)
		return len(o.Repair) > 0 && (!h.Node.Setup.Value.Remedy.OnlyRestarts() || len(o.Images) > 0 || !o.RepairsHost())
	})
	leftToPerson := step.Kind == "" || step.Salvor.Verb == VerbExplain
	_, majorityFailsCheck := findBlockedMajority(v)
	dataDiffers := majorityFailsCheck || membersToChooseFrom(v, d) != nil // that is why etcd exits
	if changesSetup || !dataDiffers && (leftToPerson || startWouldFail(v, d, all)) {
		return all
	}
	return nil
}

// requestedUndos returns an outage for each host that has changes which the operator wants to undo.
func requestedUndos(v view.Cluster) (all []Outage) {
	for _, h := range v.Facts.Hosts {
		if t := h.Node.Setup.Value.Remedy.Trouble; len(t.Undo) > 0 {
			why := i18n.Textf("the change to %s is to be undone", strings.Join(t.Undo, ", "))
			o := outageOf(v.Facts, h.Name, chain.Link{Name: t.Link, Program: t.Suspects[0].Name, Why: why})
			o.Requested = true
			all = append(all, o)
		}
	}
	return inOrderOfRepair(v, all)
}

// brokenLinks returns the first broken link of each node at which a program is at fault, in the order of their repair.
func brokenLinks(v view.Cluster) (all []Outage) {
	for _, n := range v.Chain {
		l, broken := n.ControlPlane().Broken()
		if waitsForEtcd := cluster.LinkEtcd.Before(l.Name) && !v.QuorumServing; broken && l.Program != "" && !waitsForEtcd {
			all = append(all, outageOf(v.Facts, n.Host, l))
		}
	}
	// The endpoint and the controllers depend on all nodes, so an earlier link anywhere may explain them.
	isShared := func(o Outage) bool { return cluster.LinkAPIServer.Before(o.Link.Name) }
	if slices.ContainsFunc(all, func(o Outage) bool { return !isShared(o) && len(o.Repair) > 0 }) {
		all = slices.DeleteFunc(all, isShared)
	}
	return inOrderOfRepair(v, all)
}

// inOrderOfRepair sorts outages so that a member that is down comes back before one that serves is restarted.
func inOrderOfRepair(v view.Cluster, all []Outage) []Outage {
	rank := func(o Outage) int {
		return len(slices.DeleteFunc(v.InState(cluster.StateServing), func(m view.Member) bool { return m.Config.Host != o.Host }))
	}
	slices.SortStableFunc(all, func(a, b Outage) int { return rank(a) - rank(b) })
	return all
}

// outagesOfPods returns the nodes on which the earliest link for pods is broken.
func outagesOfPods(v view.Cluster) (all []Outage) {
	first, nodes := chain.BrokenForPods(v.Chain)
	for _, n := range nodes {
		l, _ := n.Broken()
		o := outageOf(v.Facts, n.Host, l)
		switch {
		case first.Name == cluster.LinkDiscovery && !hasSuspects(v.Facts, first.Name): // its finding says more
			return nil
		case !n.Unlisted || l.Pod != "" || l.InAPI:
		case v.Facts.WorkersSought:
			o.Manual = []i18n.Text{i18n.Textf("Salvor could not examine this worker. Make it reachable over SSH, or add it to salvor.yaml.")}
		default:
			o.Manual = []i18n.Text{i18n.Textf("`salvor recover` examines this worker, and shows a plan if it finds a repair.")}
		}
		all = append(all, o)
	}
	return all
}

// startWouldFail reports whether a person must act on every stopped member's host before it can start.
func startWouldFail(v view.Cluster, d Diagnosis, all []Outage) bool {
	return d.Scenario == Stopped && !v.Facts.Config.Embedded() && !slices.ContainsFunc(all, func(o Outage) bool {
		return len(o.Manual) == 0 || cluster.LinkEtcd.Before(o.Link.Name) || !v.Facts.Config.HasMember(o.Host)
	})
}

// outageForPerson returns the first outage, unless a finding says more about it than its link does.
func (d Diagnosis) outageForPerson() (Outage, bool) {
	if len(d.Outages) == 0 {
		return Outage{}, false
	}
	return d.Outages[0], d.Cause == nil || rules.IsSymptom(d.Cause.Code) || d.Scenario == Stopped
}

func (o Outage) summary() i18n.Text {
	return i18n.New("scenario.outage", "%s: %s.", o.Host, o.Link.Why)
}

// outageStep returns the outage's own command. Without one, a person has to remove the cause of its errors, and to read
// the log if Salvor has found none.
func (d Diagnosis) outageStep(v view.Cluster, first Outage) Step {
	if len(first.UndoByHand) > 0 {
		return planStep(VerbUndo, first.UndoByHand...)
	}
	if len(d.WantedWorkers(v.Facts)) > 0 && first.Link.Pod == "" && first.Link.Name.IsForPods() && first.Command == "" {
		return planStep(VerbRecover) // it also examines the workers
	}
	if hasErrors := first.Link.Error != "" || len(first.Errors) > 0 || first.Link.Name.IsForPods(); first.Command == "" && hasErrors {
		return Step{Kind: StepSupply, Supply: d.adviceFor(rules.LinkBroken.Repair(), ActRepair), Salvor: Command{Verb: VerbChanges}}
	}
	command := func(o Outage) string {
		h, _ := v.Facts.Host(o.Host)
		return cmp.Or(o.Command, chain.LogCommandOf(v.Facts.Config, h, o.Link.Name, o.Link.Program))
	}
	var hosts []string
	for _, o := range d.Outages {
		if command(o) == command(first) && (!first.Link.InAPI || first.Command == "") { // kubectl runs where Salvor does
			hosts = append(hosts, o.Host)
		}
	}
	code := rules.LinkBroken
	if d.Cause != nil {
		code = d.Cause.Code
	}
	return d.manualStep(v, code, hosts, command(first))
}

// advice returns the outage's manual steps in place of general advice, if it has any. Advice to wait still holds.
func (o Outage) advice(general []Advice) []Advice {
	if len(o.Manual) == 0 {
		return general
	}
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
	repairedOtherwise := rules.Has(d.Findings, rules.LeftDisabled, rules.ForceLeft, rules.FilesDeleted, rules.DataDirUnmounted, rules.NodeReset,
		rules.DiskFull, rules.NodeDiskFull, rules.DiskReadOnly)
	return slices.Contains([]Scenario{Degraded, Blocked, Stopped, Readdressed}, d.Scenario) && d.Level.Data == D0 && !hasNewAddresses && !needsNewData && !repairedOtherwise
}

// outageOf returns a host's outage. It has no repair if that could start a member whose settings would harm the data.
func outageOf(f cluster.Facts, host string, l chain.Link) Outage {
	h, _ := f.Host(host)
	o, r := proposedOutage(f, host, l), h.Node.Setup.Value.Remedy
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
func proposedOutage(f cluster.Facts, host string, l chain.Link) Outage {
	h, _ := f.Host(host)
	o := Outage{Host: host, Link: l}
	if l.InAPI && l.Name == cluster.LinkPodNetwork {
		return withoutCondition(f, o)
	}
	if l.InAPI {
		o.Repair = objectRepairs(h, l)
		return o
	}
	if r := h.Node.Setup.Value.Remedy; r.Trouble.Link == l.Name && (l.Pod == "" || l.NeedsAPI) {
		o.Changes, o.Repair, o.Manual, o.Command = r.Blamed, r.Steps, r.Manual, r.ManualCommand
		if len(r.Steps)+len(r.Manual) == 0 && len(r.Trouble.Suspects) > 0 {
			o.Errors = otherErrors(r.Trouble.Suspects[0], l)
		}
	}
	switch tool := h.Node.Objects.Value.Workloads.Value.DropsByPolicy; {
	case len(o.Repair) == 0 && l.Unforwarded && tool != "":
		o.Command, o.Manual = tool+" -P FORWARD ACCEPT", []i18n.Text{i18n.Textf(
			"The policy of the FORWARD chain is DROP, as Docker and some firewalls set it. Accept the pods' packets on every node, also in the rules that are loaded at boot.")}
	case len(o.Repair) > 0, l.Name.IsForPods(), len(h.Node.Setup.Value.Remedy.Trouble.Undo) > 0:
	case l.Name != cluster.LinkEndpoint:
		return withImages(f, h, o)
	case l.Obstacle.Advice.IsZero():
		o.Command = cmp.Or(o.Command, l.Obstacle.Command)
	default:
		o.Manual, o.Command = []i18n.Text{l.Obstacle.Advice}, l.Obstacle.Command
	}
	return o
}

// withoutCondition adds the command that clears the condition NetworkUnavailable. Only a person knows whether the plugin that has set it is still in use.
func withoutCondition(f cluster.Facts, o Outage) Outage {
	var commands []string
	for _, h := range f.Hosts {
		for _, n := range h.Node.Objects.Value.Nodes.Value {
			command := "kubectl patch node " + cmdline.QuoteShell(n.Name) + ` --subresource=status -p '{"status":{"conditions":[{"type":"NetworkUnavailable","status":"False"}]}}'`
			if n.NoNetwork != "" && !slices.Contains(commands, command) {
				commands = append(commands, command)
			}
		}
	}
	o.Command = strings.Join(commands, " && ")
	o.Manual = []i18n.Text{i18n.Textf("Repair the network plugin that has set this condition. If it has been uninstalled, clear the condition with the next command.")}
	return o
}

// otherErrors returns a few of a program's errors that the link does not quote.
func otherErrors(p cluster.Program, l chain.Link) []string {
	const shown = 3
	others := slices.DeleteFunc(slices.Clone(p.Errors), func(e string) bool {
		return e == l.Error || strings.Contains(l.Why.String(), strings.TrimSuffix(e, "."))
	})
	return others[:min(len(others), shown)]
}

// objectRepairs describes the repair of a link that objects in the API have broken.
func objectRepairs(h cluster.HostFacts, l chain.Link) (steps []i18n.Text) {
	switch l.Name {
	case cluster.LinkKubelet:
		return []i18n.Text{i18n.Textf("recreate the deleted Nodes")}
	case cluster.LinkControllers:
		return []i18n.Text{i18n.Textf("recreate those bindings")}
	}
	c := h.Node.Client.Value
	for _, w := range c.Webhooks {
		steps = append(steps, i18n.Textf("ignore failures of the webhook %s until it is back", w.Name))
	}
	if c.Unbound {
		steps = append(steps, i18n.Textf("recreate the ClusterRoleBinding %s", cluster.KubeadmAdmins))
	}
	return steps
}
