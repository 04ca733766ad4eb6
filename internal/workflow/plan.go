package workflow

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
)

// CheckStale observes the cluster again, and refuses a plan that no longer fits it.
func (w *Workflow) CheckStale(ctx context.Context, fleet *rpc.Fleet, caseDir casefile.Directory, p plan.Plan) error {
	var was Observation
	readErr, observer := caseDir.Read(casefile.DiagnosisFile, &was.Diagnosis), *w
	if slices.ContainsFunc(was.Diagnosis.Members, func(m diagnose.MemberState) bool { return m.Outvoted }) {
		observer.Hashes = observe.HashAll // only hashes reveal a diverged member
	}
	s := observer.Diagnose(ctx, fleet)
	if readErr != nil {
		was.Diagnosis = s.Diagnosis // the case has no stored diagnosis, so use the current one
	}
	if caseDir.Read(casefile.FactsFile, &was.Facts) != nil {
		was.Facts = s.Facts
	}
	if p.StillValid(was.Facts, s.Facts, s.Diagnosis) {
		return nil
	}
	return staleError(was, s, w.replanCommand(p))
}

// replanCommand returns the command that makes a new plan with the choices of a stale one.
func (w *Workflow) replanCommand(p plan.Plan) string {
	command := "salvor recover"
	if p.Rewinds() {
		command = selection.RestoreCommand(p.Source.ID)
	} else if !p.Source.Chosen && p.Source.ID != "" {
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
	c := w.choices(s, caseName, source)
	p, err := plan.Build(s.Facts, s.Diagnosis, c)
	if err != nil || !p.RestoresOldData() {
		return p, err
	}
	c.Quarantine = w.proposeQuarantine(ctx, fleet, s, p) // it needs the source that the first plan has chosen
	if ctx.Err() != nil {
		return plan.Plan{}, ctx.Err()
	}
	return plan.Build(s.Facts, s.Diagnosis, c)
}

func (w *Workflow) choices(s Observation, caseName string, source cluster.Source) plan.Choices {
	c := plan.Choices{Case: caseName, Token: "salvor-" + RandomHex(16), Source: source.String(), Rewind: s.Rewind, Takeover: s.Takeover, NoCanary: w.NoCanary, Warnings: s.warnings}
	if source.Kind != "" {
		c.SourceTime = s.StagedTime
	}
	return c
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
