package status

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/workflow"
)

const (
	// slowRounds is the number of watch intervals for which a Reporter reuses the slow checks, and
	// retryRounds the number if one of them has not passed. maxReuse limits both.
	slowRounds, retryRounds = 10, 3
	maxReuse                = 10 * time.Minute
	slowBudget              = time.Minute
)

// AgentView is what an agent knows without making a request.
type AgentView struct {
	workflow.Observation
	// Log is the shipper's status of each target. If it is nil, the log is read from the vault.
	Log []raftlog.Status
	// NewestBackup is when the last backup was completed. BackupsFail is true until the next one is.
	NewestBackup time.Time
	BackupsFail  bool
}

// KubeSystemUID identifies the cluster that was observed. It is empty if that is unknown.
func (v AgentView) KubeSystemUID() string {
	return cmp.Or(identity(v.Observation).KubeSystemUID, v.Facts.Config.Identity.KubeSystemUID)
}

// Reporter makes the same checks as Gather for an agent, which needs them often. It reuses the slow
// ones (vault, certificates and quarantine) for a while. It is safe for concurrent use.
type Reporter struct {
	Config cluster.Config
	Hosts  *rpc.Fleet

	mu sync.Mutex
	// slow holds the slow checks. They are repeated early if the scenario or the newest backup changes.
	slow         Report
	scenario     diagnose.Scenario
	newestBackup time.Time
}

// Report returns the report for a view, and the time of its slow checks.
func (p *Reporter) Report(ctx context.Context, v AgentView) (r Report, checked time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isDue(v) {
		p.slow, p.scenario, p.newestBackup = p.checkSlow(ctx, v), v.Diagnosis.Scenario, v.NewestBackup
	}
	r = p.slow
	r.At, r.Health = v.Facts.At.UTC(), checkHealth(v.Observation)
	if v.Log != nil {
		r.Log = checkLog(cluster.Is(withUnshippedStopped(v.Log)), liveMember(v.Observation).OK, nil)
	}
	if p.Config.Managed != nil && v.BackupsFail {
		r.Agent = &Agent{problem(i18n.Textf("backups are failing: see the agent's log"), nextProtect)}
	}
	r.adaptToManaged(p.Config, v.Facts)
	r.conclude()
	return r, p.slow.At.UTC()
}

func (p *Reporter) isDue(v AgentView) bool {
	rounds := time.Duration(slowRounds)
	keyAwaited := p.slow.Survival != nil && p.slow.Survival.State == Unknown // `protect` records the key after the first backup
	if s := p.slow; !IsSafe(worst(s.Backup.Check, s.Certificates.Check, s.Quarantine.Check, s.Log.Check).State) || s.Drill.State == Unknown || keyAwaited {
		rounds = retryRounds
	}
	expired := time.Since(p.slow.At) > min(rounds*time.Duration(p.Config.Watch.Every), maxReuse)
	return expired || v.Diagnosis.Scenario != p.scenario || !v.NewestBackup.Equal(p.newestBackup)
}

func (p *Reporter) checkSlow(ctx context.Context, v AgentView) Report {
	ctx, cancel := context.WithTimeout(ctx, slowBudget)
	defer cancel()
	r, cfg := Report{Cluster: p.Config.Cluster, At: time.Now()}, p.Config
	if v.Log != nil { // do not download the log
		cfg.Vault = new(*cfg.Vault)
		cfg.Vault.Log.Every = 0
	}
	var wg sync.WaitGroup
	wg.Go(func() { r.Certificates = checkCertificates(readCertificates(ctx, p.Hosts, v.Facts)) })
	wg.Go(func() { r.Quarantine = checkQuarantine(readQuarantine(ctx, p.Hosts, v.Observation)) })
	var key backup.KeyState
	r.Backup, key, r.Log, r.Drill = checkVault(ctx, cfg, slowBudget, func() workflow.Observation { return v.Observation })
	r.Survival = checkSurvival(cfg, v.Diagnosis.Members, r.Backup, key, readPlacements(ctx, p.Hosts, cfg, v.Facts))
	wg.Wait()
	return r
}

// withUnshippedStopped corrects the status of a shipper that has just started. No entry is waiting
// then, although it has not seen any on the target.
func withUnshippedStopped(all []raftlog.Status) []raftlog.Status {
	all = slices.Clone(all)
	for i, s := range all {
		if s.Last == 0 {
			all[i].State = raftlog.Stopped
		}
	}
	return all
}
