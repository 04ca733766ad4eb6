package plan

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
)

// Check is the name of one verification of a plan's result. The names are stable.
type Check string

// The checks that a plan can request. Package verify implements them, and each can produce several
// results in the verdict.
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
	// CheckAPI covers Kubernetes, from the API servers to the pods.
	CheckAPI       Check = "api"
	CheckNextStart Check = "next-start"
	// CheckLasting checks that the effects that must persist are still present.
	CheckLasting Check = "lasting"
	// CheckSteps requires that no step was skipped. It relies on the results of the checks before it.
	CheckSteps  Check = "steps"
	CheckSource Check = "source"
	// CheckDataPlane reports how far the canary pods got.
	CheckDataPlane Check = "data-plane"
	// CheckHooks requires the operator's hooks to have succeeded.
	CheckHooks Check = "hooks"
	// CheckFinished requires all steps to have finished. Each has already waited for its own effect.
	CheckFinished Check = "finished"
	// CheckApplications runs the application checks in salvor.yaml.
	CheckApplications Check = "applications"
	// CheckLinks requires each repaired node to work, from its runtime to the clients and controllers.
	CheckLinks Check = "links"
	// CheckVersions requires the control plane to have the version of a downgrade, and names the newer kubelets.
	CheckVersions Check = "versions"
	// CheckVelero only lists Velero's newest backups.
	CheckVelero Check = "velero"
)

func recoveryChecks() []Check {
	return []Check{CheckLeader, CheckMembers, CheckClusterID, CheckAlarms, CheckRevision, CheckHash, CheckContent, CheckCanary, CheckOldWatch,
		CheckAPI, CheckNextStart, CheckSteps, CheckSource}
}

func taskChecks() []Check { return []Check{CheckLasting, CheckSteps} }

// Checks returns the checks that make up the plan's verdict. A plan that lists none, such as one from
// an earlier version, gets the defaults for a task or a recovery.
func (p Plan) Checks() []Check {
	switch {
	case len(p.Expect.Checks) > 0:
		return p.Expect.Checks
	case p.Task != "":
		return taskChecks()
	}
	return recoveryChecks()
}

// extraChecks returns the additional checks that the plan's steps and configuration call for.
func (p Plan) extraChecks() (out []Check) {
	if p.HasStep(action.KindReaddressFiles) {
		out = append(out, CheckLasting)
	}
	if p.Downgrade != nil {
		out = append(out, CheckVersions)
	}
	if p.HasStep(action.KindRunHook) {
		out = append(out, CheckHooks)
	}
	if !p.Task.Resumable() || p.Task == TaskPool || p.Task == TaskProtect {
		out = append(out, CheckFinished)
	}
	if p.HasStep(action.KindWalkCanary) {
		out = append(out, CheckDataPlane)
	}
	if len(p.Expect.APIServers) > 0 && len(p.Config.Applications) > 0 {
		out = append(out, CheckApplications)
	}
	if p.RestoresOldData() {
		out = append(out, CheckVelero)
	}
	return out
}

// HealthCheck returns a plan without steps that expects everything in cfg to be healthy.
func HealthCheck(cfg cluster.Config) Plan {
	p := Plan{Config: cfg}
	for _, m := range cfg.Members {
		p.Expect.Members = append(p.Expect.Members, m.Name)
	}
	for _, n := range cluster.WithKubelet(cfg.Kubernetes.Nodes) {
		p.Expect.Nodes = append(p.Expect.Nodes, n.NodeName())
	}
	for _, n := range cfg.APIServers() {
		p.Expect.APIServers = append(p.Expect.APIServers, n.API)
	}
	p.Expect.Checks = append(p.extraChecks(), CheckLeader, CheckMembers, CheckAlarms, CheckHash, CheckAPI)
	return p
}
