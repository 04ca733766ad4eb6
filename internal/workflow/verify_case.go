package workflow

import (
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/logging"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/verify"
)

const (
	// SettleTimeout is how long verification waits for a cluster that has just started to become healthy.
	SettleTimeout = 15 * time.Second
	// SteadyTimeout is how long verification waits for a cluster that was not restarted.
	SteadyTimeout    = 3 * time.Second
	verifyRetryPause = 500 * time.Millisecond
	// podsSettle is how long pods and controllers may take once every other check passes. Pods that crashed while
	// the API was down restart only after a growing backoff.
	podsSettle = 3 * time.Minute
	// linksSettle is how long a load balancer, the nodes and the leases may take to recover after a repair.
	linksSettle = 2 * time.Minute
	// silentSettle is how long a member that has just started may be too busy to respond.
	silentSettle = 2 * time.Minute
	// podsWatch is how long the pods are watched before all checks are repeated.
	podsWatch = 30 * time.Second
)

// VerifyUntilPassed repeats the verification until it passes or the timeout expires.
func VerifyUntilPassed(ctx context.Context, fleet *rpc.Fleet, caseDir casefile.Directory, p plan.Plan, timeout time.Duration) (casefile.Verdict, error) {
	entries, err := casefile.ReadJournal(caseDir.Path(casefile.JournalFile))
	if err != nil {
		return casefile.Verdict{}, err
	}
	s := verify.Subject{Fleet: fleet, Plan: p, Journal: entries}
	_ = caseDir.Read(casefile.VerdictFile, &s.EarlierVerdict) // stays empty when there is none
	if p.Task.EditsSetup() && timeout == SettleTimeout {
		timeout = linksSettle
	}
	begin := time.Now()
	for timeoutStart := begin; ; { // the timeout restarts while only pods or controllers are missing, or a member is busy
		// Decided before the attempt, so that a first attempt that outlasts the timeout is still retried.
		isLast := time.Since(timeoutStart) >= timeout
		var v casefile.Verdict
		s.Facts, v = verifyOnce(ctx, s)
		watched := s.AwaitPods > 0
		s.LastAttempt, s.AwaitPods = v, 0
		if timeout == SettleTimeout && FailsOnly(v, "controllers", "pods", "pod-links") && time.Since(begin) < podsSettle {
			s.AwaitPods, s.EarlierVerdict = podsWatch, v // the content may be compacted during the wait
		}
		busy := timeout == SettleTimeout && time.Since(begin) < silentSettle && awaitsSilentMember(ctx, s, v)
		if watched || s.AwaitPods > 0 || busy {
			timeoutStart, isLast = time.Now(), false
		}
		if v.Passed || isLast || slices.ContainsFunc(v.Checks, func(c casefile.Check) bool { return c.Final }) || ctx.Err() != nil {
			return v, ctx.Err()
		}
		_ = wait.Sleep(ctx, verifyRetryPause) // the next attempt reports that ctx has ended
	}
}

// verifyOnce observes the cluster and runs the checks. Its trace has the first check that has not passed.
func verifyOnce(ctx context.Context, s verify.Subject) (cluster.Facts, casefile.Verdict) {
	var blocked error
	defer logging.Trace(ctx, "verification")(&blocked)
	if s.Plan.Task.IsIncident() { // any other task is verified by its own steps
		s.Facts = s.Fleet.Observe(ctx, time.Now(), DefaultTimeout, observe.HashNone) // Verify requests the hashes itself
	}
	v := verify.Verify(ctx, s, time.Now())
	v.At = time.Now() // the checks count towards the recovery time
	if i := slices.IndexFunc(v.Checks, casefile.Check.Blocks); i >= 0 {
		blocked = v.Checks[i].Text.Err()
	}
	return s.Facts, v
}

// awaitsSilentMember reports whether a verification may only need more time for a member. After a renewal, one that
// had no valid certificate joins only at its next attempt.
func awaitsSilentMember(ctx context.Context, s verify.Subject, v casefile.Verdict) bool {
	lacksMembers := slices.ContainsFunc(v.Checks, func(c casefile.Check) bool { return c.Name == string(plan.CheckMembers) && c.Blocks() })
	if lacksMembers && !s.Plan.Task.IsIncident() { // verifyOnce has not observed them
		s.Facts = s.Fleet.Observe(ctx, time.Now(), DefaultTimeout, observe.HashNone)
	}
	return anySilent(s.Facts, s.Plan.Expect.Members)
}

// anySilent reports whether the request to a member timed out, although it was not seen to be stopped.
func anySilent(f cluster.Facts, members []string) bool {
	return slices.ContainsFunc(members, func(name string) bool {
		m, _ := f.Member(name)
		stopped := m.Process.OK && !m.Process.Value.Running
		return m.Live.Reason == cluster.ReasonSilent && !stopped
	})
}

// VerifyCase compares the cluster with what the plan expects, retrying until the timeout. It stores
// the verdict and writes the reports.
func (w *Workflow) VerifyCase(ctx context.Context, fleet *rpc.Fleet, caseDir casefile.Directory, p plan.Plan, timeout time.Duration) (casefile.Verdict, error) {
	v, err := VerifyUntilPassed(ctx, fleet, caseDir, p, timeout)
	if err != nil {
		return v, explainInterruption(ctx, caseDir, p, err)
	}
	if err := caseDir.Write(casefile.VerdictFile, v); err != nil {
		return v, err
	}
	mirrorVerdict(ctx, fleet, caseDir, p)
	return v, w.WriteReports(caseDir)
}

// Outcome converts a verdict to an error with a hint. It returns nil if the verdict passed and the
// plan covers the whole request.
func Outcome(caseDir casefile.Directory, p plan.Plan, v casefile.Verdict) error {
	report := caseDir.Path("report.md")
	_, omits := p.Omitted()
	switch {
	case v.Passed && omits && p.Task == plan.TaskVelero:
		return i18n.WithHint(ErrIncomplete, "see the plan's warning about each PVC; if you need its data, fix the cause and run `salvor workloads volumes restore` again")
	case v.Passed && omits && p.Task != plan.TaskUndelete:
		return i18n.WithHint(ErrIncomplete, "`salvor undo --dry-run`, with the IDs from `salvor cluster changes`, says why an object is skipped")
	case v.Passed && omits:
		return i18n.WithHint(ErrIncomplete, "fix the cause, then run the same `salvor undelete` command again")
	case v.Passed:
		return nil
	case !p.Task.Resumable():
		return i18n.WithHint(ErrVerdict, "%s", p.Task.Advice(cmdline.QuoteShell(caseDir.Dir)))
	case p.Task.EditsSetup():
		return i18n.WithHint(ErrVerdict, "the repair was not enough: `salvor diagnose` shows what is left, and `salvor case rollback %s` undoes it", cmdline.QuoteShell(caseDir.Dir))
	case skippedOptionalSteps(v) && p.Scenario == diagnose.Stopped: // only the leader can detect a reverted disk
		return i18n.WithHint(ErrVerdict, "see %s; some data problems only appear when a member starts: run `salvor recover` again to replace the affected member", report)
	case skippedOptionalSteps(v), p.Task != "":
		return i18n.WithHint(ErrVerdict, "see %s; fix the cause, then run `salvor case resume %s` to complete the remaining steps", report, cmdline.QuoteShell(caseDir.Dir))
	case FailsOnly(v, "quota", "alarms") && !FailsOnly(v, "alarms"):
		return i18n.WithHint(ErrVerdict, "raise --quota-backend-bytes and restart the members one at a time, or delete the objects that fill the db; then run `salvor recover` again")
	case v.DataDiffers():
		return i18n.WithHint(ErrVerdict, "see %s; a member has unexpected data, which waiting does not fix: compare the members with `salvor diagnose --hash`\nif the restored data is wrong, `salvor case rollback %s` puts the old data back",
			report, cmdline.QuoteShell(caseDir.Dir))
	case FailsOnly(v, "api-ready", "controllers", "nodes", "pods", "pod-links", "endpoints", "load-balancer", "applications"):
		return i18n.WithHint(ErrVerdict, "see %s; etcd itself passed verification. Fix the cause, then run `salvor cluster verify %s`", report, cmdline.QuoteShell(caseDir.Dir))
	}
	return i18n.WithHint(ErrVerdict, "see %s; some checks only need more time: run `salvor cluster verify %s` again\nif they keep failing, `salvor case rollback %s` restores the old data, which was moved aside",
		report, cmdline.QuoteShell(caseDir.Dir), cmdline.QuoteShell(caseDir.Dir))
}

func skippedOptionalSteps(v casefile.Verdict) bool {
	return slices.ContainsFunc(v.Checks, func(c casefile.Check) bool { return c.Name == string(plan.CheckSteps) && c.Result == casefile.Failed })
}

// FailsOnly reports whether every check passed, apart from the named ones.
func FailsOnly(v casefile.Verdict, names ...string) bool {
	for _, c := range v.Checks {
		if c.Blocks() && !slices.Contains(names, c.Name) {
			return false
		}
	}
	return true
}
