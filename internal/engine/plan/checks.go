package plan

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/run/action"
)

// Check names one thing that a verdict holds the result of a plan against; the names are
// stable.
type Check string

// What can be held against a plan, each with all that belongs to it. What it looks at is
// verify's; which of them a plan needs is the planner's.
const (
	CheckLeader    Check = "one-leader"
	CheckMembers   Check = "members"
	CheckClusterID Check = "cluster-id"
	CheckAlarms    Check = "alarms"
	CheckRevision  Check = "revision"
	CheckHash      Check = "hash-equal"
	CheckContent   Check = "content"
	CheckCanary    Check = "canary"
	CheckOldWatch  Check = "old-watch"
	// CheckAPI is everything that stands on etcd, from the API servers to their pods.
	CheckAPI       Check = "api"
	CheckNextStart Check = "next-start"
	// CheckLasting asks each step whose effect has to last whether it is there still.
	CheckLasting Check = "lasting"
	// CheckSteps demands that no step was given up; it believes what was found before it.
	CheckSteps  Check = "steps"
	CheckSource Check = "source"
	// CheckDataPlane tells how far a canary's pods have come.
	CheckDataPlane Check = "data-plane"
	// CheckHooks demands that the operator's commands have succeeded.
	CheckHooks Check = "hooks"
	// CheckFinished demands that all steps were done: each has waited for its own effect.
	CheckFinished Check = "finished"
	// CheckApplications asks those of salvor.yaml.
	CheckApplications Check = "applications"
	// CheckVelero only names its newest backups.
	CheckVelero Check = "velero"
)

// recoveryChecks are those of a recovery of etcd.
func recoveryChecks() []Check {
	return []Check{CheckLeader, CheckMembers, CheckClusterID, CheckAlarms, CheckRevision, CheckHash, CheckContent, CheckCanary, CheckOldWatch,
		CheckAPI, CheckNextStart, CheckSteps, CheckSource}
}

// taskChecks are those of a task that names no others.
func taskChecks() []Check { return []Check{CheckLasting, CheckSteps} }

// Checks are what the verdict of this plan consists of. A plan that names none, as those
// of earlier versions do, has those of its kind.
func (p Plan) Checks() []Check {
	switch {
	case len(p.Expect.Checks) > 0:
		return p.Expect.Checks
	case p.Task != "":
		return taskChecks()
	}
	return recoveryChecks()
}

// moreChecks are those that follow from a plan's steps and configuration.
func (p Plan) moreChecks() (out []Check) {
	has := func(k action.Kind) bool {
		return slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Action.Kind() == k })
	}
	if has(action.KindReaddressFiles) {
		out = append(out, CheckLasting)
	}
	if has(action.KindRunHook) {
		out = append(out, CheckHooks)
	}
	if p.Task.WayBack() != "" || p.Task == TaskPool {
		out = append(out, CheckFinished)
	}
	if has(action.KindWalkCanary) {
		out = append(out, CheckDataPlane)
	}
	if len(p.Expect.APIServers) > 0 && len(p.Config.Applications) > 0 {
		out = append(out, CheckApplications)
	}
	if p.Stale() {
		out = append(out, CheckVelero)
	}
	return out
}

// Living is a plan without steps, which expects all of a configuration to be well.
func Living(cfg cluster.Config) Plan {
	p := Plan{Config: cfg}
	for _, m := range cfg.Members {
		p.Expect.Members = append(p.Expect.Members, m.Name)
	}
	for _, n := range cfg.Kubernetes.Nodes {
		p.Expect.Nodes = append(p.Expect.Nodes, n.NodeName())
	}
	for _, n := range cfg.APIServers() {
		p.Expect.APIServers = append(p.Expect.APIServers, n.API)
	}
	p.Expect.Checks = append(p.moreChecks(), CheckLeader, CheckMembers, CheckAlarms, CheckHash, CheckAPI)
	return p
}
