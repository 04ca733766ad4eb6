package workflow

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/inuse"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/workflow/evidence"
)

// Approver shows a plan and decides whether it may run. It returns the text of the approval, which
// is recorded in the journal.
type Approver func(context.Context, plan.Plan) (string, error)

// MissingFlagError is the error of an Approver that cannot ask, and whose flags do not cover the plan.
// The operator is expected to run the command again.
type MissingFlagError struct{ Err error }

func (e MissingFlagError) Error() string { return e.Err.Error() }
func (e MissingFlagError) Unwrap() error { return e.Err }

// Case describes one change to a cluster. Only Plan and Approve are required.
type Case struct {
	// Name is the case for which the hosts are locked. By default a new name is made.
	Name string
	// Plan makes the plan, while the hosts are locked.
	Plan func(ctx context.Context, name string) (plan.Plan, error)
	// DryRun takes no locks and stops after Plan.
	DryRun  bool
	Approve Approver
	// Prepare runs after the approval, before there is a case that could be resumed.
	Prepare func(context.Context) error
	// Narrow runs after Prepare. It returns the approved plan without the hosts that could not
	// be prepared, and must not add to it.
	Narrow func() (plan.Plan, error)
	// Save stores the approved plan. By default it goes into the case's directory in Cases.
	Save func(plan.Plan) (casefile.Directory, error)
	// Progress is called when the plan starts to run. Its done is called when the run ends.
	Progress func(plan.Plan) (update func(run.Update), done func())
}

// Result is how far a case got. CaseDir is set once the plan is approved and stored.
type Result struct {
	Plan    plan.Plan
	CaseDir casefile.Directory
	// Verdict is nil if nothing was verified. A rollback and a cleanup have none.
	Verdict *casefile.Verdict
}

// RunCase locks the hosts, plans, gets the approval, runs the plan, verifies the result and
// writes the report. A failed verification is an error, and the result has its verdict.
func (w *Workflow) RunCase(ctx context.Context, fleet *rpc.Fleet, c Case) (r Result, err error) {
	if c.Name == "" {
		c.Name = NewCase(fleet)
	}
	if !c.DryRun {
		if err := Lock(ctx, fleet, c.Name); err != nil {
			return r, err
		}
	}
	if r.Plan, err = c.Plan(ctx, c.Name); err != nil {
		return r, err
	}
	if err := w.checkStarts(ctx, fleet, r.Plan); err != nil {
		return r, err
	}
	if r.Plan, err = w.keepData(ctx, fleet, r.Plan); err != nil {
		return r, err
	}
	if c.DryRun {
		return r, KeepFetched(ctx, fleet, c.Name, r.Plan, true)
	}
	approval, err := c.Approve(ctx, r.Plan)
	if err != nil {
		return r, err
	}
	if c.Prepare != nil {
		if err := c.Prepare(ctx); err != nil {
			return r, err
		}
	}
	if c.Narrow != nil {
		if r.Plan, err = c.Narrow(); err != nil {
			return r, err
		}
	}
	if err := KeepFetched(ctx, fleet, c.Name, r.Plan, false); err != nil {
		return r, err
	}
	if c.Save == nil {
		c.Save = w.savePlan
	}
	if r.CaseDir, err = c.Save(r.Plan); err != nil {
		return r, err
	}
	return w.Finish(ctx, fleet, r, approval, c.Progress)
}

// KeepFetched keeps the files that were copied to the hosts for a plan. Without it, they are removed
// however the command ends.
func KeepFetched(ctx context.Context, fleet *rpc.Fleet, caseName string, p plan.Plan, forSavedPlan bool) error {
	uses := func(host string) bool {
		return slices.ContainsFunc(p.Steps, func(s plan.Step) bool { return s.Host == host })
	}
	return fleet.KeepHeld(ctx, caseName, uses, forSavedPlan)
}

// Finish runs and verifies a plan that is approved and stored. On a resume approval is
// empty, because the journal has it. progress may be nil.
func (w *Workflow) Finish(ctx context.Context, fleet *rpc.Fleet, r Result, approval string, progress func(plan.Plan) (func(run.Update), func())) (Result, error) {
	defer inuse.Mark(r.CaseDir.Dir)() // tells a running case from an interrupted one
	var update func(run.Update)
	done := func() {}
	if progress != nil {
		update, done = progress(r.Plan)
	}
	err := w.execute(ctx, fleet, r.CaseDir, r.Plan, approval, update)
	done()
	w.WarnOfEvidence(r.CaseDir, evidence.Complete(r.CaseDir))
	if err != nil {
		return r, err
	}
	if r.Plan.Undoes != "" { // a rollback or a cleanup is not verified
		w.updateReports(r.CaseDir, r.Plan.Undoes)
		return r, nil
	}
	v, err := w.VerifyCase(ctx, fleet, r.CaseDir, r.Plan, SettleTimeout)
	if err != nil {
		return r, err
	}
	r.Verdict = &v
	return r, Outcome(r.CaseDir, r.Plan, v)
}

// savePlan stores a plan in its case directory, which it creates unless the planner already has.
func (w *Workflow) savePlan(p plan.Plan) (casefile.Directory, error) {
	var caseDir casefile.Directory
	dir, err := filepath.Abs(filepath.Join(w.Cases, p.Case))
	if err == nil {
		caseDir, err = casefile.Open(dir)
	}
	if err != nil {
		if caseDir, err = casefile.Create(w.Cases, p.Case); err != nil {
			return caseDir, err
		}
	}
	return caseDir, caseDir.Write(casefile.PlanFile, p)
}

// BeginCase creates the case directory and collects all the evidence before it returns.
func (w *Workflow) BeginCase(ctx context.Context, fleet *rpc.Fleet, name string, s Observation) (casefile.Directory, error) {
	caseDir, err := w.SaveObservation(name, s)
	if err != nil {
		return caseDir, err
	}
	collection := evidence.Start(ctx, fleet)
	defer collection.Close()
	if err := collection.Preserve(ctx, fleet, s.Facts, caseDir); err != nil {
		return caseDir, err
	}
	w.WarnOfEvidence(caseDir, errors.Join(collection.SaveJournals(ctx), evidence.Complete(caseDir)))
	return caseDir, nil
}

// WarnOfEvidence reports a failure to complete the evidence, if any. What a repair could destroy is
// already saved, so no command fails because of it.
func (w *Workflow) WarnOfEvidence(caseDir casefile.Directory, err error) {
	if err != nil {
		w.Progress.Print("the evidence in %s is incomplete: %s", caseDir.Dir, err)
	}
}

// SaveObservation writes the facts and the diagnosis to a case directory, creating it if needed.
func (w *Workflow) SaveObservation(name string, s Observation) (casefile.Directory, error) {
	caseDir, err := casefile.Create(w.Cases, name)
	if errors.Is(err, fs.ErrExist) {
		caseDir, err = casefile.Open(filepath.Join(w.Cases, name))
	}
	if err != nil {
		return caseDir, err
	}
	return caseDir, errors.Join(caseDir.Write(casefile.FactsFile, s.Facts), caseDir.Write(casefile.DiagnosisFile, s.Diagnosis))
}

// RunUnattended runs a case that salvor.yaml has approved in advance. The returned directory is the
// zero value if no plan was made. watch receives the progress, and may be nil.
func (w *Workflow) RunUnattended(ctx context.Context, fleet *rpc.Fleet, approval string, planner func(name string) (plan.Plan, error), watch func(run.Update)) (casefile.Directory, error) {
	r, err := w.RunCase(ctx, fleet, Case{
		Plan: func(_ context.Context, name string) (plan.Plan, error) { return planner(name) },
		Approve: func(_ context.Context, p plan.Plan) (string, error) {
			w.Progress.Log.With("case", p.Case).Info("%s: %s, %s", filepath.Join(w.Cases, p.Case), i18n.Plural(len(p.Steps), "%d step", "%d steps"), approval)
			for _, warning := range p.Warnings {
				w.Progress.Log.Warn("%s", cluster.PrintableLine(warning.In(w.Progress.Lang)))
			}
			return approval, nil
		},
		Progress: func(plan.Plan) (func(run.Update), func()) { return watch, func() {} },
	})
	return r.CaseDir, err
}

// orphanLimit is how long the remote processes of a killed run may keep their locks. They need time
// to notice that the coordinator is gone and to stop.
const orphanLimit = 10 * time.Second

// Lock locks all reachable hosts for a case. It waits briefly for locks left over from an earlier
// run of the same case. A lock held for another case is an immediate error.
func Lock(ctx context.Context, fleet *rpc.Fleet, caseName string) error {
	var err error
	for range wait.UpTo(ctx, orphanLimit, 100*time.Millisecond) {
		err = fleet.Lock(ctx, transport.NewOwner(caseName))
		var held *transport.LockedError
		if !errors.As(err, &held) || held.Owner.Case != caseName && held.Owner.PID != 0 { // PID 0: the owner is not recorded yet
			return err
		}
	}
	return cmp.Or(ctx.Err(), err)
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
