package workflow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/agent"
	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/diagnose"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/node"
	"github.com/salvor-project/salvor/internal/outage"
	"github.com/salvor-project/salvor/internal/plan"
	"github.com/salvor-project/salvor/internal/say"
	"github.com/salvor-project/salvor/internal/standby"
)

// guard disables one machine as soon as it answers, while that is pending.
func (s *Standby) guard(ctx context.Context, h cluster.Host) {
	for told := false; pause(ctx, 300*time.Millisecond); {
		state, _ := s.folder.Read() // Follow tells of it
		if at := sshdOf(h); !slices.Contains(state.Pending, h.Name) || at != "" && !outage.Listen(ctx, map[string]string{at: at})[at] {
			continue
		}
		if err := s.disable(ctx, h, state); err == nil {
			s.notify(ctx, s.First, agent.Event{Event: "fenced", Subject: h.Name}, say.New("standby.disabled", h.Name))
		} else if pause(ctx, 2*time.Second) && !told && (sshdOf(h) != "" || !errors.Is(err, ErrUnseen)) {
			told = s.notify(ctx, s.First, agent.Event{Event: "fenced", Subject: h.Name, Severity: string(diagnose.Critical)}, say.New("standby.undisabled", h.Name, err))
		}
	}
}

func (s *Standby) disable(ctx context.Context, h cluster.Host, state standby.State) error {
	cfg := s.First
	cfg.Hosts = []cluster.Host{h} // the others may be off, and nobody waits for them
	fleet, err := s.Fleet(cfg)
	if err != nil {
		return err
	}
	defer fleet.Close()
	_, err = s.unattended(ctx, fleet, "approved with the takeover of "+state.Fenced.Format(time.RFC3339), func(name string) (plan.Plan, error) {
		if err := fleet.Hosts()[0].Reach(ctx); err != nil {
			return plan.Plan{}, fmt.Errorf("%w: %w", ErrUnseen, err)
		}
		if err := s.joinedSince(ctx, h.Name, state.Served); err != nil {
			return plan.Plan{}, err
		}
		return plan.Fence(s.First, []string{h.Name}, nil, "", name)
	}, nil)
	if err != nil {
		return err
	}
	return s.folder.Change(func(x *standby.State) error {
		x.Pending = slices.DeleteFunc(x.Pending, func(name string) bool { return name == h.Name })
		return nil
	})
}

// joinedSince refuses a machine that was installed anew, as a member of the standby's etcd.
// A standby that has served and is silent may have such a member; one in the middle of its
// takeover is down, and has none.
func (s *Standby) joinedSince(ctx context.Context, name string, served bool) error {
	fleet, err := s.Fleet(s.Own)
	if err != nil {
		return err
	}
	defer fleet.Close()
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	_, _, live, err := backup.Living(ctx, fleet)
	if served && !live.Members.OK {
		return errors.Join(errors.New("the standby does not say whether it has joined"), err)
	}
	for _, m := range s.First.Members {
		if _, is := etcd.ByPeerURLs(live.Members.Value, m.PeerURLs); is && m.Host == name {
			return errors.New("it has joined the standby, and is left alone")
		}
	}
	return nil
}

// GateUnit gives the unit that keeps the first one's machines from starting after a takeover.
func (s *Standby) GateUnit() (string, error) {
	state, err := s.folder.Read()
	if err != nil || state.KubeSystemUID == "" {
		return "", cmp.Or(err, s.refuse([]say.Text{say.New("standby.no-copy")}))
	}
	g := standby.Gate{KubeSystemUID: state.KubeSystemUID}
	for _, n := range s.Own.APIServers() {
		server, err := serverOf(s.Own, n)
		if err != nil {
			return "", err
		}
		g.APIs = append(g.APIs, "https://"+server.Address)
	}
	var units []string
	for _, n := range s.First.APIServers() {
		g.Kubeconfig, units = cmp.Or(g.Kubeconfig, n.Kubeconfig), append(units, n.Unit())
		for _, r := range cluster.Roles() {
			units = append(units, n.Component(r).Systemd)
		}
	}
	for _, m := range s.First.Members {
		units = append(units, m.Run.Systemd)
	}
	if g.Kubeconfig == "" || len(g.APIs) == 0 {
		return "", errors.New("the gate needs an API server in the standby's salvor.yaml, and one with a kubeconfig in the first one's")
	}
	units = slices.DeleteFunc(units, func(u string) bool { return u == "" })
	for i, u := range units {
		units[i] = node.UnitName(u)
	}
	slices.Sort(units)
	return g.Unit(slices.Compact(units)), nil
}
