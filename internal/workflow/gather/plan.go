package gather

import (
	"context"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/needs"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
)

// checkStale refuses a plan that no longer fits the gathered facts.
func (g *gathering) checkStale(c casefile.Case) error {
	w, p, s := g.w, *c.Plan, g.observation()
	was := s // the case may lack its facts or its diagnosis
	if c.Diagnosis != nil {
		was.Diagnosis = *c.Diagnosis
	}
	if c.Facts != nil {
		was.Facts = *c.Facts
	}
	if p.Downgrade != nil && !plan.SameVersions(was.Facts, s.Facts) {
		return i18n.WithHint(i18n.Errorf("%w: the version of a component has changed", workflow.ErrStale), "run `%s` to make a new plan", replanCommand(w, p))
	}
	if p.Task.EditsSetup() {
		if !plan.SameOutage(was.Diagnosis, s.Diagnosis) {
			return staleError(was, s, replanCommand(w, p))
		}
		return nil
	}
	s.Facts.RecordedRevision = was.Facts.RecordedRevision // it is checked below
	if !p.StillValid(was.Facts, s.Facts, s.Diagnosis) {
		return staleError(was, s, replanCommand(w, p))
	}
	if p.Expect.BuiltBy == "" {
		return nil
	}
	if seen := max(plan.RevisionFloor(s.Facts), g.recordedRevision(p.Case)); !p.StartsAbove(seen) {
		err := i18n.Errorf("%w: it has reached revision %d, and the plan could set the revision back", workflow.ErrStale, seen)
		return i18n.WithHint(err, "run `%s` to make a new plan", replanCommand(w, p))
	}
	return nil
}

// replanCommand returns the command that makes a new plan with the choices of a stale one.
func replanCommand(w *workflow.Workflow, p plan.Plan) string {
	command := "salvor recover"
	if p.Downgrade != nil {
		command = p.Downgrade.Command()
	} else if p.Rewinds() {
		command = selection.RestoreCommand(p.Source.ID)
	} else if !p.Source.IsDefault() && p.Source.ID != "" {
		command += " --source " + cmdline.QuoteShell(p.Source.ID)
	}
	if moves := p.Config.Moves; len(moves) > 0 {
		command += " --readdress " + moves.String()
	}
	return strings.Join(append([]string{command}, w.NextFlags...), " ")
}

// Plan builds the recovery plan for an observation. source is the candidate that the operator
// chose, or the zero value for the recommended one.
func Plan(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, s workflow.Observation, caseName string, source cluster.Source) (plan.Plan, error) {
	g := planning(w, fleet, caseName, needs.State{Goal: needs.ForPlan, Source: source, Facts: s.Facts, Diagnosis: s.Diagnosis})
	g.choices.Takeover, g.vaultRevision = s.Takeover, s.VaultRevision
	if err := g.fetchMissing(ctx); err != nil {
		return plan.Plan{}, err
	}
	return g.Plan, g.noPlan
}

// planning returns a gathering that makes the plan of a case.
func planning(w *workflow.Workflow, fleet *rpc.Fleet, caseName string, s needs.State) *gathering {
	return &gathering{State: s, w: w, fleet: fleet, choices: plan.Choices{Case: caseName, Token: "salvor-" + workflow.RandomHex(16), NoCanary: w.NoCanary, Rebuild: w.Rebuild}}
}
