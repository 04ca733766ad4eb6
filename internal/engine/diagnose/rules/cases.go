package rules

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// The finding codes for cases that have stopped before their last step.
const (
	CaseUnfinished   Code = "case-unfinished"
	RewindUnfinished Code = "rewind-unfinished"
	CaseAbandoned    Code = "case-abandoned"
)

// caseRules detects cases that have stopped before their last step.
func caseRules() []rule {
	return []rule{
		{
			code: CaseUnfinished, severity: Warning, needs: []Need{NeedHost}, transient: true,
			find: findUnfinishedCase, params: []string{"step"},
			title:   "A case is unfinished",
			finding: "Case {subject} stopped at step {step}, and the data is still as it left it.",
			repair:  "`salvor case resume` finishes the case, and `salvor case rollback` undoes it. If a step has failed, fix its cause first.",
			wrong:   "Starting the members by hand: some may have the old data and some the new.",
		},
		{
			code: RewindUnfinished, severity: Warning, needs: []Need{NeedHost}, transient: true,
			find: findUnfinishedRewind, params: []string{"source", "why"},
			title:   "A restore has not taken place",
			finding: "Case {subject} was to take the cluster back to {source}, but stopped before that and cannot be resumed: {why}.",
			repair:  "To go back after all, run `salvor restore` with that source again. To keep the current data, close the case with `salvor case rollback`.",
			wrong:   "Assuming that the mistake which the restore was to undo is gone.",
		},
		{
			code: CaseAbandoned, severity: Info, needs: []Need{NeedHost}, transient: true,
			find: findAbandonedCase, params: []string{"why"},
			title:   "A case was overtaken by events",
			finding: "Case {subject} is unfinished, and no longer fits the cluster: {why}.",
			repair:  "If the cluster needs a recovery, `salvor recover` makes a new plan, which supersedes the case. Otherwise `salvor case cleanup` deletes what the case has left.",
			wrong:   "Moving its data dirs into place by hand: they lack whatever was written since.",
		},
	}
}

// unfinishedCase returns what is known of the case that the hosts' mirrors show as unfinished.
func unfinishedCase(v view.Cluster) cluster.UnfinishedCase {
	if _, found := v.Facts.Cases().Unfinished(); !found {
		return cluster.UnfinishedCase{}
	}
	return v.Facts.Unfinished
}

func findUnfinishedCase(v view.Cluster) []occurrence {
	c := unfinishedCase(v)
	if c.Name == "" || !c.Obstacle.IsZero() {
		return nil
	}
	return []occurrence{occurrenceOf(c.Name, []any{c.Step}, journalEnds(c.Step))}
}

func findUnfinishedRewind(v view.Cluster) []occurrence {
	c := unfinishedCase(v)
	if c.Obstacle.IsZero() || c.Rewind == "" {
		return nil
	}
	return []occurrence{occurrenceOf(c.Name, []any{c.Rewind, c.Obstacle}, journalEnds(c.Step))}
}

func findAbandonedCase(v view.Cluster) []occurrence {
	c := unfinishedCase(v)
	if c.Obstacle.IsZero() || c.Rewind != "" {
		return nil
	}
	return []occurrence{occurrenceOf(c.Name, []any{c.Obstacle}, journalEnds(c.Step))}
}

func journalEnds(step string) i18n.Text { return i18n.Textf("its journal ends at step %s", step) }
