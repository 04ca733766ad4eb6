package gather

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
)

// Diagnose observes and diagnoses a cluster within the timeout. Unlike Observe, it prints a progress
// message if that takes long, replaces assumptions in salvor.yaml with what the hosts report, and
// lists the vault's backups if the members may lack data. It also reads the staged files.
func Diagnose(ctx context.Context, w *workflow.Workflow, f *rpc.Fleet, staged ...cluster.StagedFile) workflow.Observation {
	if f.Config.Managed != nil { // it has no hosts to survey and no data to compare with the vault
		return ObserveWithIdentity(ctx, w, f)
	}
	g := &gathering{w: w, fleet: f, staged: staged}
	_ = g.gather(ctx) // only the needs of a plan can fail
	s := g.observation()
	s.VaultRevision = g.revisionInVault()
	return s
}

// correctAssumptions surveys the hosts whose settings salvor.yaml only assumes and that are now
// reachable. It returns the configuration with their actual settings.
func correctAssumptions(ctx context.Context, w *workflow.Workflow, f *rpc.Fleet, seen cluster.Facts) (cfg cluster.Config, corrected bool) {
	cfg = f.Config
	for _, h := range f.Config.Hosts {
		if facts, ok := seen.Host(h.Name); !h.Assumed || !ok || !facts.Reached.OK {
			continue
		}
		machine, err := f.Host(h.Name)
		if err != nil {
			continue
		}
		surveyCtx, cancel := timelimit.WithTimeout(ctx, workflow.SurveyTimeout)
		found, err := machine.Survey(surveyCtx, discover.Options{Survey: true, StateDir: h.StateDir})
		cancel()
		next, known := discover.Correct(cfg, h.Name, found)
		if err == nil && !known {
			err = i18n.Errorf("the host has no member with the expected peer URLs")
		}
		if err != nil {
			w.Progress.Print("%s is reachable, but its settings are still assumed from salvor.yaml: %s", h.Name, err)
			continue
		}
		cfg, corrected = next, true
		w.Progress.Print("%s is reachable: using its actual settings instead of those assumed in salvor.yaml; run `salvor setup init` to save them", h.Name)
	}
	return cfg, corrected
}
