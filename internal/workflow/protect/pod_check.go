package protect

import (
	"context"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/collect"
	"github.com/salvor-project/salvor/internal/workflow"
)

// rolloutTimeout is how long the other nodes may take to pull the image and start their agents.
const rolloutTimeout = 2 * time.Minute

// PreparePodTargets initializes the targets. It retries briefly, because all pods write the same objects
// at the same time.
func PreparePodTargets(ctx context.Context, cfg cluster.Config) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	return wait.Retry(ctx, 5*time.Second, pollInterval, func() error { return prepareTargets(ctx, cfg) })
}

// CheckPods runs the checks of `salvor protect` from a pod that has the network and the mounts of an agent.
func CheckPods(ctx context.Context, w *workflow.Workflow, cfg cluster.Config) error {
	if err := PreparePodTargets(ctx, cfg); err != nil {
		return err
	}
	err := wait.Retry(ctx, rolloutTimeout, pollInterval, func() error { return errors.Join(reachPeers(ctx, w, cfg), awaitHealthy(ctx, cfg)) })
	if err != nil {
		return i18n.WithHint(err, "read the logs of the agents' pods with `kubectl logs`, and allow TCP port %s between the control plane nodes", agentPort)
	}
	checks := []agentsetup.Check{agentsetup.CheckLog, agentsetup.CheckBackup, agentsetup.CheckHealth}
	if cfg.Backup.WebhookFile != "" {
		checks = append(checks, agentsetup.CheckAlert)
	}
	for _, check := range checks {
		if err := Check(ctx, w, cfg, check); err != nil {
			return err
		}
	}
	return checkMounts(cfg)
}

// checkMounts fails if the control plane refers to a file that the pod cannot read, such as an
// EncryptionConfiguration outside /etc/kubernetes. Helm would not show a warning.
func checkMounts(cfg cluster.Config) (err error) {
	for _, n := range collect.Bundle(cfg, cfg.LocalHost().Name).Missing {
		if n.Code == bundle.MissingFile {
			err = errors.Join(err, backup.NoteText(catalog.Note{Code: n.Code, Args: n.Args}).Err())
		}
	}
	if err != nil {
		return withMountHint(err)
	}
	return nil
}
