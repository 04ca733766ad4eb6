package plan

import (
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// rewriteDeletedDBs makes the members whose db was deleted write it again, one at a time.
func (b *builder) rewriteDeletedDBs() {
	for _, m := range b.membersIn(cluster.StateServing, cluster.StateNoQuorum) {
		if diagnose.CanRewriteDB(b.memberFacts(m.Name)) {
			b.saved = []StepID{b.add(m.Host, m.Name, action.RewriteDB{Member: m.Name})}
		}
	}
}

// sourceInProcess returns the member whose open files are the plan's source, if they were deleted.
func (b rebuilder) sourceInProcess() (cluster.Member, bool) {
	m, _ := b.facts.Config.Member(b.plan.Source.Member)
	return m, b.plan.Source.Kind == selection.FromSurvivor && diagnose.RunsOnDeletedFiles(b.memberFacts(m.Name))
}

// saveOpenFiles copies the deleted files that a rebuild would otherwise destroy by stopping their
// member: those of the source, or else those of all members.
func (b rebuilder) saveOpenFiles() {
	if m, ok := b.sourceInProcess(); ok {
		b.saved = []StepID{b.add(m.Host, m.Name, b.firstCopy(m))}
		return
	}
	if src := b.plan.Source; src.Chosen && src.Kind == selection.FromSurvivor {
		return // its files are at least as recent
	}
	for _, m := range b.facts.Config.Members {
		if diagnose.RunsOnDeletedFiles(b.memberFacts(m.Name)) {
			save := b.firstCopy(m)
			save.IfRunning = true
			b.saved = []StepID{b.add(m.Host, m.Name, save)}
		}
	}
}

func (b rebuilder) firstCopy(m cluster.Member) action.SaveOpenFiles {
	return action.SaveOpenFiles{Member: m.Name, PID: b.memberFacts(m.Name).Process.Value.PID, Out: b.caseFile(m.Host, "open-files-"+m.Name)}
}

func (b rebuilder) lastCopy(m cluster.Member) action.SaveOpenFiles {
	save := b.firstCopy(m)
	save.Earlier, save.Out = save.Out, save.Out+".last"
	return save
}

// stopAroundLastCopy stops the other members, so that no more writes are acknowledged. It then copies the
// source's files again, and stops the source.
func (b rebuilder) stopAroundLastCopy(source cluster.Member, members []cluster.Member, needs []StepID) []StepID {
	others := slices.DeleteFunc(slices.Clone(members), func(m cluster.Member) bool { return m.Name == source.Name })
	stops := b.stopAll(others, needs...)
	copied := b.add(source.Host, source.Name+"-last", b.lastCopy(source), slices.Concat(needs, stops)...)
	return append(stops, b.stopAll([]cluster.Member{source}, copied)...)
}

func (b rebuilder) salvageLastCopy(m cluster.Member, stops []StepID) StepID {
	dir := b.lastCopy(m).Out
	salvage := action.Salvage{DB: filepath.Join(dir, "db"), WALDir: filepath.Join(dir, "wal"), Served: true, Out: b.caseFile(m.Host, imageName)}
	return b.add(m.Host, m.Name, salvage, stops...)
}

// CheckRestarts refuses a task that stops members while data exists only in running processes.
func (p Plan) CheckRestarts(d diagnose.Diagnosis) error {
	for _, f := range d.Findings {
		if f.Code == rules.FilesDeleted && p.HasStep(action.KindStopMember) {
			return i18n.WithHint(i18n.Errorf("%w: %s", ErrRefused, f.Text), "save its data with `salvor recover` first")
		}
	}
	return nil
}

// ranOnDeletedFiles reports whether a member's data was only in its process when p was to stop it.
func (b undoer) ranOnDeletedFiles(p Plan, m cluster.Member, effects map[StepID]Effect) bool {
	rewritten := effects[stepID(action.KindRewriteDB, m.Name)] != EffectNone
	return diagnose.RunsOnDeletedFiles(b.memberFacts(m.Name)) && !rewritten && p.Expect.BuiltBy != ""
}

// stillRunsOnDeletedFiles reports whether p has not stopped such a member. A rollback must not either.
func (b undoer) stillRunsOnDeletedFiles(p Plan, m cluster.Member, effects map[StepID]Effect) bool {
	return b.ranOnDeletedFiles(p, m, effects) && effects[stepID(action.KindStopMember, m.Name)] == EffectNone
}

// checkOldFilesExist refuses a rollback if p has stopped members that ran on deleted files, and the
// others cannot form a quorum.
func (b undoer) checkOldFilesExist(p Plan, effects map[StepID]Effect) error {
	lost, left := 0, 0
	for _, m := range p.Config.Members {
		switch {
		case b.stillRunsOnDeletedFiles(p, m, effects):
			left++
		case b.ranOnDeletedFiles(p, m, effects):
			lost++
		case b.memberFacts(m.Name).Disk.Value.State == cluster.DirData:
			left++
		}
	}
	if p.HasStep(action.KindSaveOpenFiles) && lost > 0 && left < quorumOf(len(p.Config.Members)) {
		return i18n.Errorf("case %s %w: members ran on deleted files, so there are no data dirs to return to", p.Case, ErrIrreversible)
	}
	return nil
}
