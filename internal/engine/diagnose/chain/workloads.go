package chain

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/logscan"
)

// The functions in this file judge the links that pods need beyond the control plane.

// observers returns the facts of this host, and of the others if they are known.
func (h host) observers() []cluster.HostFacts {
	return append([]cluster.HostFacts{h.HostFacts}, h.all...)
}

// observesWorkloads is false for a host without a kubelet, and while no host can use the API.
func (h host) observesWorkloads() bool {
	if objects, known := h.Node.Objects.Get(); known {
		return objects.Workloads.OK || objects.Workloads.Why != ""
	}
	return h.Node.Objects.Why != "" && h.program(cluster.LinkKubelet).Name != "" && slices.ContainsFunc(h.all, usesAPI)
}

func usesAPI(h cluster.HostFacts) bool {
	c, known := h.Node.Client.Get()
	return known && c.Error == ""
}

// workingForPods returns a link for pods that has shown no fault.
func (h host) workingForPods() Link { return h.working("node.objects.workloads") }

// hasServices reports whether the cluster relies on Services. One without a Service proxy does not.
func (h host) hasServices(w cluster.Workloads) bool {
	return w.DNSService != "" || anyHasSeen(h.observers(), func(seen cluster.Workloads) bool { return seen.ServiceIP.Succeeded() })
}

func (h host) needsServices(w cluster.Workloads) bool { return w.HasPods && h.hasServices(w) }

func (h host) needsDNS(w cluster.Workloads) bool {
	handsOutAddress := w.DNS.Address != "" && (w.UsesPodNetwork || w.HasPods && w.DNSService != "")
	return h.hasServices(w) && (handsOutAddress || w.DNS.Address != "" && lacksDNSPods(w))
}

func lacksDNSPods(w cluster.Workloads) bool {
	pods, known := w.DNSPods.Get()
	return known && len(pods) == 0
}

// brokenForPods describes a failure on this node. Its kubelet stands for the node's setup.
func (h host) brokenForPods(why i18n.Text) Link {
	return Link{State: Broken, Program: h.program(cluster.LinkKubelet).Name, Why: why}
}

func (h host) podNetwork() Link {
	objects, known := h.Node.Objects.Get()
	if !known {
		return Link{State: Unknown, Why: h.Node.Objects.Explain()}
	}
	w, known := objects.Workloads.Get()
	if !known {
		return Link{State: Unknown, Why: objects.Workloads.Explain()}
	}
	if w.DropsForwarded {
		return h.brokenForPods(i18n.Textf("pods cannot send packets to other nodes, because net/ipv4/ip_forward is 0"))
	}
	l := h.nodeNetwork(h.node.NodeName(), h.observers(), w.Sandboxes)
	if l.State == Broken {
		l.Program = h.program(cluster.LinkKubelet).Name
	}
	if l.State != Broken && w.MissingPlugin != "" {
		l = h.brokenForPods(i18n.Textf("pods get no sandbox: %s", w.MissingPlugin))
		l.Error = w.MissingPlugin
	}
	if !l.State.Passed() {
		return l
	}
	if w.DNS.Succeeded() && w.FromPods.Error != "" {
		l = h.brokenForPods(i18n.Textf("DNS responds to the node, but the queries of its pods are lost (%s)", w.FromPods.Error))
		l.Unforwarded = true
		return h.unlessFiltered(l, w.FromPods)
	}
	if r, found := h.unreachableDNSPod(w); found {
		l = h.brokenForPods(i18n.Textf("the ready pod %s on %s cannot be reached (%s)", r.Address, r.Node, r.Error))
		l.Peer = r.Node
		return h.unlessFiltered(l, w.FromPods)
	}
	if w.SandboxesUnknown != "" {
		return Link{State: Unknown, Why: i18n.Textf("a pod has no sandbox, and the kubelet's log cannot be read: %s", w.SandboxesUnknown)}
	}
	if w.UntriedNetwork != "" {
		return Link{State: Unknown, Untried: true,
			Why: i18n.Textf("new pods get the network %s, which none has used yet. `salvor cluster verify --canary` tests it", w.UntriedNetwork)}
	}
	return l
}

// unreachableDNSPod returns a failed request to a DNS pod on a Ready node. A node without pods need not have routes to any.
func (h host) unreachableDNSPod(w cluster.Workloads) (cluster.NodeRequest, bool) {
	pods, known := w.DNSPods.Get()
	i := slices.IndexFunc(pods, func(r cluster.NodeRequest) bool { return r.Error != "" && isReady(h.HostFacts, r.Node) })
	if !known || !w.HasPods || i < 0 {
		return cluster.NodeRequest{}, false
	}
	return pods[i], true
}

// unlessFiltered returns a broken link, unless a network policy may have stopped the request. Then only pods can show that it works.
func (h host) unlessFiltered(broken Link, fromPods cluster.NodeRequest) Link {
	switch {
	case !h.hasPolicies():
		return broken
	case fromPods.Succeeded():
		return h.workingForPods()
	}
	return Link{State: Unknown, Filtered: true, Unforwarded: fromPods.Error != "",
		Why: i18n.Textf("%s, but a network policy may be why. Add a node that runs applications with --host, or run `salvor cluster verify --canary`", broken.Why)}
}

// hasPolicies reports whether DNS has ready pods, and a network policy may keep nodes or other pods from reaching them.
func (h host) hasPolicies() bool {
	return anyHasSeen(h.observers(), func(w cluster.Workloads) bool { return w.HasPolicies })
}

// nodeNetwork judges a node's pod network by its add-on, as any of the hosts has seen that, and by its sandboxes.
func (h host) nodeNetwork(node string, hosts []cluster.HostFacts, sandboxes []cluster.SandboxFailure) Link {
	if pod, found := failingAddOn(hosts, cluster.LinkPodNetwork, node); found {
		return Link{State: Broken, Why: describe(pod), Pod: pod.Pod}
	}
	for _, from := range hosts {
		if n, seen := nodeSeenBy(from, node); seen && n.NoNetwork != "" {
			return Link{State: Broken, InAPI: true, Why: i18n.Textf("its Node has the condition NetworkUnavailable, so no pod is scheduled there (%s)", n.NoNetwork)}
		}
	}
	i := slices.IndexFunc(sandboxes, func(f cluster.SandboxFailure) bool { return f.Node == node })
	if i < 0 {
		return h.reachedByOthers(node, hosts)
	}
	l := Link{State: Broken, Why: i18n.Textf("pods get no sandbox: %s", sandboxes[i].Error), Error: sandboxes[i].Error}
	if !sandboxes[i].Persists() {
		l.State = Unknown
	}
	l.Pending = l.State == Unknown || strings.Contains(l.Error, "no space left on device") // space may have been freed since
	return l
}

// reachedByOthers judges a node's pod network by the connections of other nodes to its pods. One that succeeds is enough.
// It also passes if there was none, which only [WithUnreached] tells apart.
func (h host) reachedByOthers(node string, hosts []cluster.HostFacts) Link {
	l := h.workingForPods()
	for _, from := range hosts {
		w, known := workloadsSeenBy(from)
		i := slices.IndexFunc(w.OtherPods, func(r cluster.NodeRequest) bool { return r.Node == node })
		if !known || i < 0 || !isReady(from, node) {
			continue
		}
		r := w.OtherPods[i]
		if slices.ContainsFunc(requestsToPods(w), func(to cluster.NodeRequest) bool { return to.Node == node && to.Succeeded() }) {
			return h.workingForPods()
		}
		reachesNone := len(w.OtherPods) > 1 && !slices.ContainsFunc(w.OtherPods, cluster.NodeRequest.Succeeded)
		switch {
		case !w.HasPods: // a node without pods need not have routes to any
		case reachesNone:
			l = Link{State: Broken, Why: i18n.Textf("%[1]s reaches the pods of no other node, so the fault may be on %[1]s (%[2]s: %[3]s)", from.Name, r.Address, r.Error)}
		default:
			l = Link{State: Broken, Unforwarded: true, Why: i18n.Textf("%s reaches none of its ready pods (%s: %s)", from.Name, r.Address, r.Error)}
		}
	}
	return l
}

func failingAddOn(hosts []cluster.HostFacts, link cluster.LinkName, node string) (cluster.AddOnPod, bool) {
	for _, h := range hosts {
		w, known := workloadsSeenBy(h)
		if !known {
			continue
		}
		for _, p := range w.AddOns {
			if p.Link == link && p.Node == node && p.Failure != "" && isReady(h, node) {
				return p, true
			}
		}
	}
	return cluster.AddOnPod{}, false
}

func describe(p cluster.AddOnPod) i18n.Text {
	switch {
	case p.Failure == "":
		return i18n.Textf("the pod %s logs: %s", p.Pod, p.Error)
	case p.Error == "":
		return i18n.Textf("the pod %s is in %s", p.Pod, p.Failure)
	}
	return i18n.Textf("the pod %s is in %s: %s", p.Pod, p.Failure, p.Error)
}

// withAddOn adds what the pods of a link's add-on say about its failure.
func (h host) withAddOn(l Link, addOns []cluster.AddOnPod, names ...cluster.LinkName) Link {
	for _, name := range names {
		for _, p := range addOns {
			if p.Link == name && p.Failure+p.Error != "" && (name == cluster.LinkDNS || p.Node == h.node.NodeName()) {
				l.Why, l.Pod = i18n.Textf("%s; %s", l.Why, describe(p)), p.Pod
				l.NeedsAPI = logscan.FailsAtAPI(p.Error) || l.NeedsAPI && p.Failure == ""
				return l
			}
		}
	}
	return l
}

func (h host) services(w cluster.Workloads) Link {
	if r := w.ServiceIP; r.Error != "" {
		l := h.brokenForPods(i18n.Textf("Services cannot be reached (%s: %s)", r.Address, r.Error))
		l.Error, l.NeedsAPI = r.Address+": "+r.Error, true
		if logscan.MissingName(r.Error) != "" { // the proxy has delivered the connection
			return l
		}
		return h.withAddOn(l, w.AddOns, cluster.LinkServices, cluster.LinkPodNetwork) // some network plugins replace the proxy
	}
	l := h.serviceProxy()
	if l.State.Passed() && !w.ServiceIP.Succeeded() {
		return Link{State: Unknown, Why: i18n.Textf("the Service kubernetes has no port to connect to")}
	}
	return l
}

// serviceProxy judges the proxy's pod. The rules that it has left behind keep working, but no longer follow the Services.
func (h host) serviceProxy() Link {
	pod, found := failingAddOn(h.observers(), cluster.LinkServices, h.node.NodeName())
	if !found {
		return h.workingForPods()
	}
	l := h.brokenForPods(describe(pod))
	l.Pod = pod.Pod
	return l
}

func (h host) dns(w cluster.Workloads) Link {
	var why i18n.Text
	switch {
	case w.DNS.Succeeded():
		return h.workingForPods()
	case w.AtDNSService.Succeeded():
		l := h.brokenForPods(wrongDNS(w.DNS, w.DNSService, w.AtDNSService.Address))
		l.Error = w.DNS.Address + ": " + w.DNS.Error
		return l
	case lacksDNSPods(w):
		why = i18n.Textf("DNS does not work, because the Service %s has no ready pod", w.DNSService)
	case w.DNSService == "":
		why = i18n.Textf("DNS does not work: pods are given the server %s, which no Service has (%s)", w.DNS.Address, w.DNS.Error)
	default:
		why = i18n.Textf("DNS does not work at %s (%s)", w.DNS.Address, w.DNS.Error)
	}
	l := h.withAddOn(h.brokenForPods(why), w.AddOns, cluster.LinkDNS)
	l.Error = w.DNS.Address + ": " + w.DNS.Error
	// Without a word from its pods, they may only be starting, or short of CPU.
	l.Pending, l.Steady = l.Pod == "" && w.DNSService != "", !h.mayBeStartingDNS()
	return h.unlessFiltered(l, w.FromPods)
}

// mayBeStartingDNS reports whether a DNS pod is starting, or the API may not show that yet.
func (h host) mayBeStartingDNS() bool {
	const statusTime = time.Minute // after a boot, a kubelet needs that long to restart its pods and report them
	mayHaveBooted := slices.ContainsFunc(h.observers(), func(f cluster.HostFacts) bool {
		seen := host{HostFacts: f}
		return seen.mayBeRecent(seen.program(cluster.LinkKubelet).Since, statusTime)
	})
	return mayHaveBooted || anyHasSeen(h.observers(), func(w cluster.Workloads) bool {
		return slices.ContainsFunc(w.AddOns, func(p cluster.AddOnPod) bool { return p.Link == cluster.LinkDNS && p.Starting })
	})
}

func wrongDNS(given cluster.NodeRequest, service, working string) i18n.Text {
	return i18n.Textf("pods are given the DNS server %s, which does not work (%s), while %s does at %s", given.Address, given.Error, cmp.Or(service, "DNS"), working)
}

func (h host) discovery() Link {
	objects, known := h.Node.Objects.Get()
	if !known {
		return Link{State: Unknown} // the pod network says why
	}
	switch unavailable, known := objects.Unavailable.Get(); {
	case !known:
		return Link{State: Unknown, Why: objects.Unavailable.Explain()}
	case unavailable.Count > 0:
		return Link{State: Broken, Why: i18n.Textf("API discovery fails, because an aggregated API is unavailable: %s", unavailable.First[0])}
	}
	return h.working("node.objects.unavailable")
}

// unlistedNodes returns the chains of the nodes that are not among the hosts, if the API shows them to fail.
func unlistedNodes(f cluster.Facts) (nodes []Node) {
	seen := map[string]bool{}
	for _, h := range f.Hosts {
		for _, name := range readyUnlistedSeenBy(f.Config, h) {
			if seen[name] {
				continue
			}
			if l, fails := unlistedLink(h, f.Hosts, name); fails {
				nodes, seen[name] = append(nodes, Node{Host: name, Links: []Link{l}, Unlisted: true}), true
			}
		}
	}
	return nodes
}

// unlistedLink returns the first link of another node that a host has seen to fail.
func unlistedLink(h cluster.HostFacts, hosts []cluster.HostFacts, node string) (Link, bool) {
	var sandboxes []cluster.SandboxFailure
	w, known := workloadsSeenBy(h)
	if known { // otherwise its Node, or another host, may still show a failure
		sandboxes = w.Sandboxes
	}
	if l := (host{HostFacts: h}).nodeNetwork(node, hosts, sandboxes); l.State == Broken || l.Pending {
		l.Name = cluster.LinkPodNetwork
		return l, true
	}
	if pod, found := failingAddOn(hosts, cluster.LinkServices, node); found {
		return Link{Name: cluster.LinkServices, State: Broken, Why: describe(pod), Pod: pod.Pod}, true
	}
	if i := slices.IndexFunc(w.OtherDNS, func(r cluster.NodeRequest) bool { return r.Node == node }); known && i >= 0 {
		return Link{Name: cluster.LinkDNS, State: Broken, Why: wrongDNS(w.OtherDNS[i], w.DNSService, w.DNS.Address)}, true
	}
	return Link{}, false
}

// BrokenForPods returns the earliest of the links for pods that is broken on any node, and the nodes on which it is.
func BrokenForPods(nodes []Node) (first Link, on []Node) {
	for _, n := range nodes {
		switch l, broken := n.Broken(); {
		case !broken || !l.Name.IsForPods():
		case len(on) == 0 || l.Name.Before(first.Name):
			first, on = l, []Node{n}
		case l.Name == first.Name:
			if on = append(on, n); first.Pod == "" && l.Pod != "" { // that says more
				first, on[0], on[len(on)-1] = l, n, on[0]
			}
		}
	}
	return first, on
}
