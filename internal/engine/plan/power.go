package plan

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
)

// The tasks of `salvor cluster power`.
const (
	// TaskPowerOff stops the cluster and powers off its hosts.
	TaskPowerOff Task = "power-off"
	// TaskPowerOn starts every part of the cluster that is stopped.
	TaskPowerOn Task = "power-on"
	// TaskReboot reboots hosts one at a time.
	TaskReboot Task = "reboot"
)

// Shutdown holds the inputs for planning a shutdown or reboot.
type Shutdown struct {
	// BootSessions identifies the current boot of each host that responded.
	BootSessions map[string]action.BootSession
	// StatefulPods and SystemPods are the UIDs of the pods that stop second and last, by node.
	StatefulPods, SystemPods map[string][]string
	// ReadyPods lists, by node, the UIDs of the pods that were ready at the observation time At.
	ReadyPods map[string][]string
	At        time.Time
	Grace     cluster.Duration
	// Through is a host with a working API server. It may be empty.
	Through string
	// Force continues the shutdown after a step fails.
	Force bool
	Notes []i18n.Text
}

// PowerOff returns a plan that shuts down all hosts that responded.
func PowerOff(cfg cluster.Config, shutdown Shutdown, caseName string) (Plan, error) {
	var s sequence
	s.halt(cfg, shutdown, slices.Sorted(maps.Keys(shutdown.BootSessions)), false)
	if shutdown.Force {
		s.markOptional(0)
	}
	return Compose(TaskPowerOff, cfg, caseName, s.steps, shutdown.Notes...)
}

// Reboot returns a plan that reboots hosts, each once the previous one is back.
func Reboot(cfg cluster.Config, shutdown Shutdown, hosts []string, caseName string) (Plan, error) {
	var s sequence
	for _, h := range hosts {
		if cfg.HasMember(h) { // another member may have failed in the meantime
			s.awaitMembers(cfg, cfg.ClusterHosts(), "before."+h)
		}
		s.halt(cfg, shutdown, []string{h}, true)
		s.then(h, h, action.AwaitBoot{BootSession: shutdown.BootSessions[h]})
		s.then(h, h, action.Wake{})
		s.resumeService(cfg, []string{h}, shutdown.Through)
		if n, _ := cfg.Node(h); n.HasKubelet() && shutdown.Through != "" {
			s.then(shutdown.Through, h, action.AwaitPods{Node: n.NodeName(), UIDs: shutdown.ReadyPods[n.NodeName()], Since: shutdown.At})
		}
	}
	return Compose(TaskReboot, cfg, caseName, s.steps, shutdown.Notes...)
}

// PowerOn returns a plan that starts a cluster, however far its shutdown got. hooks has an entry for
// each host that does not respond. A host that stays down does not keep the others from starting.
func PowerOn(cfg cluster.Config, hooks map[string]action.SwitchOn, hookHost, caseName string) (Plan, error) {
	var s sequence
	var notes []i18n.Text
	var workers []StepID
	hosts := cfg.ClusterHosts()
	for _, h := range hosts {
		switchOn, isDown := hooks[h]
		if len(switchOn.Command) > 0 {
			s.steps = append(s.steps, step(hookHost, h, switchOn))
		} else if isDown {
			notes = append(notes, i18n.New("warning.power-by-hand", "Power on %s now: it is not responding, and hooks.powerOn is not set.", h))
		}
	}
	for _, h := range hosts {
		s.steps = append(s.steps, OneAfterAnother(h, action.AwaitBoot{}, action.Wake{})...)
		woken := s.steps[len(s.steps)-1].ID
		if cfg.IsControlPlane(h) {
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
	s.resumeService(cfg, hosts, through, workers...)
	for i, x := range s.steps {
		s.steps[i].Optional = x.Action.Traits().Optional == action.AlwaysOptional
	}
	return Compose(TaskPowerOn, cfg, caseName, s.steps, notes...)
}

// halt shuts hosts down. It stops the kubelets first, because they would restart whatever is stopped.
// The controllers are next, because they would evict pods from nodes that stop reporting.
func (s *sequence) halt(cfg cluster.Config, shutdown Shutdown, hosts []string, reboot bool) {
	if nodes := nodesOn(cfg, hosts); shutdown.Through != "" && len(nodes) > 0 {
		s.then(shutdown.Through, hosts[0], action.Cordon{Nodes: nodes})
	}
	s.haltRoles(cfg, shutdown, hosts, action.RoleKubelet)
	s.haltRoles(cfg, shutdown, hosts, cluster.RoleControllerManager, cluster.RoleScheduler)
	var waves [3][]Step
	var switchOffs []Step
	for _, h := range hosts {
		switchOffs = append(switchOffs, step(h, h, action.SwitchOff{BootSession: shutdown.BootSessions[h], Reboot: reboot}))
		n, _ := cfg.Node(h)
		// A wave stops all pods except those of the later waves. A later wave without pods is left out.
		laterWaves := [][]string{shutdown.StatefulPods[n.NodeName()], shutdown.SystemPods[n.NodeName()]}
		for i, wave := range []string{"stateless", "stateful", "system"} {
			if n.HasKubelet() && (i == 0 || len(laterWaves[i-1]) > 0) {
				waves[i] = append(waves[i], step(h, wave+"."+h, action.HaltPods{BootSession: shutdown.BootSessions[h], Wave: wave, Except: slices.Concat(laterWaves[i:]...), Grace: shutdown.Grace}))
			}
		}
	}
	for _, wave := range waves {
		s.together(wave)
	}
	s.haltRoles(cfg, shutdown, hosts, cluster.RoleAPIServer)
	s.haltRoles(cfg, shutdown, hosts, action.RoleEtcd)
	s.together(switchOffs)
}

func (s *sequence) haltRoles(cfg cluster.Config, shutdown Shutdown, hosts []string, roles ...cluster.Role) {
	var all []Step
	for _, h := range hosts {
		n, _ := cfg.Node(h)
		for _, r := range roles {
			if r == action.RoleKubelet && n.HasKubelet() || r == action.RoleEtcd && cfg.HasMember(h) || hasComponent(n, r) {
				all = append(all, step(h, string(r)+"."+h, action.Halt{BootSession: shutdown.BootSessions[h], Role: r}))
			}
		}
	}
	s.together(all)
}

// resumeService waits for the API servers on hosts, uncordons their nodes, and waits for those nodes.
// Only the wait for the nodes depends on the late steps; the uncordon does not.
func (s *sequence) resumeService(cfg cluster.Config, hosts []string, through string, late ...StepID) {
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
	s.awaitMembers(cfg, hosts, "after") // last, because the run stops if this fails
}

// awaitMembers waits until the members on hosts respond and have a quorum. idSuffix keeps the step
// IDs unique in a plan that waits more than once.
func (s *sequence) awaitMembers(cfg cluster.Config, hosts []string, idSuffix string) {
	all := eachMember(cfg, hosts, func(m string) action.Action { return action.AwaitQuorum{Member: m, Voters: quorumOf(len(cfg.Members))} })
	for i := range all {
		all[i].ID += StepID("." + idSuffix)
	}
	s.together(all)
}

func nodesOn(cfg cluster.Config, hosts []string) (names []string) {
	for _, h := range hosts {
		if n, _ := cfg.Node(h); n.HasKubelet() {
			names = append(names, n.NodeName())
		}
	}
	return names
}

// Forced reports whether the plan is a forced shutdown. Nothing may block one, not even a host
// without free space for the journal.
func (p Plan) Forced() bool { return p.Task == TaskPowerOff && p.Steps[0].Optional }

// ToleratesFullDisks reports whether the plan is a forced shutdown or a power-on. Neither can be
// resumed, so they run without journal mirrors, and without any lock that cannot be written.
func (p Plan) ToleratesFullDisks() bool { return p.Forced() || p.Task == TaskPowerOn }
