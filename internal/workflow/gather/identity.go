package gather

import (
	"context"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
)

// ObserveWithIdentity observes the hosts and, at the same time, finds out which cluster they
// should hold.
func ObserveWithIdentity(ctx context.Context, w *workflow.Workflow, f *rpc.Fleet) workflow.Observation {
	facts, listed := observeWithVault(ctx, w, f, observe.HashNone)
	defer listed.close()
	facts.Identity = listed.identity("")
	seen := workflow.Observation{Facts: facts, Diagnosis: diagnose.Diagnose(facts)}
	return seen.WithLeftBehind(listed.leftBehind(ctx, f, seen))
}

// ExpectedIdentity returns the identity that a cluster should have, according to its vault or an
// earlier case.
func ExpectedIdentity(ctx context.Context, w *workflow.Workflow, cfg cluster.Config) cluster.Known[cluster.Identity] {
	listed := listVault(ctx, w, cfg, w.ObserveTimeout()/4)
	defer listed.close()
	return listed.identity("")
}

// identity returns the cluster's identity according to the vault. If neither the vault nor
// salvor.yaml records one, it is taken from a case other than the current one.
func (l *listedVault) identity(currentCase string) (id cluster.Known[cluster.Identity]) {
	if l.cfg.Vault != nil {
		id = cluster.From(l.Identity(backup.HomeOf(l.cfg), false), l.err)
	}
	if id.Value.KubeSystemUID != "" || l.cfg.Identity.KubeSystemUID != "" {
		return id
	}
	if uid, name := identityInCases(l.w, l.cfg, currentCase); uid != "" {
		return cluster.Is(cluster.Identity{KubeSystemUID: uid, Case: name, Partial: id.Value.Partial || l.err != nil})
	}
	// If no key is trusted, the backups are still the last evidence that a healthy etcd has started
	// empty. A plan that restores one needs its own approval.
	if v := l.cfg.Vault; v != nil && v.SigningKey == "" && l.err == nil {
		id.Value = l.Identity(backup.HomeOf(l.cfg), true)
		id.Value.Untrusted = id.Value.Backup != ""
	}
	return id
}
