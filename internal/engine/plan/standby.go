package plan

import (
	"maps"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// The tasks for failover to a standby.
const (
	// TaskFence disables the primary control plane, so that its standby can take over.
	TaskFence Task = "fence-control-plane"
	// TaskUnfence enables a fenced control plane again.
	TaskUnfence Task = "unfence-control-plane"
	// TaskPool changes the servers of the load balancer.
	TaskPool Task = "set-pool"
)

// Fence returns a plan that disables the control plane on the hosts in up, so that it stays down
// after a reboot too. The hooks power off the other hosts.
func Fence(cfg cluster.Config, up []string, hooks map[string]action.RunHook, hookHost, caseName string, notes ...i18n.Text) (Plan, error) {
	var s sequence
	var off []Step
	for _, h := range slices.Sorted(maps.Keys(hooks)) {
		off = append(off, step(hookHost, h, hooks[h]))
	}
	s.together(off)
	s.together(disableAll(cfg, up))
	return Compose(TaskFence, cfg, caseName, s.steps, notes...)
}

// disableAll returns the steps that disable every control plane component and member on hosts.
func disableAll(cfg cluster.Config, hosts []string) []Step {
	return slices.Concat(
		eachComponent(cfg, hosts, func(r cluster.Role) action.Action { return action.DisableComponent{Role: r} }),
		eachMember(cfg, hosts, func(m string) action.Action { return action.StopMember{Member: m} }))
}

// Unfence returns a plan that undoes Fence.
func Unfence(cfg cluster.Config, caseName string) (Plan, error) {
	var s sequence
	s.together(eachMember(cfg, cfg.ClusterHosts(), func(m string) action.Action { return action.StartMember{Member: m} }))
	s.together(eachComponent(cfg, cfg.ClusterHosts(), func(r cluster.Role) action.Action { return action.EnableComponent{Role: r} }))
	for _, n := range cfg.APIServers() {
		if slices.Contains(cfg.ClusterHosts(), n.Host) {
			s.then(n.Host, n.Host, action.AwaitAPI{})
		}
	}
	return Compose(TaskUnfence, cfg, caseName, s.steps)
}

func eachComponent(cfg cluster.Config, hosts []string, do func(cluster.Role) action.Action) (out []Step) {
	for _, n := range cfg.Kubernetes.Nodes {
		for _, r := range cluster.Roles() {
			if slices.Contains(hosts, n.Host) && hasComponent(n, r) {
				out = append(out, step(n.Host, string(r)+"."+n.Host, do(r)))
			}
		}
	}
	return out
}

// eachMember returns one step for every member on hosts. do receives the member's name.
func eachMember(cfg cluster.Config, hosts []string, do func(string) action.Action) (out []Step) {
	for _, m := range cfg.Members {
		if slices.Contains(hosts, m.Host) {
			out = append(out, step(m.Host, m.Name, do(m.Name)))
		}
	}
	return out
}

// Pools holds the load balancer changes, by host.
type Pools map[string]action.SetPool

// Plan returns a plan that applies the changes one host at a time.
func (p Pools) Plan(cfg cluster.Config, caseName string) (Plan, error) {
	var s sequence
	for _, h := range slices.Sorted(maps.Keys(p)) {
		s.then(h, h, p[h])
	}
	return Compose(TaskPool, cfg, caseName, s.steps)
}

// SwitchServer returns a plan that enables or disables one server of a load balancer.
func SwitchServer(cfg cluster.Config, host string, a action.SwitchServer, caseName string) (Plan, error) {
	return Compose(TaskPool, cfg, caseName, []Step{step(host, host, a)})
}

// Takeover describes the rebuild of a standby from the primary's data.
type Takeover struct {
	// At is the point in time that the data reflects.
	At    time.Time
	Pools Pools
	// Nodes are the primary's control plane nodes.
	Nodes []string
}

// adopt marks c as the source of a takeover. Its loss is unknown, because the standby cannot tell what
// the primary wrote after the copy was taken.
func (t Takeover) adopt(c selection.Candidate) selection.Candidate {
	if c.Integrity != selection.Unusable {
		c.Why = i18n.New(standbyCopy, "This is the standby's copy of the primary control plane.")
	}
	unknown := cluster.Unknown[int64]("the primary may have newer writes")
	c.At, c.Loss = t.At, selection.Loss{Revisions: unknown, Objects: unknown, Since: t.At, UnknownPods: c.Loss.UnknownPods}
	return c
}

// redirect points the load balancer at the standby. It must wait until the standby's own data is
// replaced, because a kubelet terminates every pod that its API server does not know.
func (b rebuilder) redirect(after StepID) StepID {
	if t := b.choices.Takeover; t != nil {
		for _, h := range slices.Sorted(maps.Keys(t.Pools)) {
			after = b.add(h, h, t.Pools[h], after)
		}
		b.plan.Loss = b.plan.Source.Loss
		if len(t.Pools) == 0 {
			b.warn("warning.redirect",
				"You must point the cluster's address at the standby after verification passes, and away from it before a rollback. A kubelet terminates any pod that its API server does not know.")
		}
	}
	return after
}
