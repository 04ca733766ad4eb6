// Package chain judges the links that a node needs to serve Kubernetes, from its host to the
// DNS that its pods use. The first broken link is the root cause on that node. The package does no I/O.
package chain

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
)

// LinkState is the state of a link. One that has passed was seen to work.
type LinkState = verdict.Result[linkScale]

type linkScale struct{}

func (linkScale) Words() []verdict.Word {
	return []verdict.Word{{Outcome: verdict.Passed, Text: "working"}, {Outcome: verdict.Unknown, Text: "unknown"},
		{Outcome: verdict.Warned, Text: "blocked"}, {Outcome: verdict.Failed, Text: "broken"}}
}

// The states of a link that was not seen to work.
var (
	// Broken means that this is the node's first link that does not work.
	Broken = verdict.Fail[linkScale]()
	// Blocked means that the link does not work, and neither does one that it depends on.
	Blocked = verdict.Warn[linkScale]()
	// Unknown means that the link could not be checked.
	Unknown LinkState
)

// Link is one thing that a node needs.
type Link struct {
	Name cluster.LinkName `json:"name"`
	// State is "working" if the link was seen to work, and "broken" for the node's first link that does not.
	// It is "blocked" if a link that it depends on does not work either, and "unknown" if it could not be checked.
	State LinkState `json:"state"`
	// Facts names the facts that show a link to work.
	Facts []string `json:"facts,omitempty"`
	// Program is the one that fails.
	Program string `json:"program,omitempty"`
	// Why describes the failure, with the program's own error if there is one.
	Why i18n.Text `json:"why,omitzero"`
	// Refused is true if the kubelet keeps failing to start the program, so another start would not help.
	Refused bool `json:"refused,omitempty"`
	// InAPI is true if objects in the API are at fault, and nothing on the host is.
	InAPI bool `json:"inAPI,omitempty"`
	// Pod is the NAMESPACE/NAME of the add-on's pod that fails, if one does.
	Pod string `json:"pod,omitempty"`
	// NeedsAPI is true if the API server's setup can be why a link for pods fails.
	NeedsAPI bool `json:"-"`
	// Filtered is true if the link is unknown because a network policy may have stopped the request.
	Filtered bool `json:"-"`
	// Untried is true if the link is unknown because no pod has started since the node's network was replaced.
	Untried bool `json:"-"`
	// Unreached is true if the pod network is unknown only because no other node has reached one of the node's pods.
	Unreached bool `json:"unreached,omitempty"`
	// Unforwarded is true if the node loses the packets of its own pods. Peer is another node whose pods it cannot reach.
	Unforwarded bool   `json:"-"`
	Peer        string `json:"-"`
	// Error is the error in Why that has been repeated, if there is one.
	Error string `json:"error,omitempty"`
	// Pending is true if the next seconds may show that the link works, or why it does not.
	Pending bool `json:"pending,omitempty"`
	// Steady is true if it is pending only because a single request can get lost. Nothing is starting.
	Steady bool `json:"-"`
	// Obstacle is what stands between the host and the endpoint, if that was observed.
	Obstacle Obstacle `json:"obstacle,omitzero"`
}

// works reports whether the link was seen to work, at least on the node itself.
func (l Link) works() bool { return l.State.Passed() || l.Unreached }

// Node has the links of one host, in order. It omits those that the host does not have.
type Node struct {
	Host  string `json:"host"`
	Links []Link `json:"links"`
	// Unlisted is true for a node that is known only from the API. Host is its name, and it has only the link that fails.
	Unlisted bool `json:"unlisted,omitempty"`
}

// Broken returns the node's broken link.
func (n Node) Broken() (Link, bool) {
	if i := slices.IndexFunc(n.Links, func(l Link) bool { return l.State == Broken }); i >= 0 {
		return n.Links[i], true
	}
	return Link{}, false
}

// Works reports whether all links were seen to work, at least on the node itself.
func (n Node) Works() bool {
	return !slices.ContainsFunc(n.Links, func(l Link) bool { return !l.works() })
}

// Working returns the links that were seen to work, at least on the node itself.
func (n Node) Working() (names []cluster.LinkName) {
	for _, l := range n.Links {
		if l.works() {
			names = append(names, l.Name)
		}
	}
	return names
}

// ControlPlane returns the node without the links for pods.
func (n Node) ControlPlane() Node {
	n.Links = slices.DeleteFunc(slices.Clone(n.Links), func(l Link) bool { return l.Name.IsForPods() })
	return n
}

// AnyWorks reports whether a link works on any of the nodes.
func AnyWorks(nodes []Node, name cluster.LinkName) bool {
	_, found := firstWorking(nodes, name)
	return found
}

func firstWorking(nodes []Node, name cluster.LinkName) (Link, bool) {
	for _, n := range nodes {
		if i := slices.IndexFunc(n.Links, func(l Link) bool { return l.Name == name && l.works() }); i >= 0 {
			return n.Links[i], true
		}
	}
	return Link{}, false
}

// NoneWorks reports whether a link fails on all nodes that have it.
func NoneWorks(nodes []Node, name cluster.LinkName) bool {
	return anyHas(nodes, name, Broken, Blocked) && !anyHas(nodes, name, Unknown) && !AnyWorks(nodes, name)
}

// AnyUntried reports whether any of the nodes has a network that no pod has used.
func AnyUntried(nodes []Node) bool {
	return slices.ContainsFunc(nodes, func(n Node) bool { return slices.ContainsFunc(n.Links, func(l Link) bool { return l.Untried }) })
}

func anyHas(nodes []Node, name cluster.LinkName, states ...LinkState) bool {
	return slices.ContainsFunc(nodes, func(n Node) bool {
		return slices.ContainsFunc(n.Links, func(l Link) bool { return l.Name == name && slices.Contains(states, l.State) })
	})
}

// Of returns the chains of a cluster's hosts. It returns none for etcd without Kubernetes, or if no
// host has reported its programs.
func Of(f cluster.Facts) (nodes []Node) {
	if !slices.ContainsFunc(f.Hosts, func(h cluster.HostFacts) bool { return h.Node.Setup.OK }) {
		return nil
	}
	for _, name := range f.Config.ClusterHosts() {
		h, _ := f.Host(name)
		nodes = append(nodes, Node{Host: name, Links: judge(f.Config, h, f.Hosts)})
	}
	for _, n := range nodes {
		for i, l := range n.Links {
			switch {
			case l.State.Passed():
			// Many load balancers do not route a request back to the node that sent it.
			case l.Name == cluster.LinkEndpoint && AnyWorks(nodes, l.Name):
				n.Links[i], _ = firstWorking(nodes, l.Name)
			case l.State == Broken && cluster.LinkEtcd.Before(l.Name) && NoneWorks(nodes, cluster.LinkEtcd):
				n.Links[i].State = Blocked
			}
		}
		blockAfterFirst(n.Links)
	}
	return append(nodes, unlistedNodes(f)...)
}

// OfHost returns the chain of one host, as far as that host can tell.
func OfHost(cfg cluster.Config, h cluster.HostFacts) Node {
	links := judge(cfg, h, nil)
	blockAfterFirst(links)
	return Node{Host: h.Name, Links: links}
}

func blockAfterFirst(links []Link) {
	failed := false
	for i, l := range links {
		if failed && l.State == Broken {
			links[i] = Link{Name: l.Name, State: Blocked}
		}
		failed = failed || l.State == Broken
	}
}
