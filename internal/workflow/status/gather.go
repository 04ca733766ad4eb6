package status

import (
	"context"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/peer"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/gather"
	"github.com/salvor-project/salvor/internal/workflow/progress"
)

// Gather checks a cluster and its vault within the workflow's timeout. It first finds out which hosts
// and targets respond, and then queries only those, so that one that is down cannot hide the others.
// What cannot be read is reported as unknown, not as an error.
func Gather(ctx context.Context, w *workflow.Workflow, cfg cluster.Config, configPath string) (Report, error) {
	fleet, err := w.Fleet(peer.Covered(cfg))
	if err != nil {
		return Report{}, err
	}
	defer fleet.Close()
	r, budget := Report{Cluster: cfg.Cluster, At: time.Now().UTC()}, w.ObserveTimeout()
	timed, cancel := timelimit.WithTimeout(ctx, budget)
	defer cancel()

	observed := sync.OnceValue(func() workflow.Observation { return diagnoseBriefly(timed, *w, fleet) })
	var key backup.KeyState
	readVault := sync.OnceFunc(func() { r.Backup, key, r.Log, r.Drill = checkVault(timed, cfg, budget, observed) })
	lastBackup := func() time.Time { readVault(); return r.Backup.Created }
	var wg sync.WaitGroup
	wg.Go(func() {
		if cfg.Managed != nil {
			r.Agent = checkAgent(timed, cfg, configPath, lastBackup)
		} else {
			r.Agent = checkAgents(readAgents(timed, fleet, observed().Facts), w.Version)
		}
	})
	wg.Go(func() { r.Certificates = checkCertificates(readCertificates(timed, fleet, observed().Facts)) })
	wg.Go(func() { r.Quarantine = checkQuarantine(readQuarantine(timed, fleet, observed())) })
	wg.Go(readVault)
	places := readPlacements(timed, fleet, cfg, observed().Facts)
	wg.Wait()
	r.Health = checkHealth(observed())
	r.Health.Upgrade = observed().Diagnosis.Upgrade // the agents do not publish it, because it lists every node
	r.Survival = checkSurvival(cfg, observed().Diagnosis.Members, r.Backup, key, places)
	r.adaptToManaged(cfg, observed().Facts)
	r.conclude()
	return r, ctx.Err()
}

func (r *Report) adaptToManaged(cfg cluster.Config, facts cluster.Facts) {
	if r.Managed = cfg.Managed != nil; r.Managed {
		r.Log.Check = notApplicable(i18n.Textf("not applicable: the provider owns the control plane"))
		r.Certificates.Check = r.Log.Check
		r.Health.Check = worst(r.Health.Check, checkManagedNodes(facts))
		r.Drill.Check = withDrillPrograms(r.Drill.Check, cfg)
	}
}

// diagnoseBriefly diagnoses without hashes, which stall writes, and leaves at least a quarter of the
// timeout to the other checks.
func diagnoseBriefly(ctx context.Context, w workflow.Workflow, fleet *rpc.Fleet) workflow.Observation {
	ctx, cancel := timelimit.WithTimeout(ctx, w.ObserveTimeout()/4*3)
	defer cancel()
	w.Timeout, w.Hashes, w.Progress = w.ObserveTimeout()/2, observe.HashNone, progress.Reporter{}
	return gather.Diagnose(ctx, &w, fleet)
}

// within returns the result of read, or gives up when ctx is done. A read from a hung network file
// system cannot be interrupted, so it is abandoned.
func within[T any](ctx context.Context, read func() (T, error)) cluster.Known[T] {
	done := make(chan cluster.Known[T], 1)
	go func() { done <- cluster.From(read()) }()
	select {
	case result := <-done:
		return result
	case <-ctx.Done():
		return cluster.Unknown[T]("timed out; allow more time with --budget")
	}
}
