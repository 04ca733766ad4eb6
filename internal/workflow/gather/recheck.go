package gather

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run/execute"
	"github.com/salvor-project/salvor/internal/workflow"
)

// Recheck observes the cluster again, and refuses a recovery, a repair or a rollback whose approval no longer
// covers it: a later case has taken over, or some data is not what the case saw or wrote. Unless begun is set, the
// plan must also still fit the diagnosis. It returns the new observation.
func Recheck(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, caseDir casefile.Directory, p plan.Plan, begun bool) (workflow.Observation, error) {
	now, err := recheck(ctx, w, fleet, caseDir, p, begun)
	if errors.Is(err, workflow.ErrStale) {
		return recheck(ctx, w, fleet, caseDir, p, begun) // on a busy host, a member can miss one probe
	}
	return now, err
}

func recheck(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, caseDir casefile.Directory, p plan.Plan, begun bool) (workflow.Observation, error) {
	c, err := caseDir.Load()
	if err != nil {
		return workflow.Observation{}, err
	}
	c.Plan = &p
	observer := *w
	if begun {
		observer.Hashes = observe.HashNone
	} else if c.Diagnosis != nil && c.Diagnosis.HasOutvotedMember() {
		observer.Hashes = observe.HashAll // only hashes reveal a diverged member
	}
	g := &gathering{w: &observer, fleet: fleet, staged: p.Config.ReplayedByName()}
	g.Rechecks, g.OnlyData = true, begun || p.Undoes != ""
	if c.Facts != nil {
		g.staged = c.Facts.StagedFiles()
	}
	if err := g.gather(ctx); err != nil || ctx.Err() != nil {
		return workflow.Observation{}, cmp.Or(ctx.Err(), err)
	}
	now := g.observation()
	own := c.Record()
	own.Finished = false // running it again would start what a later case has stopped
	if by := now.Facts.Cases().SupersededBy(own); by != "" {
		return now, Superseded(p.Case, by)
	}
	for _, h := range fleet.Hosts() {
		if seen, _ := now.Facts.Host(h.Name); h.Locked() && !seen.Reached.OK && slices.Contains(p.HostsWithReplacedData(), h.Name) {
			err := i18n.Errorf("%w: %s is connected, but its data could not be checked: %s", plan.ErrInsufficientFacts, h.Name, seen.Reached.Explain())
			return now, i18n.WithHint(err, "nothing was changed: run the same command again")
		}
	}
	if !g.OnlyData {
		if err := g.checkStale(c); err != nil {
			return now, err
		}
	}
	if why := ChangedData(ctx, fleet, c, now); !why.IsZero() {
		return now, i18n.WithHint(i18n.Errorf("%w: %s", workflow.ErrClosed, why), "nothing was changed: `%s` makes a new plan for the data as it is now", commandToStartOver(w, c))
	}
	return now, nil
}

// Superseded returns the error for a case that a later one has taken over from.
func Superseded(name, by string) error {
	return i18n.WithHint(i18n.Errorf("%w: case %s has superseded it", workflow.ErrClosed, by),
		"`salvor diagnose` shows what the cluster needs now; `salvor case cleanup %s` deletes what the old case has left", name)
}

// commandToStartOver returns the command that makes a new plan in place of a case's own.
func commandToStartOver(w *workflow.Workflow, c casefile.Case) string {
	p := *c.Plan
	switch {
	case p.Undoes != "":
		return "salvor case rollback " + cmdline.QuoteShell(p.Undoes)
	case p.TakesOver():
		return "salvor cluster standby takeover"
	case casefile.Begun(c.Journal): // the data has changed, so the source must be chosen again
		p.Source, p.Warnings = selection.Candidate{}, nil
	}
	return replanCommand(w, p)
}

// ChangedData returns why a case must not go on with the data as it is now, or the zero Text.
func ChangedData(ctx context.Context, fleet *rpc.Fleet, c casefile.Case, now workflow.Observation) i18n.Text {
	reliesOnQuorum := c.Plan.Task.EditsSetup() || c.Plan.Undoes == "" && c.Plan.Expect.BuiltBy == ""
	if reliesOnQuorum && c.Diagnosis != nil && c.Diagnosis.Level.Data == diagnose.D0 && now.Diagnosis.NeedsRecoveryOfData() {
		return i18n.Textf("etcd has lost data since")
	}
	if now.Diagnosis.Scenario == diagnose.Rewound && !explainsTwoHistories(c) {
		return i18n.Textf("newer data exists than the cluster has")
	}
	var seen cluster.Facts // without them, any data counts as unseen
	if c.Facts != nil {
		seen = *c.Facts
	}
	return c.Plan.ChangedData(seen, now.Facts, now.Diagnosis.Candidates, ProgressOf(ctx, fleet, c))
}

// explainsTwoHistories reports whether a case has chosen between two histories, or is still replacing one with another.
func explainsTwoHistories(c casefile.Case) bool {
	sawBoth := c.Diagnosis == nil || c.Diagnosis.Scenario == diagnose.Rewound
	return c.Plan.Undoes != "" || !c.Record().Finished && (sawBoth || c.Plan.Expect.BuiltBy != "")
}

// ProgressOf returns what a case has done. The hosts say which data dirs were moved aside, because a run
// can end between a rename and its line in the journal.
func ProgressOf(ctx context.Context, fleet *rpc.Fleet, c casefile.Case) plan.Progress {
	p, journal := *c.Plan, c.Journal
	done := plan.Progress{Resumed: casefile.Begun(journal), Begun: map[plan.StepID]bool{}, Done: map[plan.StepID]bool{}, Stopped: map[string]time.Time{}}
	for _, e := range journal {
		if e.Event != casefile.EventStarted && e.Event != casefile.EventDone {
			continue
		}
		done.Begun[e.Step], done.Done[e.Step] = true, done.Done[e.Step] || e.Event == casefile.EventDone
		var stopped action.Stopped
		if s, ok := p.Step(e.Step); ok && s.Action.Kind() == action.KindStopMember && json.Unmarshal(e.Result, &stopped) == nil {
			done.Stopped[s.Action.Traits().Stops.Member] = cmp.Or(stopped.At, byHostClock(c.Facts, s.Host, e.At))
		}
	}
	var built execute.Built
	_ = casefile.Result(journal, p.Expect.BuiltBy, &built) // the step may not have run yet
	done.Built, done.BuiltRevision = built.ClusterID, built.Revision
	for _, s := range p.Steps {
		mayBeDone := done.Resumed || p.Undoes != "" // an earlier rollback uses the same names
		if h, err := fleet.Host(s.Host); err == nil && mayBeDone && s.Action.Kind() == action.KindSetAside && !done.Done[s.ID] {
			state, _, err := h.Done(ctx, p.Config, p.Case, s.Action)
			done.Done[s.ID] = err == nil && state == action.Yes
		}
	}
	return done
}

// byHostClock converts a time in a journal that lacks the host's own. It returns the zero time if the facts lack that host's clock.
func byHostClock(f *cluster.Facts, host string, at time.Time) time.Time {
	if f == nil {
		return time.Time{}
	}
	h, _ := f.Host(host)
	if !h.Reached.OK || h.Asked.IsZero() {
		return time.Time{}
	}
	return at.Add(h.Reached.Value.Clock.Sub(h.Asked))
}
