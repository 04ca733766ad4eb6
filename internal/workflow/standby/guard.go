package standby

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/balancer"
	"github.com/salvor-project/salvor/internal/workflow/nodes"
	"github.com/salvor-project/salvor/internal/workflow/notify"
)

// guard disables a host of the primary as soon as it responds, if it is still pending from a fence.
func (s *Standby) guard(ctx context.Context, h cluster.Host) {
	for alerted := false; wait.Sleep(ctx, 300*time.Millisecond) == nil; {
		state, _ := s.stateDir.Read() // Follow reports the error
		sshd := nodes.SSHAddress(h)   // empty behind a jump host, where it cannot be probed
		if !slices.Contains(state.Pending, h.Name) || sshd != "" && !nodehealth.Probe(ctx, map[string]string{sshd: sshd})[sshd] {
			continue
		}
		err := s.disable(ctx, h, state)
		stillOff := sshd == "" && errors.Is(err, workflow.ErrUnobserved)
		if err == nil {
			e := notify.Event{Event: "fenced", Subject: h.Name}
			if alerted {
				e, alerted = notify.Critical("fenced-recovery", h.Name), false
			}
			s.alerts.Send(ctx, e, i18n.New("standby.disabled", "%s has come back, and its control plane is disabled.", h.Name))
		} else if wait.Sleep(ctx, 2*time.Second) == nil && !alerted && !stillOff {
			alerted = s.alerts.Send(ctx, notify.Critical("fenced", h.Name),
				i18n.New("standby.undisabled", "%s may be back, but is not disabled yet: %s", h.Name, err))
		}
	}
}

// disable disables the control plane on a host of the primary, and takes the host off the pending list.
func (s *Standby) disable(ctx context.Context, h cluster.Host, state State) error {
	cfg := s.Primary
	cfg.Hosts = []cluster.Host{h} // the other hosts may be off, so do not wait for them
	fleet, err := s.w.Fleet(cfg)
	if err != nil {
		return err
	}
	defer fleet.Close()
	_, err = s.w.RunUnattended(ctx, fleet, "approved with the takeover of "+state.Fenced.Format(time.RFC3339), func(name string) (plan.Plan, error) {
		if err := fleet.Hosts()[0].Reach(ctx); err != nil {
			return plan.Plan{}, i18n.Errorf("%w: %w", workflow.ErrUnobserved, err)
		}
		if err := s.checkStillPrimary(ctx, fleet, h.Name, state.ClusterID); err != nil {
			return plan.Plan{}, err
		}
		return plan.Fence(s.Primary, []string{h.Name}, nil, "", name)
	}, nil)
	if err != nil {
		return err
	}
	return s.stateDir.Change(func(x *State) error {
		x.Pending = slices.DeleteFunc(x.Pending, func(name string) bool { return name == h.Name })
		return nil
	})
}

// checkStillPrimary refuses to disable a host that may have been reinstalled as a member of the
// standby's etcd. It checks the standby's member list, or else the cluster ID on the host's disk.
func (s *Standby) checkStillPrimary(ctx context.Context, fleet *rpc.Fleet, name, primaryClusterID string) error {
	i := slices.IndexFunc(s.Primary.Members, func(m cluster.Member) bool { return m.Host == name })
	if i < 0 {
		return nil
	}
	if members, known := s.members(ctx); known {
		if _, is := etcd.ByPeerURLs(members, s.Primary.Members[i].PeerURLs); is {
			return i18n.Errorf("the host has joined the standby, so it is not disabled")
		}
		return nil
	}
	m, _ := workflow.Observe(ctx, fleet, s.w.ObserveTimeout(), observe.HashNone).Facts.Member(s.Primary.Members[i].Name)
	if own := m.Disk.Value.ClusterID; !own.OK || own.Value.String() != primaryClusterID {
		return i18n.Errorf("the standby is not responding and the host does not have the primary's data, so it may have joined the standby")
	}
	return nil
}

// members returns the member list of the standby's etcd, from the first member that responds.
func (s *Standby) members(ctx context.Context) (all []cluster.MemberEntry, known bool) {
	fleet, err := s.w.Fleet(s.Own)
	if err != nil {
		return nil, false
	}
	defer fleet.Close()
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	var once sync.Once
	var wg sync.WaitGroup
	for _, m := range s.Own.Members {
		at, _ := fleet.Host(m.Host) // the host comes from the configuration
		wg.Go(func() {
			if live, _ := at.Live(ctx, s.Own, m.Name); live.Value.Members.OK {
				once.Do(func() { all, known = live.Value.Members.Value, true; cancel() })
			}
		})
	}
	wg.Wait()
	return all, known
}

// GateUnit returns the systemd unit that keeps the primary from starting after a takeover.
func (s *Standby) GateUnit() (string, error) {
	state, err := s.stateDir.Read()
	if err != nil || state.KubeSystemUID == "" {
		return "", cmp.Or(err, workflow.Refuse([]i18n.Text{noCopyText()}))
	}
	g := Gate{KubeSystemUID: state.KubeSystemUID}
	for _, n := range s.Own.APIServers() {
		server, err := balancer.ServerOf(n, true)
		if err != nil {
			return "", err
		}
		g.APIs = append(g.APIs, "https://"+server.Address)
	}
	var units []string
	for _, n := range s.Primary.APIServers() {
		g.Kubeconfig = cmp.Or(g.Kubeconfig, n.Kubeconfig)
		if n.HasKubelet() {
			units = append(units, n.Unit())
		}
		for _, r := range cluster.Roles() {
			units = append(units, n.Component(r).Systemd)
		}
	}
	for _, m := range s.Primary.Members {
		units = append(units, m.Run.Systemd)
	}
	if g.Kubeconfig == "" || len(g.APIs) == 0 {
		return "", i18n.Errorf("the gate needs an API server in the standby's salvor.yaml, and one with a kubeconfig in the primary's")
	}
	units = slices.DeleteFunc(units, func(u string) bool { return u == "" })
	for i, u := range units {
		units[i] = node.UnitName(u)
	}
	slices.Sort(units)
	return g.Unit(slices.Compact(units)), nil
}
