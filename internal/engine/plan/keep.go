package plan

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// A leader overwrites the db of a member whose log it cannot continue. A plan that replaces a member renames
// its data dir, and one that starts a member first saves its data, unless a quorum has the same log.
// That is decided from the WALs alone, so that it holds even if the diagnosis is wrong.

// startStopped starts stopped members. Those whose data must be saved come last, so that a failure
// to save it does not keep the others down.
func (b *liveRepair) startStopped(members []cluster.Member, needs []StepID) []StepID {
	sharing := slices.DeleteFunc(slices.Clone(members), func(m cluster.Member) bool { return !b.sharesLogWithQuorum(m) })
	others := slices.DeleteFunc(slices.Clone(members), b.sharesLogWithQuorum)
	started := slices.Clone(needs)
	for _, m := range others {
		stop := stepID(action.KindStopMember, m.Name)
		if _, planned := b.plan.Step(stop); !planned { // its supervisor may keep starting it
			b.add(m.Host, m.Name, action.StopMember{Member: m.Name}, b.disableLocalAPIServer(m, needs)...)
		}
		started = append(started, stop)
	}
	if len(sharing) > 0 {
		started = b.startSequentially(sharing, b.prepareStopped(sharing, started), "")
	}
	if len(others) == 0 {
		return started
	}
	var kept []StepID
	for _, m := range others {
		kept = append(kept, b.keepData(m, started...)...)
	}
	return append(started, b.startSequentially(others, b.prepareStopped(others, kept), "")...)
}

// keepData saves the data of a member after the steps that stop it, unless a quorum shares its log.
func (b *liveRepair) keepData(m cluster.Member, stopped ...StepID) []StepID {
	if b.isReplaced(m) || b.sharesLogWithQuorum(m) {
		return stopped
	}
	save, warning := b.saveData(m)
	b.plan.Warnings = append(b.plan.Warnings, warning)
	return []StepID{b.add(m.Host, m.Name, save, stopped...)}
}

// KeepingData returns a task's plan with a step that saves the data of each stopped member before the plan can
// start it, unless a quorum shares its log.
func (p Plan) KeepingData(f cluster.Facts, d diagnose.Diagnosis) (Plan, error) {
	in := &inputs{facts: f, diag: d, choices: Choices{Case: p.Case}}
	for _, m := range p.Config.Members {
		seen := in.memberFacts(m.Name)
		i := p.firstStart(m, seen.Process.Value.Running)
		if i < 0 || !mayHaveData(seen.Disk) || in.sharesLogWithQuorum(m) {
			continue
		}
		save, warning := in.saveData(m)
		save.AlreadyDown = !seen.Process.Value.Running
		saved := Step{ID: stepID(save.Kind(), m.Name), Host: m.Host, Action: save, Needs: p.Steps[i].Needs}
		p.Steps = slices.Insert(slices.Clone(p.Steps), i, saved)
		p.Steps[i+1].Needs = []StepID{saved.ID}
		p.Warnings = append(slices.Clip(p.Warnings), warning)
	}
	return p.sealed()
}

// mayHaveData reports whether a member has a db, or whether reading its files has only taken too long.
func mayHaveData(disk cluster.Known[cluster.DataDir]) bool {
	return disk.Value.DB.OK || slices.Contains([]cluster.Reason{disk.Reason, disk.Value.DB.Reason, disk.Value.Log.Reason}, cluster.ReasonSilent)
}

// firstStart returns the index of the first step that can start a member while it is stopped, or -1.
func (p Plan) firstStart(m cluster.Member, running bool) int {
	disabled := false
	for i, s := range p.Steps {
		if s.Host != m.Host {
			continue
		}
		if (disabled || !running) && action.CanStart(s.Action, m, disabled) {
			return i
		}
		disabled = disabled || s.Action.Traits().Stops.Member == m.Name
	}
	return -1
}

// saveData returns the action that saves the data of a stopped member, and the warning that explains it.
func (in *inputs) saveData(m cluster.Member) (action.Salvage, i18n.Text) {
	out := in.caseFile(m.Host, "kept-"+m.Name+".db")
	save := action.Salvage{DB: m.DB(), WALDir: m.WAL(), Out: out}
	disk := in.memberFacts(m.Name).Disk.Value
	if !disk.Log.OK && slices.ContainsFunc(disk.Damage, func(d cluster.Damage) bool { return d.Kind == cluster.DamageWALMissing }) {
		save.WALDir = ""
	}
	return save, i18n.New(savesData,
		"The WAL of %s does not show that the other members have its data, so that is saved as %s before the member starts.", m.Name, out)
}

// sharesLogWithQuorum reports whether starting a member cannot destroy data: it serves, it has none, or its WAL has
// requests in common with a serving member's, or with those of a quorum.
func (in *inputs) sharesLogWithQuorum(m cluster.Member) bool {
	disk := in.memberFacts(m.Name).Disk.Value
	if in.state(m.Name) == cluster.StateServing || disk.DB.OK && disk.DB.Value.Revision <= 1 && disk.Log.Value.Writes == 0 {
		return true
	}
	sharing := 1
	for _, other := range in.membersIn(cluster.StateServing, cluster.StateNoQuorum, cluster.StateStopped, cluster.StateHeld, cluster.StateStuck) {
		log := in.memberFacts(other.Name).Disk.Value.Log.Value
		switch serves := in.state(other.Name) == cluster.StateServing; {
		case other.Name == m.Name:
		case serves && log.Confirms(disk.Log.Value):
			return true
		case !serves && (log.Confirms(disk.Log.Value) || disk.Log.Value.Confirms(log)):
			sharing++
		}
	}
	return !in.diag.HasQuorum() && sharing >= quorumOf(in.listedVoters())
}
