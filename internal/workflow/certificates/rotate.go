package certificates

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/repair/rotate"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/gather"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// Rotation selects one of the two phases of rotating the CA or the service account key.
type Rotation struct {
	SAKey, Completes bool
	// Early completes the rotation without waiting for all components to catch up.
	Early bool
}

// The minimum time between preparing and completing a rotation. Components reload certificates
// every five minutes, and kubelets renew tokens within an hour.
const (
	caRotationWait = 10 * time.Minute
	saRotationWait = time.Hour
)

// PlanRotation plans one phase of a rotation. It also returns the files that UploadKeys must copy
// to the hosts.
func PlanRotation(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, o Rotation, caseName string) (p plan.Plan, r plan.Rekeying, err error) {
	in, h, err := gather.LiveInventory(ctx, w, fleet)
	if err != nil {
		return p, r, err
	}
	all, err := collectKeys(ctx, fleet, nil, "")
	if err != nil {
		return p, r, err
	}
	phase, complete, planner, minWait := rotate.PrepareCA, rotate.CompleteCA, plan.RotateCA, caRotationWait
	if o.SAKey {
		phase, complete, planner, minWait = rotate.PrepareSAKey, rotate.CompleteSAKey, plan.RotateSAKey, saRotationWait
	}
	if o.Completes {
		phase = complete
	}
	r = plan.Rekeying{Config: fleet.Config, Case: caseName, Through: h.Name, SecondHalf: o.Completes}
	r.ChecksKubelets = slices.ContainsFunc(all, func(m *rotate.HostFiles) bool { return m.ChecksKubelets })
	r.Change, err = phase(all, time.Now())
	if left := minWait - time.Since(r.Since); err == nil && left > 0 && !o.Early {
		err = i18n.Errorf("components may need another %s to load the prepared keys; pass --now to skip the wait", left.Round(time.Second))
	}
	if err = cmp.Or(err, checkAllNodesKnown(ctx, fleet, in, !o.SAKey)); err != nil {
		return p, r, i18n.Errorf("%w: %w", plan.ErrRefused, err)
	}
	r.Edits = rotate.Edits(in, r.Old, r.Bundle, false)
	if o.SAKey {
		r.Warnings = append(r.Warnings, rotate.InvalidatedSecrets(in)[0])
		if !o.Completes {
			r.Warnings = append(r.Warnings, rotate.CalicoWarnings(in)...)
		} else if err := rotate.CheckCalico(in, fleet.Config, all, time.Now()); err != nil {
			return p, r, i18n.Errorf("%w: %w", plan.ErrRefused, err)
		}
	} else {
		r.KubeVIP = rotate.HostsWithKubeVIP(all)
	}
	p, err = planner(r)
	return p, r, err
}

// checkAllNodesKnown requires that all API servers respond and that salvor.yaml lists every control
// plane node. If kubelets need new files, it must list every node.
func checkAllNodesKnown(ctx context.Context, fleet *rpc.Fleet, in *inventory.Inventory, kubelets bool) error {
	for _, n := range in.Nodes {
		_, isControlPlane := n.Labels["node-role.kubernetes.io/control-plane"]
		if (kubelets || isControlPlane) && !slices.ContainsFunc(fleet.Config.Kubernetes.Nodes, func(k cluster.Node) bool { return k.NodeName() == n.Name }) {
			return i18n.Errorf("node %s is not in salvor.yaml and would be locked out: add it (`salvor setup init --host`), or delete the node", n.Name)
		}
	}
	for _, h := range fleet.Hosts() {
		if n, _ := fleet.Config.Node(h.Name); n.API != "" && !h.Gone {
			if _, err := h.Get(ctx, fleet.Config, "/api/v1/namespaces/kube-system"); err != nil {
				return i18n.Errorf("query the API server on %s: %w", h.Name, err)
			}
		}
	}
	return nil
}

// collectKeys reads the keys of all hosts that are not marked gone. The hosts in keyless generate
// new files from the kubeadm configuration.
func collectKeys(ctx context.Context, fleet *rpc.Fleet, keyless []string, kubeadm string) ([]*rotate.HostFiles, error) {
	hosts := slices.DeleteFunc(slices.Clone(fleet.Hosts()), func(h *rpc.Host) bool { return h.Gone })
	if len(hosts) == 0 {
		return nil, i18n.Errorf("all hosts in salvor.yaml are marked as gone")
	}
	all, errs, began := make([]*rotate.HostFiles, len(hosts)), make([]error, len(hosts)), time.Now()
	var wg sync.WaitGroup
	for i, h := range hosts {
		wg.Go(func() {
			var generateFrom string
			if slices.Contains(keyless, h.Name) {
				generateFrom = kubeadm
			}
			m, err := h.Keys(ctx, fleet.Config, generateFrom)
			if err == nil && (began.Sub(m.At) > certs.MaxClockSkew || time.Until(m.At) > certs.MaxClockSkew) {
				err = i18n.Errorf("the host's clock reads %s: synchronize the clocks first", m.At.UTC().Format(time.RFC3339))
			}
			all[i] = m
			if err != nil {
				errs[i] = i18n.Errorf("%s: %w", h.Name, err)
			}
		})
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		return nil, i18n.WithHint(err, "every host needs the new files; if a host will not come back, set gone: true for it in salvor.yaml")
	}
	return all, nil
}

// PlanNewCA plans the replacement of CAs that are lost or expired. from is the cluster's data. It is
// needed only if the control plane hosts have no files at all, and may otherwise be nil.
func PlanNewCA(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, from *objects.Source, caseName string) (p plan.Plan, r plan.Rekeying, err error) {
	r = plan.Rekeying{Config: fleet.Config, Case: caseName, Restarts: plan.RestartNone}
	all, err := collectKeys(ctx, fleet, nil, "")
	if err != nil {
		return p, r, err
	}
	if r.HostsWithoutData, err = hostsWithoutKeys(ctx, fleet, all, from != nil); err != nil {
		return p, r, i18n.Errorf("%w: %w", plan.ErrRefused, err)
	}
	in := inventory.New()
	if from != nil {
		if in, err = from.Inventory(ctx); err != nil {
			return p, r, err
		}
	}
	var now workflow.Observation
	if len(r.HostsWithoutData) == 0 {
		now = workflow.Observe(ctx, fleet, w.ObserveTimeout(), observe.HashNone)
		r.Restarts = restartMode(nil, now.Diagnosis)
	} else if in.KubeadmConfig == "" || in.KubeletConfig == "" {
		return p, r, i18n.Errorf("cannot generate the control plane files: the ConfigMaps kubeadm-config and kubelet-config are missing or unreadable in this data")
	} else if all, err = collectKeys(ctx, fleet, r.HostsWithoutData, in.KubeadmConfig+"\n---\n"+in.KubeletConfig); err != nil {
		return p, r, err
	}
	if r.Change, err = rotate.Replace(all, r.HostsWithoutData, time.Now()); err != nil {
		return p, r, i18n.Errorf("%w: %w", plan.ErrRefused, err)
	}
	r.Edits = rotate.Edits(in, r.Old, r.Bundle, false)
	if len(r.HostsWithoutData) > 0 {
		r.Warnings = append(r.Warnings, rotate.InvalidatedSecrets(in)...)
	}
	r.KubeVIP = rotate.HostsWithKubeVIP(all)
	p, err = plan.NewCA(r)
	if err := cmp.Or(err, p.CheckRestarts(now.Diagnosis)); err != nil {
		return p, r, err
	}
	return p, r, w.KeepOutage(caseName, now)
}

// hostsWithoutKeys returns the control plane hosts that have no CA. It fails unless that is all of
// them or none.
func hostsWithoutKeys(ctx context.Context, fleet *rpc.Fleet, all []*rotate.HostFiles, haveSnapshot bool) (keyless []string, err error) {
	if h, err := fleet.API(ctx); err == nil {
		return nil, i18n.Errorf("the API server on %s is working: use `salvor cluster certs rotate-ca prepare` to change the CA without an outage", h.Name)
	}
	hostWithKeys := ""
	for _, m := range all {
		if n, _ := fleet.Config.Node(m.Host); m.HasKeys {
			hostWithKeys = m.Host
		} else if n.API != "" {
			keyless = append(keyless, m.Host)
		}
	}
	switch {
	case len(keyless) > 0 && hostWithKeys != "":
		return nil, i18n.Errorf("%s has lost its keys, but %s still has them: recover from that host, then rejoin the others", keyless[0], hostWithKeys)
	case len(keyless) > 0 && slices.ContainsFunc(fleet.Config.Members, func(m cluster.Member) bool { return m.Run.StaticPod == "" }):
		return nil, i18n.Errorf("the control plane hosts have no keys, and kubeadm cannot generate them for an external etcd; restore the old keys from a Salvor backup with `salvor vault put-back`")
	case len(keyless) > 0 && !haveSnapshot:
		return nil, i18n.Errorf("the control plane hosts have no keys: restore them from a Salvor backup with `salvor vault put-back`, or specify a snapshot with --source")
	}
	return keyless, nil
}

// UploadKeys copies the contents of the new files to Salvor's state directory on each host.
func UploadKeys(ctx context.Context, fleet *rpc.Fleet, r plan.Rekeying) error {
	for i, stage := range r.Stages {
		for name, files := range stage {
			h, err := fleet.Host(name)
			if err == nil {
				err = run.StageFiles(ctx, h, r.StageDir(i), files)
			}
			if err != nil {
				return i18n.Errorf("%s: %w", name, err)
			}
		}
	}
	return nil
}
