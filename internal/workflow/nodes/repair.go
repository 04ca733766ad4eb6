package nodes

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/repair/rotate"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/gather"
)

// PlanRepair makes the plan that gives a kubeadm control plane node the keys, kubeconfigs
// and manifests that it has lost, derived from another node's. certificates.UploadKeys copies the
// returned files to the host.
func PlanRepair(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, name, caseName string) (p plan.Plan, r plan.Rekeying, err error) {
	host, err := fleet.Host(name)
	if err != nil {
		return p, r, workflow.Usage(err)
	}
	id, _, ok := kubeadmNode(fleet.Config, name)
	if !ok {
		return p, r, i18n.WithHint(i18n.Errorf("%w: %s is not a control plane node with etcd as a static pod", plan.ErrRefused, name),
			"`salvor vault put-back --only-host %s` restores its files from a backup", name)
	}
	var why []error
	for _, source := range fleet.Hosts() {
		if _, _, ok := kubeadmNode(fleet.Config, source.Name); !ok || source == host || source.Gone {
			continue
		}
		files, err := missingFiles(ctx, fleet.Config, source, host)
		if err != nil {
			why = append(why, i18n.Errorf("%s: %w", source.Name, err))
			continue
		}
		seen := gather.Diagnose(ctx, w, fleet)
		if files, err = keepEmptyMemberDown(ctx, seen, host, id.Member, files); err != nil {
			return p, r, err
		}
		r = plan.Rekeying{Config: fleet.Config, Case: caseName, Change: rotate.Change{Stages: []rotate.Stage{{name: files}}}}
		p, err = plan.RepairNode(r, seen.Facts, seen.Diagnosis, name, source.Name)
		return p, r, err
	}
	return p, r, i18n.WithHint(errors.Join(i18n.Errorf("%w: no other node can provide the files of %s", plan.ErrRefused, name), errors.Join(why...)),
		"`salvor vault put-back --only-host %s` restores its files from a backup", name)
}

// kubeadmNode returns the names and the manifests of a host that runs etcd and the API server
// as static pods.
func kubeadmNode(cfg cluster.Config, host string) (id rotate.Node, manifests []string, ok bool) {
	n, _ := cfg.Node(host)
	i := slices.IndexFunc(cfg.Members, func(m cluster.Member) bool { return m.Host == host && m.Run.StaticPod != "" })
	if i < 0 || n.APIServer.StaticPod == "" {
		return id, nil, false
	}
	m := cfg.Members[i]
	peer, err := url.Parse(m.PeerURLs[0])
	if err != nil {
		return id, nil, false
	}
	manifests = []string{m.Run.StaticPod, n.APIServer.StaticPod, n.ControllerManager.StaticPod, n.Scheduler.StaticPod}
	return rotate.Node{Name: n.NodeName(), Member: m.Name, Address: peer.Hostname()}, slices.DeleteFunc(manifests, func(s string) bool { return s == "" }), true
}

// missingFiles derives the files of host from those of source, and returns the ones that host lacks.
func missingFiles(ctx context.Context, cfg cluster.Config, source, host *rpc.Host) (out []bundle.File, err error) {
	sourceBundle, err := source.Bundle(ctx, cfg)
	if err != nil {
		return nil, err
	}
	c := rotate.Clone{Now: time.Now()}
	c.From, _, _ = kubeadmNode(cfg, source.Name)
	c.To, c.Manifests, _ = kubeadmNode(cfg, host.Name)
	c.Member, _ = cfg.Member(c.To.Member)
	groups, err := c.Files(sourceBundle.Files)
	if err != nil {
		return nil, err
	}
	all := slices.Concat(groups...)
	found, err := host.CompareFiles(ctx, cfg, all)
	if err != nil {
		return nil, i18n.Errorf("inspect %s: %w", host.Name, err)
	}
	states := map[string]hostfiles.State{}
	for _, s := range found.Files {
		states[s.Path] = s
	}
	for _, path := range append(c.Manifests, "/etc/kubernetes/pki/ca.key", "/etc/kubernetes/pki/etcd/ca.key") {
		if _, ok := states[path]; !ok {
			return nil, i18n.Errorf("%s is missing", path)
		}
	}
	if i := slices.IndexFunc(all, func(f bundle.File) bool { return rotate.IsShared(f) && states[f.Path].OtherContent() }); i >= 0 {
		return nil, i18n.Errorf("%s differs from the file on %s", all[i].Path, host.Name)
	}
	for _, group := range groups {
		last := group[len(group)-1] // the target of a link has another name on each host
		if last.Link != "" && states[last.Path].Standing != hostfiles.Missing {
			continue
		}
		if slices.ContainsFunc(group, func(f bundle.File) bool { return states[f.Path].Lost() }) {
			out = append(out, group...)
		}
	}
	return out, nil
}

// keepEmptyMemberDown adds the node's own etcd manifest, changed by rotate.RequireData, if the
// member has no WAL and could otherwise start once the files are back. Where that is not
// possible, the plan has a warning.
func keepEmptyMemberDown(ctx context.Context, seen workflow.Observation, host *rpc.Host, member string, files []bundle.File) ([]bundle.File, error) {
	m, _ := seen.Facts.Config.Member(member)
	isManifest := func(file bundle.File) bool { return file.Path == m.Run.StaticPod }
	if len(files) == 0 || slices.ContainsFunc(files, isManifest) || !plan.PreventsEmptyStart(seen.Facts, seen.Diagnosis, member) {
		return files, nil
	}
	own, err := host.Bundle(ctx, seen.Facts.Config)
	i := slices.IndexFunc(own.Files, isManifest)
	if err != nil || i < 0 || own.Files[i].Link != "" {
		return files, err
	}
	manifest := own.Files[i]
	manifest.Modified = time.Time{}
	if manifest.Data, err = rotate.RequireData(manifest.Data, m); err != nil {
		return nil, i18n.Errorf("%s: %s: %w", host.Name, manifest.Path, err)
	}
	return slices.Insert(files, 0, manifest), nil
}
