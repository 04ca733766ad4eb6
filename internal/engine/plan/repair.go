package plan

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// TaskRepair repairs the setup of a control plane whose data is intact. Unlike other tasks, it has a diagnosis.
const TaskRepair Task = "repair"

// repairer plans a TaskRepair. It repairs one node after another, and stops at the first that does not come back.
type repairer struct {
	inputs
	sequence
	warnings []i18n.Text
	// apiIsDown is true until the steps so far have brought an API server back. bypassed lists the hosts
	// whose kubelets are restarted until then.
	apiIsDown bool
	bypassed  []string
	// recreated and reverts are what the undo of changes to objects does.
	recreated []worklist.Ref
	reverts   []cluster.SetupChange
}

func repair(in inputs) (Plan, error) {
	r := &repairer{inputs: in, apiIsDown: chain.NoneWorks(in.diag.Chain, cluster.LinkAPIServer)}
	var hosts []string
	awaited := 0
	for i, o := range in.diag.Repairs() {
		h, _ := in.facts.Host(o.Host)
		if !o.RepairsHost() {
			continue // below, once all the nodes work
		}
		r.repairNode(h, o)
		// No API server works without a quorum, and members with different CAs cannot form one.
		if hosts = append(hosts, o.Host); r.hasQuorumWith(hosts) && !slices.ContainsFunc(in.diag.Repairs()[i+1:], r.restoresCA) {
			r.awaitNodes(hosts[awaited:])
			awaited, r.apiIsDown = len(hosts), false
		}
	}
	for _, host := range hosts[awaited:] {
		r.awaitAPI(host)
	}
	r.undoChanges()
	if i := slices.IndexFunc(in.diag.Repairs(), func(o diagnose.Outage) bool { return o.Link.InAPI }); i >= 0 {
		r.repairObjects(in.diag.Repairs()[i].Host)
	}
	r.startControllers(hosts)
	for _, host := range r.bypassed {
		r.then(host, host, action.RestartKubelet{EndsBypass: true})
	}
	r.testPods()
	return r.compose(TaskRepair)
}

// compose returns the plan with the steps so far.
func (r *repairer) compose(t Task, warnings ...i18n.Text) (Plan, error) {
	p, err := Compose(t, r.facts.Config, r.choices.Case, r.steps, append(r.warnings, warnings...)...)
	if err := cmp.Or(err, p.CheckStarts(observedStarts(r.facts))); err != nil {
		return Plan{}, err
	}
	p.Scenario, p.Expect.Checks = r.diag.Scenario, []Check{CheckLinks, CheckLasting, CheckSteps}
	if p.Reverts = r.reverts; p.HasStep(action.KindWalkCanary) {
		p.Expect.Checks = slices.Insert(p.Expect.Checks, 1, CheckDataPlane)
	}
	for _, m := range r.membersIn(cluster.StateServing) {
		p.Expect.Serving = append(p.Expect.Serving, m.Name)
	}
	return p.KeepingData(r.facts, r.diag)
}

func (r *repairer) repairNode(h cluster.HostFacts, o diagnose.Outage) {
	host, _ := r.facts.Config.Host(h.Name)
	remedy := h.Node.Setup.Value.Remedy
	if len(o.Images) > 0 {
		remedy = cluster.Remedy{Restart: []string{o.Link.Program}}
		r.copyImages(host, o.Images)
	}
	r.keepStrayData(h, host)
	if len(remedy.Edits) > 0 {
		r.then(h.Name, h.Name, action.EditFiles{Trouble: remedy.Trouble, Edits: remedy.Edits, Aside: replacedDir(host, r.choices.Case)})
	}
	for i, c := range remedy.Commands {
		r.then(h.Name, fmt.Sprintf("%d.%s", i+1, h.Name), action.RunCommand(c))
	}
	for _, w := range remedy.Warnings {
		r.warnings = append(r.warnings, i18n.Textf("%s: %s", h.Name, w))
	}
	r.restart(h, o.Link, remedy)
}

// keepStrayData preserves what was written to an etcd that started empty in a member's place.
func (r *repairer) keepStrayData(h cluster.HostFacts, host cluster.Host) {
	for _, m := range h.Members {
		if !m.RunsAstray() {
			continue
		}
		kept := m.Start.Value.DataDir
		if m.Start.Value.Unmounted { // it goes with the container
			kept = filepath.Join(replacedDir(host, r.choices.Case), m.Name+"-started-empty.db")
			r.then(h.Name, m.Name, action.SaveSnapshot{Member: m.Name, Out: kept, DataDir: m.Start.Value.DataDir})
		}
		r.warnings = append(r.warnings, i18n.New("warning.stray-data",
			"An etcd that started empty has been serving in place of %[1]s. What was written to it is not merged into the cluster's data, but is kept in %[2]s on %[3]s.", m.Name, kept, h.Name))
	}
}

func (r *repairer) restoresCA(o diagnose.Outage) bool {
	h, _ := r.facts.Host(o.Host)
	remedy := h.Node.Setup.Value.Remedy
	return replacesCA(action.EditFiles{Trouble: remedy.Trouble, Edits: remedy.Edits})
}

func replacesCA(a action.EditFiles) bool {
	return !a.Back && slices.ContainsFunc(a.Edits, func(e cluster.FileEdit) bool { return slices.Contains(a.Trouble.ReplacedCAs, e.Change.Name) })
}

// RestoresCA reports whether the plan brings back a CA that was replaced, which needs a confirmation of its own.
func (p Plan) RestoresCA() bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool {
		a, ok := s.Action.(action.EditFiles)
		return ok && replacesCA(a)
	})
}

// restart restarts what reads the changed files, and waits for each program up to etcd.
func (r *repairer) restart(h cluster.HostFacts, broken chain.Link, remedy cluster.Remedy) {
	programs := h.Node.Setup.Value.Programs
	restarts := func(p cluster.Program) bool {
		hasWrongName := p.Manifest != "" && remedy.Trouble.NodeName != ""
		// The caches of the Kubernetes programs hold the objects of the etcd that started empty.
		hasWrongData := slices.ContainsFunc(h.Members, cluster.MemberFacts.RunsAstray) && p.Link != cluster.LinkRuntime && p.Link != cluster.LinkEndpoint
		return slices.Contains(remedy.Restart, p.Name) || hasWrongName || hasWrongData
	}
	var pods []string
	resetsBackoff := false
	for _, p := range programs {
		if p.Manifest != "" && restarts(p) {
			pods = append(pods, p.Name)
		}
		resetsBackoff = resetsBackoff || restarts(p) && (p.Manifest != "" || p.Link == cluster.LinkRuntime)
	}
	for _, p := range programs {
		subject := p.Name + "." + h.Name
		switch {
		case p.Link == cluster.LinkKubelet && (restarts(p) || resetsBackoff):
			r.then(h.Name, subject, action.RestartUnit{Unit: p.Unit, Pods: pods, Bypass: r.bypassIfAPIIsDown(h.Name)})
		case p.Unit != "" && restarts(p):
			r.then(h.Name, subject, action.RestartUnit{Unit: p.Unit})
		}
		if p.Link.Before(cluster.LinkAPIServer) && (restarts(p) || !p.Link.Before(broken.Name)) {
			r.then(h.Name, subject, action.AwaitProgram{Name: p.Name, Unit: p.Unit, Manifest: p.Manifest})
		}
		if p.Link == cluster.LinkEtcd && restarts(p) && r.state(h.Members[0].Name) == cluster.StateServing && diagnose.QuorumNeeds(r.facts, h.Members[0].Name) {
			r.warnings = append(r.warnings, quorumInterruptedWarning(h.Members[0].Name))
		}
	}
}

func (r *repairer) bypassIfAPIIsDown(host string) action.Bypass {
	b := r.bypass(host)
	if !r.apiIsDown || b.IsZero() {
		return action.Bypass{}
	}
	r.bypassed = append(r.bypassed, host)
	return b
}

// SameOutage reports whether a repair that was planned for one diagnosis also fits another: its nodes still
// need it, and the same members serve. Each host checks its own files. An outage on another node is left to the next repair.
func SameOutage(before, now diagnose.Diagnosis) bool {
	isOver := func(o diagnose.Outage) bool {
		return !slices.ContainsFunc(now.Outages, func(n diagnose.Outage) bool { return n.Host == o.Host })
	}
	planned := before.Outages
	if repairs := before.Repairs(); len(repairs) > 0 {
		planned = repairs // the plan changes nothing for the others, which may pass by themselves
	}
	return !slices.ContainsFunc(planned, isOver) && !now.AwaitsUpgrade() && slices.EqualFunc(before.Members, now.Members, func(a, b diagnose.MemberState) bool {
		return (a.State == cluster.StateServing) == (b.State == cluster.StateServing)
	})
}

// hasQuorumWith reports whether etcd can serve once the given hosts are repaired.
func (r *repairer) hasQuorumWith(repaired []string) bool {
	up := 0
	for _, m := range r.facts.Config.Members {
		if r.hasVote(m) || slices.Contains(repaired, m.Host) {
			up++
		}
	}
	return r.diag.HasQuorum() || up >= quorumOf(len(r.facts.Config.Members))
}

// awaitNodes waits until the members and the API servers of the hosts serve.
func (r *repairer) awaitNodes(hosts []string) {
	for _, host := range hosts {
		h, _ := r.facts.Host(host)
		for _, m := range h.Members {
			r.then(host, m.Name, action.AwaitQuorum{Member: m.Name, Voters: quorumOf(len(r.facts.Config.Members))})
		}
		r.awaitAPI(host)
	}
}

func (r *repairer) awaitAPI(host string) {
	n, _ := r.facts.Config.Node(host)
	if n.API == "" {
		return
	}
	if !r.diag.HasQuorum() && !embeds(r.facts.Config, host) { // it may have given up waiting for etcd
		r.then(host, apiServerSubject(n), action.EnableComponent{Role: cluster.RoleAPIServer})
	}
	r.then(host, host, action.AwaitAPI{})
}

// startControllers ends the crash backoff of controllers that have lost their leases during the outage.
func (r *repairer) startControllers(repaired []string) {
	for _, h := range r.facts.Hosts {
		for _, p := range h.Node.Setup.Value.Programs {
			onlyObjects := len(repaired) == 0 && !p.Running()
			if p.Link == cluster.LinkControllers && (onlyObjects || slices.Contains(repaired, h.Name)) {
				r.then(h.Name, p.Name+"."+h.Name, action.EnableComponent{Role: cluster.Role(p.Name)})
			}
		}
	}
}

// IsWorthUndoing reports whether a repair that has not helped should be rolled back. A lost file is needed whatever else
// is wrong, and settings that would harm the data must not come back.
func (p Plan) IsWorthUndoing() bool {
	changes, mustStay := false, p.RestoresCA()
	for _, s := range p.Steps {
		switch a := s.Action.(type) {
		case action.EditFiles:
			restoresLost := slices.ContainsFunc(a.Edits, func(e cluster.FileEdit) bool { return e.Change.Kind == cluster.SetupCreated })
			changes, mustStay = true, mustStay || restoresLost || !a.Trouble.UnsafeStart.IsZero()
		case action.MakeObjects:
			changes = true
		case action.RunCommand:
			changes = changes || len(a.Undo) > 0
		default:
		}
	}
	return p.Task == TaskRepair && changes && !mustStay
}

// FileChanges returns what a plan writes to the files of each host and to the objects that it reverts, in the order of its steps.
func (p Plan) FileChanges() (hosts []string, changes []cluster.SetupChange) {
	for _, s := range p.Steps {
		var edits []cluster.FileEdit
		if a, ok := s.Action.(action.EditFiles); ok && !a.Back {
			edits = a.Edits
		} else if a, ok := s.Action.(action.DowngradeFiles); ok {
			edits = a.Edits
		}
		for _, e := range edits {
			hosts, changes = append(hosts, s.Host), append(changes, e.Change)
		}
		if s.Action.Kind() == action.KindMakeObjects {
			hosts, changes = append(hosts, slices.Repeat([]string{"API"}, len(p.Reverts))...), append(changes, p.Reverts...)
		}
	}
	return hosts, changes
}
