package plan

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/action"
)

// The tasks of power.
const (
	// TaskPowerOff stops the cluster and its machines.
	TaskPowerOff Task = "power-off"
	// TaskPowerOn starts whatever of it is stopped.
	TaskPowerOn Task = "power-on"
	// TaskReboot does both to some machines, one after another.
	TaskReboot Task = "reboot"
)

// Stop is what a stop goes by.
type Stop struct {
	// Lives are the machines that answer.
	Lives map[string]action.Life
	// Stateful and System are the UIDs of the pods that stop second and last, by node.
	Stateful, System map[string][]string
	// Ready are those that were so At the time of the look.
	Ready map[string][]string
	At    time.Time
	Grace cluster.Duration
	// Through is a machine whose API server answers; may be empty.
	Through string
	// Force goes on after steps that fail.
	Force bool
	Notes []i18n.Text
}

// PowerOff makes the plan that stops all machines that answer.
func PowerOff(cfg cluster.Config, o Stop, caseName string) (Plan, error) {
	var s sequence
	if s.halt(cfg, o, slices.Sorted(maps.Keys(o.Lives)), false); o.Force {
		s.spare(0)
	}
	return Compose(TaskPowerOff, cfg, caseName, s.steps, o.Notes...)
}

// Reboot makes the plan in which each machine is back before the next one goes.
func Reboot(cfg cluster.Config, o Stop, hosts []string, caseName string) (Plan, error) {
	var s sequence
	for _, h := range hosts {
		if cfg.HasMember(h) { // another may have failed meanwhile
			s.awaitMembers(cfg, cfg.Machines(), "before."+h)
		}
		s.halt(cfg, o, []string{h}, true)
		s.then(h, h, action.AwaitBoot{Life: o.Lives[h]})
		s.then(h, h, action.Wake{})
		s.serveAgain(cfg, []string{h}, o.Through)
		if n, is := cfg.Node(h); is && o.Through != "" {
			s.then(o.Through, h, action.AwaitPods{Node: n.NodeName(), UIDs: o.Ready[n.NodeName()], Since: o.At})
		}
	}
	return Compose(TaskReboot, cfg, caseName, s.steps, o.Notes...)
}

// PowerOn makes the plan that starts a cluster from any point of a stop. Hooks are those of
// the machines that do not answer. One that stays away keeps no other from starting.
func PowerOn(cfg cluster.Config, hooks map[string]action.SwitchOn, hookHost, caseName string) (Plan, error) {
	var s sequence
	var notes []i18n.Text
	var workers []StepID
	hosts := cfg.Machines()
	for _, h := range hosts {
		if on, off := hooks[h]; len(on.Command) > 0 {
			s.steps = append(s.steps, step(hookHost, h, on))
		} else if off {
			notes = append(notes, i18n.New("warning.power-by-hand", h))
		}
	}
	for _, h := range hosts {
		s.steps = append(s.steps, OneAfterAnother(h, action.AwaitBoot{}, action.Wake{})...)
		if woken := s.steps[len(s.steps)-1].ID; cfg.IsControlPlane(h) {
			s.last = append(s.last, woken)
		} else {
			workers = append(workers, woken)
		}
	}
	through := ""
	for _, n := range cfg.APIServers() {
		if slices.Contains(hosts, n.Host) {
			through = cmp.Or(through, n.Host)
		}
	}
	s.serveAgain(cfg, hosts, through, workers...)
	for i, x := range s.steps {
		s.steps[i].Spare = x.Action.Traits().Spare == action.Dispensable
	}
	return Compose(TaskPowerOn, cfg, caseName, s.steps, notes...)
}

// halt stops the kubelets first, which would start again what is stopped, and then the
// controllers, which would evict from silent nodes.
func (s *sequence) halt(cfg cluster.Config, o Stop, hosts []string, reboot bool) {
	if nodes := nodesOn(cfg, hosts); o.Through != "" && len(nodes) > 0 {
		s.then(o.Through, hosts[0], action.Cordon{Nodes: nodes})
	}
	s.haltRoles(cfg, o, hosts, action.RoleKubelet)
	s.haltRoles(cfg, o, hosts, cluster.RoleControllerManager, cluster.RoleScheduler)
	var waves [3][]Step
	var off []Step
	for _, h := range hosts {
		off = append(off, step(h, h, action.SwitchOff{Life: o.Lives[h], Reboot: reboot}))
		n, is := cfg.Node(h)
		later := [][]string{o.Stateful[n.NodeName()], o.System[n.NodeName()]}
		for i, wave := range []string{"stateless", "stateful", "system"} {
			if is && (i == 0 || len(later[i-1]) > 0) {
				waves[i] = append(waves[i], step(h, wave+"."+h, action.HaltPods{Life: o.Lives[h], Wave: wave, Except: slices.Concat(later[i:]...), Grace: o.Grace}))
			}
		}
	}
	for _, wave := range waves {
		s.together(wave)
	}
	s.haltRoles(cfg, o, hosts, cluster.RoleAPIServer)
	s.haltRoles(cfg, o, hosts, action.RoleEtcd)
	s.together(off)
}

func (s *sequence) haltRoles(cfg cluster.Config, o Stop, hosts []string, roles ...cluster.Role) {
	var all []Step
	for _, h := range hosts {
		n, isNode := cfg.Node(h)
		for _, r := range roles {
			if r == action.RoleKubelet && isNode || r == action.RoleEtcd && cfg.HasMember(h) || n.Component(r) != (cluster.Component{}) {
				all = append(all, step(h, string(r)+"."+h, action.Halt{Life: o.Lives[h], Role: r}))
			}
		}
	}
	s.together(all)
}

// serveAgain waits for the API servers and nodes of some machines, and uncordons these,
// which does not wait for the late steps.
func (s *sequence) serveAgain(cfg cluster.Config, hosts []string, through string, late ...StepID) {
	var apis []Step
	var urls []string
	for _, n := range cfg.APIServers() {
		if h, _ := cfg.Host(n.Host); !h.Gone {
			urls = append(urls, n.API)
		}
		if slices.Contains(hosts, n.Host) {
			apis = append(apis, step(n.Host, n.Host, action.AwaitAPI{}))
		}
	}
	s.together(apis)
	if nodes := nodesOn(cfg, hosts); through != "" && len(nodes) > 0 {
		s.then(through, "lift."+hosts[0], action.Cordon{Nodes: nodes, Lift: true})
		s.last = append(s.last, late...)
		s.then(through, hosts[0], action.AwaitNodes{Nodes: nodes, APIServers: len(urls), URLs: urls, All: true})
	}
	s.awaitMembers(cfg, hosts, "after") // last, since no run goes on without it
}

// awaitMembers has those of some machines answer with a quorum behind them.
func (s *sequence) awaitMembers(cfg cluster.Config, hosts []string, when string) {
	all := eachMember(cfg, hosts, func(m string) action.Action { return action.AwaitQuorum{Member: m, Voters: len(cfg.Members)/2 + 1} })
	for i := range all {
		all[i].ID += StepID("." + when)
	}
	s.together(all)
}

func nodesOn(cfg cluster.Config, hosts []string) (names []string) {
	for _, h := range hosts {
		if n, is := cfg.Node(h); is {
			names = append(names, n.NodeName())
		}
	}
	return names
}

// Forced tells a stop that nothing may hold up, not even a machine without room for a journal.
func (p Plan) Forced() bool { return p.Task == TaskPowerOff && p.Steps[0].Spare }

// DespiteFullDisks tells such a stop, and the start that has to follow it: neither is resumed, so
// they do without mirrors, and without a lock that cannot be written.
func (p Plan) DespiteFullDisks() bool { return p.Forced() || p.Task == TaskPowerOn }
