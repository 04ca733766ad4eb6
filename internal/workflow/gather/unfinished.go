package gather

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/needs"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/workflow"
)

// addUnfinished adds the case that has stopped before its last step to the facts. A recovery continues that case if
// it can. Otherwise its plan inherits the case's loss.
func (g *gathering) addUnfinished(ctx context.Context) {
	record, _ := g.Facts.Cases().Unfinished()
	c, err := g.readCase(ctx, record)
	if err != nil {
		g.Facts.Unfinished = cluster.UnfinishedCase{Name: record.Name, Step: "?", Obstacle: i18n.ErrorText(err)}
		g.choices.Attempts = []plan.Attempt{unreadAttempt(record, err)}
		return
	}
	p, done := *c.Plan, ProgressOf(ctx, g.fleet, c)
	attempts := p.Attempts(done)
	own := &attempts[len(attempts)-1]
	if wasRemoved(ctx, g.fleet, cluster.ParseSource(own.Rewind)) { // the case has used its copy up
		own.Rewind = p.Source.Name()
	}
	u := cluster.UnfinishedCase{Name: c.Name, Step: string(casefile.StoppedAt(p, c.Journal)), NeedsOperator: !g.continuesByItself(c, done),
		Obstacle: ChangedData(ctx, g.fleet, c, g.observation()), Rewind: own.Rewind}
	if p.Source.Stored() {
		u.LossySource = p.Source.Name()
	}
	if p.Task.EditsSetup() && g.Diagnosis.Scenario == diagnose.Healthy {
		u.Obstacle = i18n.Textf("the cluster works without its remaining steps")
	}
	if g.Goal == needs.ForRecovery {
		u.NeedsOperator = u.NeedsOperator || !g.mayContinue || !g.asksFor(p)
		g.choices.Attempts, g.Continues = append(g.undoneBy(ctx, p), attempts...), u.Continues()
	}
	if casefile.ChangedHosts(p, c.Journal) || u.Rewind != "" { // otherwise nothing is left of it
		g.Facts.Unfinished = u
	}
}

// undoneBy returns the attempts that an unfinished rollback was to undo. Their data may still be in place.
func (g *gathering) undoneBy(ctx context.Context, rollback plan.Plan) []plan.Attempt {
	for _, record := range g.Facts.Cases() {
		if record.Name == rollback.Undoes {
			return g.unverifiedAttempts(ctx, record)
		}
	}
	return nil
}

// unverifiedAttempts returns a case and those that it has superseded, unless it has passed verification.
func (g *gathering) unverifiedAttempts(ctx context.Context, record cluster.CaseRecord) []plan.Attempt {
	c, err := g.readCase(ctx, record)
	if err != nil {
		unread := unreadAttempt(record, err)
		unread.Unverified = record.Finished
		return []plan.Attempt{unread}
	}
	if c.Verdict != nil && c.Verdict.Passed {
		return nil
	}
	all := c.Plan.Attempts(ProgressOf(ctx, g.fleet, c))
	all[len(all)-1].Unverified = record.Finished
	return all
}

// addRecentLosses makes the plan inherit the loss of a rebuild that has run all its steps but has not passed
// verification, and that of a rollback after which the cluster has not worked.
func (g *gathering) addRecentLosses(ctx context.Context) {
	if record, found := g.Facts.Cases().RecentRebuild(g.Facts.At); found && len(g.choices.Attempts) == 0 {
		g.choices.Attempts = g.unverifiedAttempts(ctx, record)
	}
	record, built := g.Facts.Cases().RecentRollback(g.Facts.At)
	if built == 0 {
		return
	}
	var loss selection.Loss
	hadQuorum := g.Diagnosis.HasQuorum()
	if c, err := g.readCase(ctx, record); err != nil {
		loss = unreadAttempt(record, err).Loss
	} else {
		loss, hadQuorum = c.Plan.Loss, hadQuorum || c.Plan.StartsQuorum()
	}
	if !hadQuorum || !g.wasWrittenSince(ctx, record) {
		g.choices.Rollback = plan.Attempt{Case: record.Name, Loss: loss, Rollback: true, BuiltRevision: built}
	}
}

// wasWrittenSince reports whether the data that a rollback has put back goes beyond all that the undone case saw.
func (g *gathering) wasWrittenSince(ctx context.Context, rollback cluster.CaseRecord) bool {
	all := g.Facts.Cases()
	undone := all[slices.IndexFunc(all, func(r cluster.CaseRecord) bool { return r.Name == rollback.Undoes })]
	c, err := g.readCase(ctx, undone)
	if err != nil || c.Diagnosis == nil {
		return false
	}
	return slices.ContainsFunc(g.Diagnosis.Candidates, func(now selection.Candidate) bool {
		wasReached := func(then selection.Candidate) bool {
			mayReachFurther := !then.Stored() && !then.Revision.OK && then.MinRevision > 0 // its WAL was not replayed
			return mayReachFurther || then.Reached() >= now.Reached()
		}
		return now.Reached() < undone.BuiltRevision && !slices.ContainsFunc(c.Diagnosis.Candidates, wasReached)
	})
}

// unreadAttempt stands for a case that could not be read, and so may have lost anything.
func unreadAttempt(record cluster.CaseRecord, cause error) plan.Attempt {
	loss := selection.Loss{Revisions: cluster.From[int64](0, cause), Objects: cluster.From[int64](0, cause)}
	return plan.Attempt{Case: record.Name, Loss: loss, BuiltRevision: record.BuiltRevision}
}

// continuesByItself reports whether an unfinished case with unchanged data is the way on. A repair is not,
// because it says nothing about the outage that the cluster has now.
func (g *gathering) continuesByItself(c casefile.Case, done plan.Progress) bool {
	p, last := *c.Plan, c.Journal[len(c.Journal)-1]
	stepFailed := last.Event == casefile.EventEnded && !last.Interrupted
	betterSource := c.Diagnosis != nil && p.HasBetterSource(c.Diagnosis.Candidates, g.Diagnosis.Candidates, done)
	return p.Task == "" && !p.TakesOver() && casefile.ChangedHosts(p, c.Journal) && !stepFailed && !betterSource
}

// asksFor reports whether the command that is running asks for nothing else than an earlier plan does.
func (g *gathering) asksFor(p plan.Plan) bool {
	now, source := g.Facts.Config, g.Source.String()
	sameSource := g.Source == cluster.Source{} || source == p.Source.ID || source == p.Source.Origin
	sameMoves := len(now.Moves) == 0 || now.Moves.String() == p.Config.Moves.String()
	newlyGone := slices.ContainsFunc(now.Hosts, func(h cluster.Host) bool {
		before, _ := p.Config.Host(h.Name)
		return h.Gone && !before.Gone
	})
	newlyDowngrades := g.Downgrade && p.Downgrade == nil
	newlyBuildsAll := g.choices.Rebuild == plan.RebuildAll && p.ServesFirst()
	return sameSource && sameMoves && !newlyGone && !newlyDowngrades && !newlyBuildsAll
}

// inheritRewind makes a recovery go back to the source of an unfinished restore, if the diagnosis calls for that.
func (g *gathering) inheritRewind() {
	rewind := g.Facts.Unfinished.Rewind
	if g.Goal == needs.ForRecovery && g.Source == (cluster.Source{}) && rewind != "" && g.Diagnosis.Step.Source == rewind {
		g.Source, g.Rewind = cluster.ParseSource(rewind), true
	}
}

// readCase reads a case from its directory, or from a host if that knows more of it. A recovery also stores a
// case that it finds only on the hosts, because it will continue it or report on it.
func (g *gathering) readCase(ctx context.Context, record cluster.CaseRecord) (casefile.Case, error) {
	caseDir, err := casefile.Open(filepath.Join(g.w.Cases, record.Name))
	isLocal := err == nil
	if isLocal {
		if c, err := caseDir.Load(); err == nil && c.Plan != nil && c.Record().Entries >= record.Entries {
			return c, nil
		}
	}
	i := slices.IndexFunc(g.Facts.Hosts, func(h cluster.HostFacts) bool { return slices.Contains(h.Cases, record) })
	mirror, err := workflow.ReadMirror(ctx, g.fleet, g.Facts.Hosts[i].Name, record.Name)
	if err != nil {
		return casefile.Case{}, err
	}
	c, err := mirror.Parse(record.Name)
	if err == nil && (c.Plan == nil || len(c.Journal) == 0) {
		err = i18n.Errorf("the mirror of case %s is incomplete", record.Name)
	}
	if err == nil && !isLocal && g.Goal == needs.ForRecovery {
		err = g.w.SaveMirror(record.Name, mirror)
	}
	return c, cmp.Or(err, ctx.Err())
}
