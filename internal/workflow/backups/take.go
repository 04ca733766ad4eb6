// Package backups takes backups, guards a risky change with a proven one, and stores the runbook.
// It also lists the recovery points, and previews what a restore to one would lose.
// The schedule is in daemon/agent.
package backups

import (
	"cmp"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/peer"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow"
)

// Identity reads the cluster's identity from its data.
func Identity(ctx context.Context, w *workflow.Workflow, cfg cluster.Config) (catalog.Cluster, error) {
	fleet, err := w.Fleet(peer.Covered(cfg))
	if err != nil {
		return catalog.Cluster{Name: cfg.Cluster}, err
	}
	defer fleet.Close()
	return backup.Identity(ctx, fleet)
}

// Find returns the catalog entry of a backup that was just taken.
func Find(ctx context.Context, v *backup.Vault, done backup.Done) (catalog.Entry, error) {
	cat, err := v.List(ctx)
	if err != nil {
		return catalog.Entry{}, err
	}
	e, ok := cat.Find(done.Manifest.ID)
	if !ok {
		return e, i18n.Errorf("%w: backup %s was written but is missing from the vault", workflow.ErrUnproven, done.Manifest.ID)
	}
	return e, nil
}

// CheckComplete returns an error if a backup lacks its server token, or resources that the API server
// did not return.
func CheckComplete(m catalog.Manifest) error {
	if i := slices.IndexFunc(m.Missing, func(n catalog.Note) bool { return n.Code == bundle.MissingToken }); i >= 0 {
		return i18n.Errorf("backup %s is incomplete: %s", m.ID, backup.NoteText(m.Missing[i]))
	}
	unread := slices.DeleteFunc(slices.Clone(m.Missing), func(n catalog.Note) bool { return n.Code != catalog.ResourceUnread })
	if len(unread) == 0 {
		return nil
	}
	return i18n.WithHint(i18n.Errorf("backup %s is incomplete (unread resources: %d): %s", m.ID, len(unread), backup.NoteText(unread[0])),
		"make the resources readable, or list them in managed.exclude")
}

// ScratchDir returns the directory for test restores. The default is below the agent's state
// directory, because the system's temporary directory may be in memory. If that cannot be created,
// ScratchDir returns "", which stands for the temporary directory.
func ScratchDir(cfg cluster.Config) string {
	if cfg.Backup != nil && cfg.Backup.Scratch != "" {
		return backup.Expand(cfg.Backup.Scratch)
	}
	if len(cfg.Hosts) == 0 {
		return ""
	}
	dir := filepath.Join(AgentStateDir(cfg), "scratch")
	if err := durable.MakeDir(dir); err != nil {
		return ""
	}
	return dir
}

// ProveIn returns the value of backup.Job.ProveIn, for a backup that will be test-restored or not.
func ProveIn(cfg cluster.Config, willProve bool) string {
	if !willProve {
		return ""
	}
	return cmp.Or(ScratchDir(cfg), os.TempDir())
}

// AgentStateDir returns the agent's state directory.
func AgentStateDir(cfg cluster.Config) string {
	if cfg.Backup != nil && cfg.Backup.StateDir != "" {
		return backup.Expand(cfg.Backup.StateDir)
	}
	return filepath.Join(cfg.Hosts[0].StatePath(), "agent")
}

// AgentStateFile is the file in AgentStateDir that an agent saves its state in.
const AgentStateFile = "agent.json"

// AgentLastError returns why the backups of the agent on this machine fail. It returns "" if they do
// not, or if this user may not read the agent's state.
func AgentLastError(cfg cluster.Config) string {
	var state struct{ LastError string }
	if b, err := os.ReadFile(filepath.Join(AgentStateDir(cfg), AgentStateFile)); err != nil || json.Unmarshal(b, &state) != nil {
		return ""
	}
	return state.LastError
}

// Take takes one backup into job.Vault. It sets the job's Fleet, Version and Say.
func Take(ctx context.Context, w *workflow.Workflow, cfg cluster.Config, job backup.Job) (backup.Done, error) {
	fleet, err := w.Fleet(peer.Covered(cfg))
	if err != nil {
		return backup.Done{}, err
	}
	defer fleet.Close()
	fleet.Config = cfg // the bundle and the runbook describe all hosts
	job.Fleet, job.Version, job.Say = fleet, w.Version, w.Progress.Remark
	done, err := job.Run(ctx)
	for _, s := range job.Vault.Shortages() {
		w.Progress.Print("warning: %s", s.Text())
	}
	if err == nil && cfg.Runbook.Keep {
		storeRunbook(ctx, w.Progress, job.Vault, fleet)
	}
	return done, err
}
