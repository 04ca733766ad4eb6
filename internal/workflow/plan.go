package workflow

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/needs"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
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
		return i18n.WithHint(i18n.Errorf("%w: the version of a component has changed", ErrStale), "run `%s` to make a new plan", w.replanCommand(p))
	}
	if p.Task.EditsSetup() {
		if !plan.SameOutage(was.Diagnosis, s.Diagnosis) {
			return staleError(was, s, w.replanCommand(p))
		}
		return nil
	}
	s.Facts.RecordedRevision = was.Facts.RecordedRevision // it is checked below
	if !p.StillValid(was.Facts, s.Facts, s.Diagnosis) {
		return staleError(was, s, w.replanCommand(p))
	}
	if p.Expect.BuiltBy == "" {
		return nil
	}
	if seen := max(plan.RevisionFloor(s.Facts), g.recordedRevision(p.Case)); !p.StartsAbove(seen) {
		err := i18n.Errorf("%w: it has reached revision %d, and the plan could set the revision back", ErrStale, seen)
		return i18n.WithHint(err, "run `%s` to make a new plan", w.replanCommand(p))
	}
	return nil
}

// replanCommand returns the command that makes a new plan with the choices of a stale one.
func (w *Workflow) replanCommand(p plan.Plan) string {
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
func (w *Workflow) Plan(ctx context.Context, fleet *rpc.Fleet, s Observation, caseName string, source cluster.Source) (plan.Plan, error) {
	g := w.planning(fleet, caseName, needs.State{Goal: needs.ForPlan, Source: source, Facts: s.Facts, Diagnosis: s.Diagnosis})
	g.choices.Takeover, g.vaultRevision = s.Takeover, s.vaultRevision
	if err := g.fetchMissing(ctx); err != nil {
		return plan.Plan{}, err
	}
	return g.Plan, g.noPlan
}

// planning returns a gathering that makes the plan of a case.
func (w *Workflow) planning(fleet *rpc.Fleet, caseName string, s needs.State) *gathering {
	return &gathering{State: s, w: w, fleet: fleet, choices: plan.Choices{Case: caseName, Token: "salvor-" + RandomHex(16), NoCanary: w.NoCanary, Rebuild: w.Rebuild}}
}

// RandomHex returns n random bytes in hexadecimal.
func RandomHex(n int) string {
	b := make([]byte, n)
	_, _ = rand.Read(b) // never fails
	return hex.EncodeToString(b)
}

// NewCase generates a name for a new case.
func NewCase(fleet *rpc.Fleet) string {
	return casefile.NewName(time.Now(), fleet.Config.Cluster, RandomHex(2))
}
