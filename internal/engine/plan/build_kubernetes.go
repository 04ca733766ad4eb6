package plan

import (
	"cmp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
)

// BatchSize is the number of nodes that are worked on at once. If all kubelets of a large cluster
// restarted together, their list requests would overload the API servers.
const BatchSize = 20

// reachableNodes returns the nodes whose host responded, limited to b.onlyHosts if that is set.
func (b *builder) reachableNodes() []cluster.Node {
	var out []cluster.Node
	for _, n := range b.facts.Config.Kubernetes.Nodes {
		if b.inScope(n.Host) && b.reached(n.Host) {
			out = append(out, n)
		}
	}
	return out
}

// inScope reports whether the plan may touch the control plane of a host.
func (b *builder) inScope(host string) bool { return b.onlyHosts == nil || b.onlyHosts[host] }

func hasComponent(n cluster.Node, r cluster.Role) bool {
	return n.Component(r) != (cluster.Component{})
}

// apiServerNodes returns the reachable nodes that have an API server. The healthiest comes first,
// because all other components wait for the first API server.
func (b *builder) apiServerNodes() []cluster.Node {
	var out []cluster.Node
	for _, n := range b.reachableNodes() {
		if n.APIServer != (cluster.Component{}) {
			out = append(out, n)
		}
	}
	slices.SortStableFunc(out, func(x, y cluster.Node) int { return b.startPriority(x) - b.startPriority(y) })
	return out
}

// startPriority ranks a node by the health of its etcd member; lower starts first. A member that is
// serving or provides the source WAL ranks 0, one that must be replaced 2, and any other 1. A node
// whose API server cannot be queried comes last, unless it has the only running member.
func (b *builder) startPriority(n cluster.Node) int {
	if n.Host == b.seedHost {
		return -1
	}
	if !n.HasAPIAccess() {
		return 3
	}
	worst := 0
	for _, m := range b.facts.Config.Members {
		if m.Host != n.Host {
			continue
		}
		switch s := b.state(m.Name); {
		case m.Name == b.plan.Source.Log, s == cluster.StateServing:
		case slices.Contains(statesToReplace(), s):
			worst = max(worst, 2)
		default:
			worst = max(worst, 1)
		}
	}
	return worst
}

// disableControlPlane disables the control plane components on all reachable hosts. An API server
// without etcd makes kubelets hang, and one that keeps running during a rebuild serves stale data from
// its cache. The API servers are killed, because their open watches would outlast the grace period.
// It returns the steps after which no client writes to etcd.
func (b *builder) disableControlPlane(needs ...StepID) []StepID {
	var apis, otherComponents []StepID
	var disabledHosts []string
	for _, n := range b.apiServerNodes() {
		if embeds(b.facts.Config, n.Host) {
			continue
		}
		apis = append(apis, b.add(n.Host, apiServerSubject(n), action.DisableComponent{Role: cluster.RoleAPIServer, Kill: true}, needs...))
		disabledHosts = append(disabledHosts, n.Host)
	}
	for _, n := range b.reachableNodes() {
		for _, r := range []cluster.Role{cluster.RoleControllerManager, cluster.RoleScheduler} {
			if hasComponent(n, r) {
				otherComponents = append(otherComponents, b.add(n.Host, string(r)+"."+n.Host, action.DisableComponent{Role: r}, needs...))
			}
		}
	}
	for _, n := range b.facts.Config.APIServers() {
		if b.inScope(n.Host) && !b.reached(n.Host) {
			b.warnAPIUnreached(n.Host)
		}
	}
	if len(disabledHosts) > 0 {
		b.warn("warning.api-down",
			"The API servers on %s are disabled until etcd is verified. Running pods keep running.", strings.Join(disabledHosts, ", "))
	}
	// etcd can stop as soon as the API servers are down. The other components work through the
	// API servers, so they only have to be down before those are enabled again.
	b.beforeAPIServers = otherComponents
	return slices.Concat(needs, apis)
}

// disableLocalAPIServer disables the API server on a member's host, if the member is a static pod.
// Otherwise the kubelet would query that API server, which hangs without its etcd, and would not
// start the member for minutes. It returns needs plus the new step.
func (b *builder) disableLocalAPIServer(m cluster.Member, needs []StepID) []StepID {
	n, ok := b.facts.Config.Node(m.Host)
	if m.Run.StaticPod == "" || !ok || n.APIServer == (cluster.Component{}) {
		return needs
	}
	id := stepID(action.KindDisableComponent, apiServerSubject(n))
	if _, planned := b.plan.Step(id); !planned {
		b.add(n.Host, apiServerSubject(n), action.DisableComponent{Role: cluster.RoleAPIServer}, needs...)
		if len(b.facts.Config.APIServers()) > 1 {
			b.warn("warning.api-quiet",
				"The API server on %s is disabled while the etcd member on that host starts. The other API servers keep serving if etcd has quorum.", n.Host)
		}
	}
	return append(slices.Clone(needs), id)
}

// enableControlPlane starts the control plane again once etcd is verified. The order is: one API
// server, which must accept a write; the other API servers; the old leases and the controllers; the kubelets;
// and then the checks of the nodes and the load balancer. Only the first API server may start before etcd is
// verified (see startMembers).
//
// Every step is optional, so that one unhealthy host does not keep the others down; verification
// reports what did not come back. If the first API server fails, the next one takes its role.
func (b *builder) enableControlPlane(verified StepID, withKubelets bool) {
	if apis := b.apiServerNodes(); len(apis) > 0 {
		first, quarantined := b.enableFirstAPIServer(apis[0], verified)
		b.enableRest(apis, first, quarantined, withKubelets)
	}
}

// enableFirstAPIServer returns the steps after which an API server accepts writes, and enforces the quarantine.
func (b *builder) enableFirstAPIServer(n cluster.Node, verified StepID) (ready, quarantined StepID) {
	needs := append([]StepID{cmp.Or(b.earlyAPIStart, verified)}, b.beforeAPIServers...)
	up := b.renewStaleSecret(n.Host, b.enableAPIServer(n, needs...))
	ready = b.addOptional(n.Host, n.Host, action.AwaitAPI{Canary: b.choices.Case}, unique([]StepID{up, verified})...)
	return ready, b.awaitQuarantine(n.Host, ready)
}

// enableRest adds what follows enableFirstAPIServer.
func (b *builder) enableRest(apis []cluster.Node, first, quarantined StepID, withKubelets bool) {
	last := []StepID{b.readdressObjects(apis[0].Host, quarantined)}
	for _, n := range apis[1:] {
		up := b.enableAPIServer(n, first)
		last = append(last, b.awaitQuarantine(n.Host, b.addOptional(n.Host, n.Host, action.AwaitAPI{}, b.renewStaleSecret(n.Host, up))))
	}
	released := b.releaseLeases(apis[0], quarantined)
	for _, n := range b.reachableNodes() {
		for _, r := range []cluster.Role{cluster.RoleControllerManager, cluster.RoleScheduler} {
			if hasComponent(n, r) {
				last = append(last, b.addOptional(n.Host, string(r)+"."+n.Host, action.EnableComponent{Role: r}, released))
			}
		}
	}
	if withKubelets {
		last = slices.Concat(last, b.restartKubelets(last), b.restartLateWorkers(apis[0].Host, "", last...))
	} else {
		last = append(last, b.restartReaddressedAgents(action.KindReaddressFiles, last)...)
	}
	b.warnOfMissingCredentials(apis)
	nodesReady := b.awaitNodesAndBalancer(apis, last)
	if withKubelets && nodesReady != "" {
		for _, n := range cluster.WithKubelet(b.separateNodes()) { // a second restart, only where the first left pods stuck
			b.addOptional(n.Host, n.Host+"-pods", action.RestartKubelet{OnlyIfPodsStuck: true}, nodesReady)
		}
		b.restartLateWorkers(apis[0].Host, "-pods", nodesReady)
	}
}

// releaseLeases lets the controllers of a rebuilt cluster lead at once. It returns that step, or ready if
// there is none. Old data needs none, because its edits remove the leases.
func (b *builder) releaseLeases(through cluster.Node, ready StepID) StepID {
	var a action.ReleaseLeases
	for _, n := range b.reachableNodes() {
		if h, _ := b.facts.Host(n.Host); hasComponent(n, cluster.RoleControllerManager) && hasComponent(n, cluster.RoleScheduler) {
			a.Hostnames = append(a.Hostnames, h.Reached.Value.Hostname)
		}
	}
	if b.plan.Expect.BuiltBy == "" || b.plan.RestoresOldData() || len(a.Hostnames) == 0 || !through.HasAPIAccess() {
		return ready
	}
	return b.addOptional(through.Host, through.Host, a, ready)
}

// restartLateWorkers adds a step for Choices.LateWorkers, if there are any. The one with a suffix is the second restart.
func (b *builder) restartLateWorkers(host, suffix string, needs ...StepID) []StepID {
	a := b.choices.LateWorkers
	if a.Restart.OnlyIfPodsStuck = suffix != ""; len(a.Workers) == 0 {
		return nil
	}
	return []StepID{b.addOptional(host, "unlisted"+suffix, a, needs...)}
}

// enableAPIServer returns the step after which a node's API server runs. One that has started with its
// member needs no step of its own.
func (b *builder) enableAPIServer(n cluster.Node, needs ...StepID) StepID {
	if embeds(b.facts.Config, n.Host) {
		return needs[0]
	}
	return b.addOptional(n.Host, apiServerSubject(n), action.EnableComponent{Role: cluster.RoleAPIServer}, needs...)
}

// apiServerSubject returns the subject used in the IDs of steps for a node's API server.
func apiServerSubject(n cluster.Node) string { return string(cluster.RoleAPIServer) + "." + n.Host }

// restartMemberKubelets restarts the kubelets that have to start a member, while the API servers are
// down and cannot make them hang. A restarted kubelet has no crash backoff, so it starts static pods
// immediately, and it lists all objects again when the API is back.
func (b rebuilder) restartMemberKubelets(members []cluster.Member, needs []StepID) []StepID {
	var out []StepID
	for _, m := range members {
		n, ok := b.facts.Config.Node(m.Host)
		if m.Run.StaticPod == "" || !ok {
			continue
		}
		subject, restart := n.Host, action.RestartKubelet{}
		if bypass := b.bypass(n.Host); !bypass.IsZero() && !b.hasKubeletRestart(subject) {
			subject, restart.Bypass = bypassSubject(n.Host), bypass
		}
		if !b.hasKubeletRestart(subject) {
			b.addOptional(n.Host, subject, restart, needs...)
			if restart.Bypass.IsZero() {
				b.restartedEarly = append(b.restartedEarly, n.NodeName())
			}
		}
		out = append(out, stepID(action.KindRestartKubelet, subject))
	}
	return out
}

func (b *builder) hasKubeletRestart(subject string) bool {
	_, planned := b.plan.Step(stepID(action.KindRestartKubelet, subject))
	return planned
}

// restartKubelets restarts kubelets in batches, control plane nodes first. It skips those that the
// plan already restarts.
func (b *builder) restartKubelets(needs []StepID) []StepID {
	var controlPlane, workers []cluster.Node
	for _, n := range cluster.WithKubelet(b.separateNodes()) {
		switch {
		case b.hasKubeletRestart(n.Host):
		case n.APIServer != (cluster.Component{}):
			controlPlane = append(controlPlane, n)
		default:
			workers = append(workers, n)
		}
	}
	var all []StepID
	for _, group := range [][]cluster.Node{controlPlane, workers} {
		for batch := range slices.Chunk(group, BatchSize) {
			var restarts []StepID
			for _, n := range batch {
				restarts = append(restarts, b.restartKubelet(n.Host, needs))
			}
			all, needs = append(all, restarts...), restarts
		}
	}
	return all
}

// awaitNodesAndBalancer waits for the nodes and the load balancer, and returns the step that waits
// for the nodes, or "" if no API server can be queried.
// Both steps are optional, because etcd does not depend on either.
func (b *builder) awaitNodesAndBalancer(apis []cluster.Node, needs []StepID) StepID {
	var nodes, urls []string
	for _, n := range cluster.WithKubelet(b.reachableNodes()) {
		nodes = append(nodes, n.NodeName())
	}
	for _, n := range apis {
		urls = append(urls, n.API)
	}
	b.plan.Expect.APIServers, b.plan.Expect.Nodes = urls, nodes
	through := apis[0]
	if !through.HasAPIAccess() {
		return ""
	}
	nodesReady := b.addOptional(through.Host, through.Host, action.AwaitNodes{Nodes: nodes, APIServers: len(apis), URLs: urls, RestartedEarly: b.restartedEarly}, needs...)
	if lb := b.facts.Config.Kubernetes.LoadBalancer; lb != "" {
		b.addOptional(through.Host, "load-balancer", action.AwaitBalancer{URL: lb, APIServers: urls}, needs...)
	}
	return nodesReady
}
