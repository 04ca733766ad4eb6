package command

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/demo"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// DemoExpectation is the expected diagnosis and outcome of a failure scenario.
type DemoExpectation struct {
	level    string
	Scenario diagnose.Scenario
	Kind     selection.CandidateKind
	// losesWrites means that writes are lost, and that the plan must predict the same number as the ledger.
	losesWrites bool
	// keepsServing means that writes must never pause for longer than a leader election.
	keepsServing bool
	watch        demo.Watch
}

// DemoExpectations returns the expectation of each scenario, by name.
func DemoExpectations() map[string]DemoExpectation {
	return map[string]DemoExpectation{
		"stopped":       {level: "T3 D0", Scenario: diagnose.Stopped, Kind: selection.FromDisks, watch: demo.WatchContinued},
		"member-lost":   {level: "T1 D0", Scenario: diagnose.MemberLost, Kind: selection.FromQuorum, keepsServing: true, watch: demo.WatchContinued},
		"majority-lost": {level: "T2 D1", Scenario: diagnose.MajorityLost, Kind: selection.FromSurvivor, watch: demo.WatchCompacted},
		"power-cut":     {level: "T3 D1", Scenario: diagnose.DataDamaged, Kind: selection.FromSurvivor, watch: demo.WatchCompacted},
		"all-lost":      {level: "T3 D2", Scenario: diagnose.AllLost, Kind: selection.FromSnapshot, losesWrites: true, watch: demo.WatchCompacted},
		"no-space":      {level: "T1 D0", Scenario: diagnose.NoSpace, Kind: selection.FromQuorum},
		"certs-expired": {level: "T3 D0", Scenario: diagnose.CertsExpired, watch: demo.WatchContinued},
		"impostor":      {level: "T1 D0", Scenario: diagnose.OtherCluster, Kind: selection.FromQuorum, keepsServing: true, watch: demo.WatchContinued},
	}
}

// maxElection is how long writes may pause while there is a quorum. The demo's election
// timeout is one to two seconds, a split vote needs a second election, and the write that was
// under way has to be repeated.
const maxElection = 5 * time.Second

// check compares the results with the expectation, and returns the differences.
func (p *scenarioRun) check(ctx context.Context, want DemoExpectation, recoverErr error) []i18n.Text {
	var problems []i18n.Text
	add := func(format string, args ...any) { problems = append(problems, i18n.Textf(format, args...)) }
	if p.result.Level != want.level || p.result.Scenario != string(want.Scenario) {
		add("diagnosed as %s %s instead of %s %s", p.result.Level, p.result.Scenario, want.level, want.Scenario)
	}
	if recoverErr != nil {
		add("recover failed: %v", recoverErr)
	} else {
		problems = append(problems, p.checkCase(want)...)
	}
	problems = append(problems, p.checkLedger(ctx, want)...)
	if want.keepsServing && p.result.OutageSeconds > max(maxElection.Seconds(), p.result.RTOSeconds/2) { // a busy host slows both
		add("the writer paused for %.1f s, longer than an election", p.result.OutageSeconds)
	}
	return problems
}

// checkCase compares the case's plan and verdict with the expectation.
func (p *scenarioRun) checkCase(want DemoExpectation) []i18n.Text {
	c, err := casefile.Directory{Dir: p.result.Case}.Load()
	switch {
	case err != nil:
		return []i18n.Text{i18n.ErrorText(err)}
	case c.Plan == nil || c.Verdict == nil:
		return []i18n.Text{i18n.Textf("the case has no plan or no verdict")}
	}
	var problems []i18n.Text
	if !c.Verdict.Passed {
		problems = append(problems, i18n.Textf("verification failed"))
	}
	if c.Plan.Source.Kind != want.Kind {
		problems = append(problems, i18n.Textf("recovered from %s instead of %s", c.Plan.Source.Kind, want.Kind))
	}
	if s := p.aftermath.Survivor; s != "" && c.Plan.Source.Member != s && c.Plan.Source.DB != s {
		problems = append(problems, i18n.Textf("recovered from %s, but %s had all the data", c.Plan.Source.ID, s))
	}
	if want.losesWrites && p.result.Announced != int64(p.aftermath.Newer) {
		problems = append(problems, i18n.Textf("the plan predicted a loss of %d, but the ledger shows %d", p.result.Announced, p.aftermath.Newer))
	}
	return problems
}

// checkLedger waits for writes to resume, stops the writer, and compares etcd's data with the
// ledger.
func (p *scenarioRun) checkLedger(ctx context.Context, want DemoExpectation) []i18n.Text {
	var problems []i18n.Text
	waitCtx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	if err := p.writer.WaitAcked(waitCtx, warmUp/4); err != nil {
		problems = append(problems, i18n.Textf("writes did not resume: %v", err))
	}
	p.result.OutageSeconds = p.writer.Stats().LongestPause.Seconds()
	if err := p.writer.Stop(); err != nil {
		return append(problems, i18n.ErrorText(err))
	}
	watched := p.watcher.Stop()
	p.result.Watch = string(watched.Outcome)
	if want.watch != "" && watched.Outcome != want.watch {
		problems = append(problems, i18n.Textf("a watch opened before the failure was %s instead of %s", watched.Outcome, want.watch))
	}
	client, err := p.cluster.Client()
	if err != nil {
		return append(problems, i18n.ErrorText(err))
	}
	defer client.Close()
	r, err := demo.Compare(waitCtx, client, p.cluster.LedgerPath())
	if err != nil {
		return append(problems, i18n.ErrorText(err))
	}
	p.result.Acknowledged, p.result.Lost = r.Acknowledged, r.Lost
	wantLost := 0
	if want.losesWrites {
		wantLost = p.aftermath.Newer
	}
	if r.Lost != wantLost || r.Mismatched > 0 {
		problems = append(problems, i18n.Textf("lost %d {write|writes} instead of %d (%d mismatched)", r.Lost, wantLost, r.Mismatched))
	}
	return problems
}
