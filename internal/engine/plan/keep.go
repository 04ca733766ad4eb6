package plan

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/run/action"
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
	out := b.caseFile(m.Host, "kept-"+m.Name+".db")
	b.warn("warning.data-kept",
		"The WAL of %s does not show that the other members have its data, so that is saved as %s before the member starts.", m.Name, out)
	return []StepID{b.add(m.Host, m.Name, action.Salvage{DB: m.DB(), WALDir: m.WAL(), Out: out}, stopped...)}
}

// sharesLogWithQuorum reports whether starting a member cannot destroy data: it serves, it has none, or its WAL has
// requests in common with a serving member's, or with those of a quorum.
func (b *liveRepair) sharesLogWithQuorum(m cluster.Member) bool {
	disk := b.memberFacts(m.Name).Disk.Value
	if b.state(m.Name) == cluster.StateServing || disk.DB.OK && disk.DB.Value.Revision <= 1 && disk.Log.Value.Writes == 0 {
		return true
	}
	sharing := 1
	for _, other := range b.membersIn(cluster.StateServing, cluster.StateNoQuorum, cluster.StateStopped, cluster.StateStuck) {
		log := b.memberFacts(other.Name).Disk.Value.Log.Value
		switch serves := b.state(other.Name) == cluster.StateServing; {
		case other.Name == m.Name:
		case serves && log.Confirms(disk.Log.Value):
			return true
		case !serves && (log.Confirms(disk.Log.Value) || disk.Log.Value.Confirms(log)):
			sharing++
		}
	}
	return !b.diag.HasQuorum() && sharing >= quorumOf(b.voters)
}
