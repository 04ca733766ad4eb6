// Package gather collects the facts that a diagnosis or a plan needs beyond one observation of the hosts: the
// vault's backups, earlier cases, unlisted workers and the staged source. Recheck repeats that before a plan runs.
package gather

import (
	"cmp"
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/needs"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/downgrade"
	"github.com/salvor-project/salvor/internal/workflow"
)

// gathering collects the facts for one diagnosis or plan. Package needs decides what to fetch.
type gathering struct {
	needs.State
	w     *workflow.Workflow
	fleet *rpc.Fleet
	// vault is listed during the first observation. It is nil for needs.ForPlan.
	vault *listedVault
	// refreshed is true once the vault has been listed again after a download.
	refreshed bool
	// vaultRevision is the highest revision in an earlier listing. It is used if vault is nil.
	vaultRevision int64
	// staged lists the files that are observed in addition to those in salvor.yaml.
	staged []cluster.StagedFile
	// copiedTo is the HOST:PATH of the last copy that was made.
	copiedTo string

	// earlier is the setup that a downgrade returns to.
	earlier downgrade.Setup
	// earlierSigner is set if earlier is from an untrusted backup.
	earlierSigner string

	// mayContinue lets a recovery finish an interrupted case instead of making a plan.
	mayContinue bool

	choices plan.Choices
	// noPlan explains why Plan is zero.
	noPlan error
	// dropWorkers, if not nil, returns to the state before the unlisted workers were added.
	dropWorkers func(cause error)
}

// gather observes the hosts and fetches whatever else the goal needs.
func (g *gathering) gather(ctx context.Context) error {
	g.observe(ctx)
	defer g.vault.close()
	err := g.fetchMissing(ctx)
	if cause := cmp.Or(err, g.noPlan); cause != nil && g.dropWorkers != nil && ctx.Err() == nil {
		g.dropWorkers(cause) // a worker's problem must not prevent the recovery
		return g.fetchMissing(ctx)
	}
	return err
}

// fetchMissing diagnoses, plans and fetches until nothing is missing.
func (g *gathering) fetchMissing(ctx context.Context) error {
	factsChanged := g.Goal != needs.ForPlan
	for {
		if factsChanged {
			g.Diagnosis = diagnose.Diagnose(g.Facts)
			g.inheritRewind()
		}
		if g.Goal != needs.ForDiagnosis {
			g.Plan, g.noPlan = g.buildPlan()
			if err := checkKeepsConnections(g.Facts, g.Plan); err != nil {
				g.Plan, g.noPlan = plan.Plan{}, err
				return nil
			}
		}
		need, missing := needs.Next(g.State)
		if !missing {
			return nil
		}
		g.Tried = append(g.Tried, need)
		if err := g.fetch(ctx, need); err != nil {
			return err
		}
		factsChanged = need.Kind.ChangesDiagnosis()
	}
}

// fetch meets one need. It fails only without the source or if it is interrupted. Any other failure
// becomes an unknown fact or a warning.
func (g *gathering) fetch(ctx context.Context, need needs.Need) error {
	switch need.Kind {
	case needs.EarlierSetup:
		return g.prepareDowngrade(ctx)
	case needs.WorkerSetup:
		return g.askForSetups(ctx)
	case needs.LeftBehind:
		g.Facts.LeftBehind = g.vault.leftBehind(ctx, g.fleet, g.observation())
	case needs.NewestBackup:
		g.addNewestBackup(ctx)
	case needs.AllBackups:
		g.addAllBackups(ctx)
	case needs.UnfinishedCase:
		g.addUnfinished(ctx)
	case needs.RecentRebuild:
		g.addRecentLosses(ctx)
	case needs.Bucket:
		g.addUploaded(ctx)
	case needs.SourceExists:
		return g.checkExists(ctx, need.Source)
	case needs.Copy:
		return g.stage(ctx, need.Source, g.copyToHost)
	case needs.Read:
		return g.stage(ctx, need.Source, g.useInPlace)
	case needs.Extract:
		return g.stage(ctx, need.Source, g.extract)
	case needs.Comparison:
		g.Facts.Compared = compareSources(ctx, g.w, g.fleet, g.Facts, diagnose.SourcesToCompare(g.Facts, g.Diagnosis))
	case needs.APIServers:
		g.addAPIServers(ctx)
	case needs.Workers:
		g.addWorkers(ctx)
	case needs.OutageWorkers:
		g.addWorkersForOutage(ctx)
	case needs.Evidence:
		return g.awaitEvidence(ctx)
	case needs.RecordedRevision:
		g.Facts.RecordedRevision = max(g.recordedRevision(g.choices.Case), g.shippedRevision(ctx))
	case needs.Suspects:
		return g.findSuspects(ctx)
	case needs.DeletedObjects:
		g.choices.Earlier = g.findDeleted(ctx, plan.DeletedObjects(g.Facts, g.Diagnosis))
		return ctx.Err()
	case needs.Quarantine:
		g.choices.Quarantine = proposeQuarantine(ctx, g.w, g.fleet, g.observation(), g.Plan)
		return ctx.Err()
	}
	return nil
}

// observe replaces the facts with a new observation of all hosts.
func (g *gathering) observe(ctx context.Context) {
	w, budget := g.w, g.w.ObserveTimeout()
	var facts cluster.Facts
	if g.vault == nil {
		hosts := i18n.Plural(len(g.fleet.Hosts()), "%d host", "%d hosts")
		notice := time.AfterFunc(workflow.ProgressDelay, func() { w.Progress.Print("observing %s for up to %s …", hosts, budget) })
		defer notice.Stop()
		facts, g.vault = observeWithVault(ctx, w, g.observer(), w.Hashes)
	} else {
		facts = g.observer().Observe(ctx, time.Now(), budget, w.Hashes)
	}
	if cfg, corrected := correctAssumptions(ctx, w, g.fleet, facts); corrected {
		g.fleet.Config, g.vault.cfg = cfg, cfg
		facts = g.observer().Observe(ctx, time.Now(), budget, w.Hashes)
	}
	if more := g.timeForLargeDBs(ctx, facts); more > 0 {
		w.Progress.Print("reading a large db for up to %s …", budget+more)
		facts = g.observer().Observe(ctx, time.Now(), budget+more, w.Hashes)
	}
	facts.SetOrigins(g.staged)
	g.Observed(facts)
	g.addListing()
}

// timeForLargeDBs returns how much longer a slow disk needs for the data dirs that ran out of time.
func (g *gathering) timeForLargeDBs(ctx context.Context, f cluster.Facts) (more time.Duration) {
	const slowestRead = 25 << 20 // bytes per second
	ctx, cancel := context.WithTimeout(ctx, g.w.ObserveTimeout()/2)
	defer cancel()
	for _, h := range g.fleet.Hosts() {
		seen, _ := f.Host(h.Name)
		for _, m := range seen.Members {
			if m.Disk.Reason != cluster.ReasonSilent && m.Hazards.Reason != cluster.ReasonSilent {
				continue
			}
			a, _ := h.Probe(ctx, g.fleet.Config, rpc.ProbeRequest{Member: m.Name, Files: true}) // a hung disk has no size
			if size := a.Files.Value.DB.Value.Size; size > cluster.LargeDB {
				more = max(more, time.Duration(size/slowestRead)*time.Second)
			}
		}
	}
	return more
}

// observer returns a fleet that shares the connections, and also reads the staged files.
func (g *gathering) observer() *rpc.Fleet {
	fleet := *g.fleet
	fleet.Config = fleet.Config.WithStaged(g.staged)
	return &fleet
}

func (g *gathering) observation() workflow.Observation {
	return workflow.Observation{Facts: g.Facts, Diagnosis: g.Diagnosis, StagedAt: g.copiedTo, Takeover: g.choices.Takeover}
}

func (g *gathering) currentChoices() plan.Choices {
	c := g.choices
	c.Source, c.Rewind = g.Source.String(), g.Rewind
	for _, file := range g.staged {
		if file.Source() == g.Source {
			c.SourceTime = file.Origin.At
		}
	}
	return c
}
