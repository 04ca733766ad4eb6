package plan

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// stopBrokenServers begins the repair of embedded members. It checks the token, and stops the servers
// that have no vote and are to be started or replaced. systemd keeps restarting those, and one that has
// become another cluster would pass its CAs to a server that starts.
func (b *liveRepair) stopBrokenServers() []StepID {
	starting := slices.DeleteFunc(slices.Clone(b.facts.Config.Members), func(m cluster.Member) bool {
		down := containsMember(b.membersIn(cluster.StateStopped, cluster.StateStuck), m.Name)
		starts := down || b.isReplaced(m) || b.startupChanges(m)
		return !starts || !m.Embedded() || !b.reached(m.Host)
	})
	if len(starting) == 0 {
		return nil
	}
	source := b.memberTokenSource(b.contactMember())
	if b.err == nil {
		b.token, b.err = b.findToken(source)
	}
	checked := b.checkToken(source, starting)
	needs := []StepID{checked}
	for _, m := range starting {
		if broken := b.state(m.Name) == cluster.StateStopped || b.isReplaced(m); broken && !b.hasVote(m) {
			needs = append(needs, b.add(m.Host, m.Name, action.StopMember{Member: m.Name}, checked))
		}
	}
	return needs
}

// keepDeletedNodes cancels the pending removals of members. etcd refuses a removal that would cost the
// quorum, so it would otherwise happen as soon as the plan has repaired another member.
func (b *liveRepair) keepDeletedNodes(needs []StepID) []StepID {
	for _, n := range b.nodesWith(rules.ServerNodeDeleted) {
		keep := b.addOptional(b.joinableNode(b.contactMember()).Host, n.Host, action.KeepNode{Node: n.NodeName()}, needs...)
		needs = append(needs, keep)
		if m, _ := b.facts.Config.EmbeddedMember(n.Host); b.state(m.Name) == cluster.StateServing {
			b.warn("warning.node-kept",
				"Restart %[2]s on %[1]s afterwards. Objects that its old Node owned, such as its CSINode, are deleted.", n.Host, m.Run.Systemd)
		}
	}
	return needs
}

// nodesWith returns the nodes that a finding is about.
func (in *inputs) nodesWith(code rules.Code) (out []cluster.Node) {
	for _, f := range in.diag.Findings {
		if n, ok := in.facts.Config.Node(f.Subject); ok && f.Code == code {
			out = append(out, n)
		}
	}
	return out
}

// prepareStopped readies the servers of stopped members to start on their own data.
func (b *liveRepair) prepareStopped(members []cluster.Member, needs []StepID) (out []StepID) {
	for _, m := range members {
		out = append(out, b.prepareServer(m, action.PrepareServer{}, needs)...)
	}
	return unique(out)
}

// rejoin replaces an embedded member. Its server adds itself as a learner, which it refuses to do while
// a member has its node's name. Its files are prepared first, because a removal cannot be undone.
func (b *liveRepair) rejoin(m, through cluster.Member, needs []StepID) []StepID {
	if _, stopped := b.plan.Step(stepID(action.KindStopMember, m.Name)); !stopped {
		needs = b.stopAll([]cluster.Member{m}, needs...)
	}
	data, _ := b.dirSwaps(m)
	aside := b.add(m.Host, m.Name, action.SetAside{From: data.live, To: data.aside}, needs...)
	needs = b.prepareServer(m, action.PrepareServer{Joins: true, JoinURL: b.joinURL(m, through)}, append(b.setSQLiteAside(m, needs), aside))
	if e, ok := b.entryOf(m, b.memberFacts(m.Name)); ok {
		needs = []StepID{b.add(through.Host, m.Name, action.RemoveMember{Through: through.Name, ID: e.ID, Name: m.Name}, needs...)}
	}
	n, isNode := b.facts.Config.Node(m.Host)
	if api := b.joinableNode(through); isNode && api.API != "" {
		needs = []StepID{b.addOptional(api.Host, m.Name, action.ResetRegistration{Node: n.NodeName()}, needs...)}
	}
	start := b.add(m.Host, m.Name, action.StartMember{Member: m.Name}, needs...)
	b.votersUp++
	// The leader's server promotes learners too, but only every 15 seconds.
	return []StepID{b.add(m.Host, m.Name, action.PromoteLearner{Through: through.Name, Name: m.Name, PeerURLs: m.PeerURLs}, start)}
}

// resetRejectedPasswords lets reinstalled hosts register under their old node names. They retry by themselves.
func (b *liveRepair) resetRejectedPasswords(needs []StepID) []StepID {
	for _, n := range b.nodesWith(rules.NodePassword) {
		api := b.joinableNode(b.contactMember())
		needs = []StepID{b.addOptional(api.Host, n.Host+"-rejected", action.ResetRegistration{Node: n.NodeName()}, needs...)}
		b.warnPasswordsDeleted(n.NodeName())
	}
	return needs
}

// joinableNode returns the node of the member through or, if that runs only etcd, the healthiest one
// with an API server.
func (b *liveRepair) joinableNode(through cluster.Member) cluster.Node {
	n, _ := b.facts.Config.Node(through.Host)
	if apis := b.apiServerNodes(); n.API == "" && len(apis) > 0 {
		return apis[0]
	}
	return n
}

// joinURL returns the server that m must be set to join, or "" if its own setting will work.
func (b *liveRepair) joinURL(m, through cluster.Member) string {
	target, isMember := b.joinTarget(m)
	_, started := b.plan.Step(stepID(action.KindStartMember, target.Name))
	serves := started || target.Name == through.Name || b.state(target.Name) == cluster.StateServing && !b.isReplaced(target)
	if start := b.serverStart(m); !isMember { // a load balancer, or a server that was retired
		awaitsBackends := !b.diag.HasQuorum() && hostnameOf(start.Joins) == hostnameOf(b.facts.Config.Kubernetes.LoadBalancer)
		serves = start.Joins != "" && (!start.JoinsUnreachable || awaitsBackends)
	}
	if serves {
		return ""
	}
	api := b.joinableNode(through).API
	if api == "" {
		b.err = i18n.Errorf("%w: %s must rejoin the cluster, but salvor.yaml has no API server that it could join", ErrRefused, m.Name)
	}
	b.warn("warning.join-url", "%s joins through %s. That URL stays in its settings.", m.Name, api)
	return api
}
