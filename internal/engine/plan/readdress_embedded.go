package plan

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
)

// serverMoved reports whether the address of an embedded member has changed. Its settings need not name it.
func (in *inputs) serverMoved(m cluster.Member) bool {
	start := in.memberFacts(m.Name).Start.Value
	return len(in.oldPeerURLs(m)) > 0 || in.facts.Config.Moves.Mentioned(strings.Join(start.PeerURLs, " "))
}

// serverRestarts reports whether a running server must restart to use new addresses. One whose settings
// only name another server keeps running.
func (in *inputs) serverRestarts(m cluster.Member) bool {
	h, _ := in.facts.Host(m.Host)
	runs := containsMember(in.membersIn(cluster.StateServing, cluster.StateNoQuorum, cluster.StateStuck), m.Name)
	return runs && !in.isReplaced(m) && (in.serverMoved(m) || h.Node.AddressUse.Value.NeedsRestart)
}

// readdressSettings updates the files of servers and agents before any of them starts. They read
// them only then, so none has to be stopped.
func (b *liveRepair) readdressSettings(needs []StepID) []StepID {
	if !b.facts.Config.Embedded() {
		return needs
	}
	return slices.Concat(needs, b.readdressAll(needs))
}

// readdressServers first restarts the servers that are out of the quorum, and then the others, each once
// the previous one is back. A server's etcd runs while the server waits for its entry in the member list.
func (b *liveRepair) readdressServers(needs []StepID) []StepID {
	members := slices.DeleteFunc(b.downFirst(b.facts.Config.Members), b.isReplaced)
	serves := func(m cluster.Member) bool { return b.isServingVoter(b.memberFacts(m.Name)) }
	for _, m := range members {
		if b.serverRestarts(m) && !serves(m) {
			needs = b.restartMoved(m, needs)
		}
	}
	for _, m := range members {
		if b.serverRestarts(m) && serves(m) {
			needs = b.restartMoved(m, needs)
		}
		needs = b.updateMember(m, needs)
		if b.serverRestarts(m) || len(b.oldPeerURLs(m)) > 0 {
			needs = []StepID{b.add(m.Host, m.Name+"-moved", action.AwaitQuorum{Member: m.Name, Voters: quorumOf(b.voters)}, needs...)}
		}
	}
	return needs
}

func (b *liveRepair) restartMoved(m cluster.Member, needs []StepID) []StepID {
	if !b.hasVote(m) {
		b.votersUp++
	}
	stop := b.add(m.Host, m.Name+"-moved", action.StopMember{Member: m.Name}, needs...)
	return []StepID{b.add(m.Host, m.Name, action.StartMember{Member: m.Name}, b.prepareServer(m, action.PrepareServer{}, b.keepData(m, stop))...)}
}

// restartReaddressedAgents restarts, in batches, the agents whose files a step of the given kind changes.
// An agent does not start without a server, so this comes last.
func (b *builder) restartReaddressedAgents(changedBy action.Kind, needs []StepID) (out []StepID) {
	agents := slices.DeleteFunc(slices.Clone(b.facts.Config.Kubernetes.Nodes), func(n cluster.Node) bool {
		if n.Distribution == "" || embeds(b.facts.Config, n.Host) {
			return true
		}
		_, changed := b.plan.Step(stepID(changedBy, n.Host))
		return !changed
	})
	for batch := range slices.Chunk(agents, BatchSize) {
		out = nil
		for _, n := range batch {
			out = append(out, b.addOptional(n.Host, n.Host, action.RestartKubelet{}, needs...))
		}
		needs = out
	}
	return out
}
