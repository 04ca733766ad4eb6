package standby

import (
	"cmp"
	"context"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/balancer"
	"github.com/salvor-project/salvor/internal/workflow/gather"
	"github.com/salvor-project/salvor/internal/workflow/nodes"
)

// Ready checks that a takeover can succeed, before anything is fenced. It fails if Status reports an
// obstacle, a host is locked, or a load balancer's configuration cannot be changed.
func (s *Standby) Ready(ctx context.Context) (Status, error) {
	s.tryRefresh(ctx)
	now, err := s.Status(ctx)
	if now.Serves {
		now.Obstacles = append(now.Obstacles, ServingText())
	}
	if err != nil || len(now.Obstacles) > 0 {
		return now, cmp.Or(err, workflow.Refuse(now.Obstacles))
	}
	fleet, err := s.w.Fleet(s.JoinedConfig())
	if err != nil {
		return now, err
	}
	defer fleet.Close()
	if err := workflow.Lock(ctx, fleet, "takeover"); err != nil {
		return now, err
	}
	pools, err := balancer.Pools(ctx, fleet)
	if err != nil {
		return now, i18n.WithHint(err, "if a host is lost, specify it with --gone")
	}
	for _, h := range fleet.Hosts() {
		if _, changes := pools[h.Name]; !changes {
			continue
		}
		if pool, err := balancer.PoolOn(ctx, h, fleet.Config); err != nil || pool.Refused != "" {
			return now, cmp.Or(err, workflow.Refuse([]i18n.Text{i18n.New("standby.haproxy",
				"%s: HAProxy rejects its current configuration file, so it could not be switched to the standby: %s",
				h.Name, i18n.Recorded(pool.Refused, pool.RefusedText))}))
		}
	}
	return now, nil
}

// tryRefresh refreshes the copy if it can. The vault may have been lost along with the primary.
func (s *Standby) tryRefresh(ctx context.Context) {
	if err := s.Refresh(ctx); err != nil {
		s.w.Progress.Print("%s", i18n.New("standby.unrefreshed", "The vault may have newer data than the copy: %s", err))
	}
}

// JoinedConfig returns the standby's configuration plus the primary's load balancers and workers. They are
// added only if Salvor manages a load balancer that can redirect the workers.
func (s *Standby) JoinedConfig() cluster.Config {
	cfg, primary := s.Own, s.Primary
	cfg.Hosts, cfg.Kubernetes.Nodes, cfg.Balancer = slices.Clone(cfg.Hosts), slices.Clone(cfg.Kubernetes.Nodes), primary.Balancer
	cfg.Balancer.Hosts = nil
	cfg.Snapshots = nil // the standby's own data is never restored
	for _, h := range primary.Hosts {
		if !h.Gone && !primary.IsControlPlane(h.Name) && slices.Contains(primary.Balancer.Hosts, h.Name) {
			cfg.Balancer.Hosts, cfg.Kubernetes.LoadBalancer = append(cfg.Balancer.Hosts, h.Name), primary.Kubernetes.LoadBalancer
		}
	}
	for _, h := range primary.Hosts {
		if _, known := cfg.Host(h.Name); known || h.Gone || primary.IsControlPlane(h.Name) || cfg.Balancer.Hosts == nil {
			continue
		}
		if n, is := primary.Node(h.Name); is {
			cfg.Kubernetes.Nodes = append(cfg.Kubernetes.Nodes, n)
		}
		cfg.Hosts = append(cfg.Hosts, h)
	}
	return cfg
}

// PlanFence makes the first plan of a takeover, for the primary's fleet. off lists the hosts that
// cannot be disabled now because they do not respond.
func (s *Standby) PlanFence(ctx context.Context, fleet *rpc.Fleet, now Status, caseName string) (p plan.Plan, off []string, err error) {
	cfg, answering, hooks := s.Primary, nodes.Boots(ctx, fleet), map[string]action.RunHook{}
	hookHost, notes := cmp.Or(cfg.Hooks.Host, cfg.LocalHost().Name), []i18n.Text{now.Text(), plan.TakeoverWarning()}
	if len(cfg.Kubernetes.Nodes) == len(cfg.APIServers()) {
		// A search verifies each worker against a control plane node, and those may all be lost.
		notes = append(notes, i18n.Textf("%s lists no workers. Restart their kubelets after the takeover.", s.Own.Standby.Of))
	}
	var up []string
	for _, h := range cfg.ControlPlanes().Hosts {
		ports := nodes.Ports(cfg, h)
		switch {
		case answering[h.Name].Boot != "":
			up, notes = append(up, h.Name), append(notes, i18n.New("warning.first-answers",
				"%s still responds and may have newer data. `salvor diagnose --config %s` may find a better option.", h.Name, cmdline.QuoteShell(s.Own.Standby.Of)))
			continue
		case h.Gone && len(nodehealth.Probe(ctx, ports)) > 0:
			return p, nil, workflow.Refuse([]i18n.Text{i18n.New("standby.not-gone", "%s is declared gone, but it still responds.", h.Name)})
		case h.Gone: // nothing to fence
		case len(cfg.Hooks.Fence) == 0 || hookHost == "":
			return p, nil, workflow.Refuse([]i18n.Text{i18n.New("standby.silent",
				"%[1]s does not respond, which does not prove that it is powered off. Configure hooks.fence and hooks.host for the primary, or power it off and add --gone %[1]s.", h.Name)})
		default:
			command, err := nodes.Hook(cfg, h, cfg.Hooks.Fence)
			if err != nil {
				return p, nil, err
			}
			hooks[h.Name] = action.RunHook{Command: command, Silences: slices.Sorted(maps.Values(ports))}
		}
		off = append(off, h.Name)
	}
	p, err = plan.Fence(cfg, up, hooks, hookHost, caseName, notes...)
	return p, off, cmp.Or(ctx.Err(), err)
}

// MarkFenced records a fence. Follow disables the hosts in off when they come back. Pass them only
// once the whole fence is in place. Until then the standby is not serving, so a primary that comes
// back is the only control plane.
func (s *Standby) MarkFenced(off []string) error {
	return s.recordFence(time.Now().UTC(), off)
}

func (s *Standby) recordFence(fenced time.Time, pending []string) error {
	return s.stateDir.Change(func(x *State) error {
		x.Fenced, x.Case, x.Pending = fenced, "", pending
		return nil
	})
}

// MarkRestoring ties the second plan to the fence. It fails if the fence has been lifted.
func (s *Standby) MarkRestoring(caseName string) error {
	return s.stateDir.Change(func(x *State) error {
		x.Case = caseName
		if x.Fenced.IsZero() {
			return i18n.Errorf("%w: the fence has been lifted", workflow.ErrStale)
		}
		return nil
	})
}

// PlanTakeover makes the second plan, which restores the copy. fleet has the hosts of JoinedConfig.
func (s *Standby) PlanTakeover(ctx context.Context, fleet *rpc.Fleet, caseName string) (plan.Plan, error) {
	s.tryRefresh(ctx) // pick up what was shipped before the fence
	have, err := s.stateDir.Read()
	if err != nil {
		return plan.Plan{}, err
	}
	if identity, err := backup.Identity(ctx, fleet); err != nil || identity.KubeSystemUID == have.KubeSystemUID { // check again, now that the hosts are locked
		return plan.Plan{}, cmp.Or(err, workflow.Refuse([]i18n.Text{ServingText()}))
	}
	pools, err := balancer.Pools(ctx, fleet)
	if err != nil {
		return plan.Plan{}, err
	}
	to, _ := s.Own.Host(s.Own.Members[0].Host)
	path := filepath.Join(to.FetchedPath(), caseName, cluster.ReplayedName(have.At))
	content := transport.Content{Size: have.Bytes, SHA256: have.SHA256, Open: func(context.Context) (io.ReadCloser, error) { return os.Open(s.stateDir.Copy(have)) }}
	if err := gather.UploadSnapshot(ctx, s.w, fleet, to.Name, content, path, func() {}); err != nil {
		return plan.Plan{}, err
	}
	origin := cluster.SnapshotOrigin{Source: s.stateDir.Copy(have), At: have.At.UTC().Truncate(time.Second), Replayed: true}
	staged := cluster.StagedFile{Host: to.Name, Path: path, Origin: origin}
	seen := gather.Diagnose(ctx, s.w, fleet, staged)
	seen.Takeover = &plan.Takeover{At: have.At, Pools: pools}
	for _, n := range s.Primary.APIServers() {
		seen.Takeover.Nodes = append(seen.Takeover.Nodes, n.NodeName())
	}
	if _, err := s.w.SaveObservation(caseName, seen); err != nil {
		return plan.Plan{}, err
	}
	return gather.Plan(ctx, s.w, fleet, seen, caseName, staged.Source())
}

// PlanUnfence makes the plan that lets the primary run again. It refuses if the standby is serving
// the primary's data.
func (s *Standby) PlanUnfence(ctx context.Context, caseName string) (plan.Plan, error) {
	switch now, err := s.Status(ctx); {
	case err != nil:
		return plan.Plan{}, err
	case !now.identified:
		return plan.Plan{}, workflow.Refuse(now.Obstacles)
	case now.Serves:
		return plan.Plan{}, i18n.WithHint(workflow.Refuse([]i18n.Text{ServingText()}), "two control planes must never serve the same cluster: undo the takeover with `salvor case rollback` first")
	}
	return plan.Unfence(s.Primary, caseName)
}

// MarkUnfenced clears the fence, so that Follow refreshes the copy again.
func (s *Standby) MarkUnfenced() error {
	return s.recordFence(time.Time{}, nil)
}
