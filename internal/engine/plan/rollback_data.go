package plan

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// Current is the state in which a rollback finds the cluster.
type Current struct {
	Facts cluster.Facts
	// Progress is what the case to undo has done.
	Progress Progress
}

// movesBack reports whether a rollback exchanges a member's data dir for the one that p has moved aside.
func (p Plan) movesBack(m cluster.Member, effects map[StepID]Effect) bool {
	aside, found := p.movesDataOf(m, action.KindSetAside)
	return found && effects[aside] != EffectNone
}

// rollbackLoss returns what is lost with the data dirs that a rollback of p moves aside. It fails if one of them
// belongs to a cluster that p neither saw nor built.
func (b undoer) rollbackLoss(p Plan, effects map[StepID]Effect) (selection.Loss, error) {
	done, hasData, written := b.choices.Current.Progress, installedData(p, effects), int64(0)
	for _, m := range p.Config.Members {
		now, observed := b.choices.Current.Facts.Member(m.Name)
		if !observed || !p.movesBack(m, effects) || !b.reached(m.Host) || now.Disk.OK && !now.Disk.Value.HasWrites() {
			continue
		}
		hasData = true
		seenID, _ := identityOf(b.memberFacts(m.Name))
		switch id, _ := identityOf(now); id {
		case 0, seenID, p.Expect.ClusterID:
		case done.Built:
			written = max(written, now.Live.Value.Revision-done.BuiltRevision, now.Disk.Value.DB.Value.Revision-done.BuiltRevision)
		default:
			return selection.Loss{}, i18n.WithHint(i18n.Errorf("case %s %w: %s", p.Case, ErrIrreversible, dataIsForeign(m)),
				"`salvor diagnose` shows what the cluster needs now; `salvor case cleanup %s` deletes the old data of this case", p.Case)
		}
	}
	switch {
	case !hasData:
		return lossless(), nil
	case written > 0 && done.BuiltRevision > 0:
		return selection.Loss{Revisions: cluster.Unknown[int64]("all writes since the recovery, at least %d {revision|revisions}, are moved aside with their data dirs", written)}, nil
	}
	return selection.Loss{Revisions: cluster.Unknown[int64]("writes since the recovery, if there were any, are moved aside with their data dirs")}, nil
}

// keepsRunning reports whether a rollback leaves a member alone, because it runs on data that p has not moved.
func (b undoer) keepsRunning(p Plan, m cluster.Member, effects map[StepID]Effect) bool {
	now, _ := b.choices.Current.Facts.Member(m.Name)
	restoresFiles := p.readdresses() || p.Downgrade != nil || slices.ContainsFunc(p.Steps, func(s Step) bool {
		t := s.Action.Traits()
		changesFiles := t.Empties != "" || t.WritesSetup || s.Action.Kind() == action.KindPrepareServer
		return s.Host == m.Host && changesFiles && effects[s.ID] != EffectNone
	})
	return now.Process.OK && now.Process.Value.Running && !restoresFiles
}

// warnOfLostQuorum says so if too few members run after the rollback of a serving cluster.
func (b undoer) warnOfLostQuorum(running int) {
	if all := len(b.plan.Config.Members); quorumServes(b.choices.Current.Facts) && running < quorumOf(all) {
		b.warn("warning.undo-no-quorum", "The cluster is serving now, and will be DOWN afterwards: only %d of its %d members will run, as before the recovery.", running, all)
	}
}
