package workflow

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/engine/run/action"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/repair/rotate"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// Rotation is one half of the change of a CA, or of the service-account key.
type Rotation struct {
	SAKey, Completes bool
	// Early completes before all can be expected to have caught up.
	Early bool
}

// How long after its preparation a rotation may be completed: programs read certificates
// again every five minutes, and kubelets renew tokens within the hour.
const (
	caPatience = 10 * time.Minute
	saPatience = time.Hour
)

// PlanRotation makes its plan, and gives the files that Bring has to take to the machines.
func (w *Workflow) PlanRotation(ctx context.Context, fleet *rpc.Fleet, o Rotation, caseName string) (p plan.Plan, r plan.Rekeying, err error) {
	in, h, err := w.living(ctx, fleet)
	if err != nil {
		return p, r, err
	}
	all, err := collectKeys(ctx, fleet, nil, "")
	if err != nil {
		return p, r, err
	}
	prepare, complete, planner, patience := rotate.PrepareCA, rotate.CompleteCA, plan.RotateCA, caPatience
	if o.SAKey {
		prepare, complete, planner, patience = rotate.PrepareSAKey, rotate.CompleteSAKey, plan.RotateSAKey, saPatience
	}
	if o.Completes {
		prepare = complete
	}
	r = plan.Rekeying{Config: fleet.Config, Case: caseName, Through: h.Name, Completes: o.Completes}
	r.ChecksKubelets = slices.ContainsFunc(all, func(m *rotate.Machine) bool { return m.ChecksKubelets })
	r.Change, err = prepare(all, time.Now())
	if left := patience - time.Since(r.Since); err == nil && left > 0 && !o.Early {
		err = i18n.Errorf("programs may need %s more to take up what was prepared; --now does not wait", left.Round(time.Second))
	}
	if err = cmp.Or(err, whole(ctx, fleet, in, !o.SAKey)); err != nil {
		return p, r, i18n.Errorf("%w: %w", plan.ErrRefused, err)
	}
	if r.Edits = rotate.Edits(in, r.Old, r.Bundle, false); o.SAKey {
		r.Warnings = append(r.Warnings, rotate.Dead(in)[0])
	}
	p, err = planner(r)
	return p, r, err
}

// whole demands that all API servers answer, and that salvor.yaml has every control plane
// and, where kubelets need new files, every node.
func whole(ctx context.Context, fleet *rpc.Fleet, in *inventory.Inventory, kubelets bool) error {
	for _, n := range in.Nodes {
		_, plane := n.Labels["node-role.kubernetes.io/control-plane"]
		if (kubelets || plane) && !slices.ContainsFunc(fleet.Config.Kubernetes.Nodes, func(k cluster.Node) bool { return k.NodeName() == n.Name }) {
			return i18n.Errorf("node %s is not in salvor.yaml and would be locked out: add it (`salvor init --host`), or delete the node", n.Name)
		}
	}
	for _, h := range fleet.Hosts() {
		if n, _ := fleet.Config.Node(h.Name); n.API != "" && !h.Gone {
			if _, err := h.Get(ctx, fleet.Config, "/api/v1/namespaces/kube-system"); err != nil {
				return i18n.Errorf("the API server of %s: %w", h.Name, err)
			}
		}
	}
	return nil
}

// collectKeys asks all machines that are not gone; those that are bare make new files.
func collectKeys(ctx context.Context, fleet *rpc.Fleet, bare []string, kubeadm string) ([]*rotate.Machine, error) {
	hosts := slices.DeleteFunc(slices.Clone(fleet.Hosts()), func(h *rpc.Host) bool { return h.Gone })
	if len(hosts) == 0 {
		return nil, i18n.Errorf("all hosts of salvor.yaml are gone")
	}
	all, errs, began := make([]*rotate.Machine, len(hosts)), make([]error, len(hosts)), time.Now()
	var wg sync.WaitGroup
	for i, h := range hosts {
		wg.Go(func() {
			m, err := h.Keys(ctx, fleet.Config, map[bool]string{true: kubeadm}[slices.Contains(bare, h.Name)])
			if err == nil && (began.Sub(m.At) > certs.ClocksApart || time.Until(m.At) > certs.ClocksApart) {
				err = i18n.Errorf("its clock says %s: set the clocks first", m.At.UTC().Format(time.RFC3339))
			}
			if all[i] = m; err != nil {
				errs[i] = i18n.Errorf("%s: %w", h.Name, err)
			}
		})
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		return nil, i18n.WithHint(err, "every machine needs the new files; mark one that will not come back with gone: true in salvor.yaml")
	}
	return all, nil
}

// PlanNewCA makes the plan that replaces what is lost or has expired. From is the cluster's
// data, which control planes without any files need; it may be nil.
func (w *Workflow) PlanNewCA(ctx context.Context, fleet *rpc.Fleet, from *objects.Source, caseName string) (p plan.Plan, r plan.Rekeying, err error) {
	r = plan.Rekeying{Config: fleet.Config, Case: caseName, Restarts: plan.None}
	all, err := collectKeys(ctx, fleet, nil, "")
	if err != nil {
		return p, r, err
	}
	if r.Bare, err = barePlanes(ctx, fleet, all, from != nil); err != nil {
		return p, r, i18n.Errorf("%w: %w", plan.ErrRefused, err)
	}
	in := inventory.New()
	if from != nil {
		if in, err = from.Inventory(ctx); err != nil {
			return p, r, err
		}
	}
	if len(r.Bare) == 0 {
		r.Restarts = restarts(nil, Observe(ctx, fleet, w.budget(), observe.HashNone).Diagnosis)
	} else if len(in.Kubeadm) < 2 {
		return p, r, i18n.Errorf("this data has no readable ConfigMaps kubeadm-config and kubelet-config, from which a control plane's files are made")
	} else if all, err = collectKeys(ctx, fleet, r.Bare, strings.Join(in.Kubeadm, "\n---\n")); err != nil {
		return p, r, err
	}
	if r.Change, err = rotate.Replace(all, r.Bare, time.Now()); err != nil {
		return p, r, i18n.Errorf("%w: %w", plan.ErrRefused, err)
	}
	if r.Edits = rotate.Edits(in, r.Old, r.Bundle, false); len(r.Bare) > 0 {
		r.Warnings = append(r.Warnings, rotate.Dead(in)...)
	}
	p, err = plan.NewCA(r)
	return p, r, err
}

// barePlanes names the control planes without a CA: all or none.
func barePlanes(ctx context.Context, fleet *rpc.Fleet, all []*rotate.Machine, data bool) (bare []string, err error) {
	if h, err := fleet.API(ctx); err == nil {
		return nil, i18n.Errorf("the API server of %s works: `salvor certs rotate-ca prepare` changes the CA without an outage", h.Name)
	}
	has := ""
	for _, m := range all {
		if n, _ := fleet.Config.Node(m.Host); m.HasKeys {
			has = m.Host
		} else if n.API != "" {
			bare = append(bare, m.Host)
		}
	}
	switch {
	case len(bare) > 0 && has != "":
		return nil, i18n.Errorf("%s has lost its keys, but %s has not: recover with that one, and join the others again", bare[0], has)
	case len(bare) > 0 && slices.ContainsFunc(fleet.Config.Members, func(m cluster.Member) bool { return m.Run.StaticPod == "" }):
		return nil, i18n.Errorf("the control planes have no keys, and kubeadm makes none for an etcd that is not its own; a backup of Salvor has the old ones: `salvor vault put-back`")
	case len(bare) > 0 && !data:
		return nil, i18n.Errorf("the control planes have no keys. A backup of Salvor has the old ones: `salvor vault put-back`. Without one, name a snapshot with --from")
	}
	return bare, nil
}

// Bring takes the contents of new files to their machines, into Salvor's own folder.
func Bring(ctx context.Context, fleet *rpc.Fleet, r plan.Rekeying) error {
	for i, stage := range r.Stages {
		for name, files := range stage {
			h, err := fleet.Host(name)
			if err == nil {
				err = run.Bring(ctx, h, r.Brought(i), files)
			}
			if err != nil {
				return i18n.Errorf("%s: %w", name, err)
			}
		}
	}
	return nil
}

// stillAsRekeyed demands that new keys are taken back everywhere, and only while nothing
// builds on them: a part of the old trust would lock the cluster out.
func stillAsRekeyed(ctx context.Context, fleet *rpc.Fleet, p plan.Plan, journal []casefile.Entry) error {
	for _, s := range p.Steps {
		if a, ok := s.Action.(action.ReplaceFiles); !ok || a.Passing || casefile.Result(journal, s.ID, new(any)) != nil {
			continue
		}
		h, err := fleet.Host(s.Host)
		if err != nil {
			return err
		}
		if state, _, err := h.Done(ctx, p.Config, p.Case, s.Action); state != action.Yes {
			return i18n.Errorf("case %s %w: %s: %w", p.Case, plan.ErrNoWayBack, s.Host, cmp.Or(err, i18n.Errorf("its files have changed since; roll the later case back first")))
		}
	}
	return nil
}
