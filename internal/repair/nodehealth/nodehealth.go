// Package nodehealth determines why nodes are not Ready. It never assumes that an unreachable node
// is powered off.
package nodehealth

import (
	"maps"
	"net"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/inventory"
)

// OutOfService is the taint that makes Kubernetes detach a node's volumes immediately.
const OutOfService = "node.kubernetes.io/out-of-service"

// State is the state of a node.
type State string

// The states of a node.
const (
	// Ready means that the node is reachable and Kubernetes reports it as Ready.
	Ready State = "ready"
	// Unseen means that the host is up and not known to be cut off, but the node is not Ready.
	Unseen State = "unseen"
	// CutOff means that the host is up but cannot reach any API server.
	CutOff State = "cut-off"
	// Stopped means that the host responds, but runs neither a kubelet nor pods.
	Stopped State = "stopped"
	// Silent means that the host is unreachable. It may be down or partitioned.
	Silent State = "silent"
	// Dead means that the host is unreachable and has been fenced or marked as gone.
	Dead State = "dead"
)

// Text returns the display name of the state.
func (s State) Text() i18n.Text {
	switch s {
	case Ready:
		return i18n.Textf("ready")
	case Unseen:
		return i18n.Textf("running, not reporting")
	case CutOff:
		return i18n.Textf("running, network cut off")
	case Stopped:
		return i18n.Textf("no pods running")
	case Silent:
		return i18n.Textf("down or unreachable")
	case Dead:
		return i18n.Textf("down")
	}
	return i18n.Verbatim(string(s))
}

// NodeStatus is the status of one node.
type NodeStatus struct {
	Name  string `json:"name"`
	State State  `json:"state"`
	// Since is when the node's Ready condition last changed.
	Since time.Time `json:"since,omitzero"`
	// Released is true if the node has the out-of-service taint.
	Released bool `json:"released,omitempty"`
	// Pods is the number of pods assigned to the node, and Claims are their PVCs.
	Pods   int      `json:"pods"`
	Claims []string `json:"claims,omitempty"`
	// Address, Zone, ProviderID and Machine (the Cluster API Machine) identify the host to replace.
	Address    string `json:"address,omitempty"`
	Zone       string `json:"zone,omitempty"`
	ProviderID string `json:"providerID,omitempty"`
	Machine    string `json:"machine,omitempty"`
	// Asked is true if the host reported its running pods.
	Asked bool `json:"asked"`
	// Strays are pods that run on the host but no longer exist in Kubernetes.
	Strays []string `json:"strays,omitempty"`
}

// Outage is the status of all nodes.
type Outage struct {
	Nodes []NodeStatus `json:"nodes"`
	// Together are the nodes that failed within ten minutes of each other, if they are at least a
	// third of all nodes. Shared are the attributes that they all have and most Ready nodes lack.
	Together []string `json:"together,omitempty"`
	Shared   []string `json:"shared,omitempty"`
}

// Signs are the signs of life, by node name.
type Signs struct {
	// Facts has the facts of the hosts that responded.
	Facts map[string]HostFacts
	// Connectable is true if the control plane can connect to the host, and Gone if the operator has
	// marked it as gone.
	Connectable, Gone map[string]bool
}

// Evaluate determines the state of every node.
func Evaluate(in *inventory.Inventory, s Signs) Outage {
	o := Outage{Nodes: []NodeStatus{}}
	pods := map[string][]inventory.Pod{}
	for _, p := range in.Pods {
		pods[p.Node] = append(pods[p.Node], p)
	}
	for _, n := range in.Nodes {
		status := NodeStatus{Name: n.Name, State: s.state(n), Since: n.Since.UTC(), Released: slices.Contains(n.Taints, OutOfService), Pods: len(pods[n.Name]),
			Address: n.Address, Zone: n.Zone(), ProviderID: n.ProviderID, Machine: n.Annotations["cluster.x-k8s.io/machine"]}
		strays := maps.Clone(s.Facts[n.Name].Pods.Value)
		for _, p := range pods[n.Name] {
			status.Claims = append(status.Claims, p.Claims...)
			delete(strays, p.UID)
		}
		status.Asked, status.Strays = s.Facts[n.Name].Pods.OK, slices.Sorted(maps.Values(strays))
		o.Nodes = append(o.Nodes, status)
	}
	down := failedTogether(in.Nodes)
	if len(down) < 2 || 3*len(down) < len(in.Nodes) {
		return o
	}
	for _, n := range down {
		o.Together = append(o.Together, n.Name)
	}
	o.Shared = sharedTraits(down, in.Nodes)
	return o
}

func (s Signs) state(n inventory.Node) State {
	facts, responded := s.Facts[n.Name]
	switch {
	case responded && facts.CheckIdle() == nil:
		return Stopped
	case responded && !facts.ReachesAPI:
		return CutOff
	case n.Ready && (responded || s.Connectable[n.Name]):
		return Ready
	case responded || s.Connectable[n.Name]:
		return Unseen
	case s.Gone[n.Name] || slices.Contains(n.Taints, OutOfService):
		return Dead
	}
	return Silent
}

// failedTogether returns the largest group of nodes that became NotReady within ten minutes.
func failedTogether(all []inventory.Node) (largest []inventory.Node) {
	down := slices.DeleteFunc(slices.Clone(all), func(n inventory.Node) bool { return n.Ready })
	slices.SortStableFunc(down, func(a, b inventory.Node) int { return a.Since.Compare(b.Since) })
	for first, last := 0, 0; last < len(down); last++ {
		for down[last].Since.Sub(down[first].Since) > 10*time.Minute {
			first++
		}
		if last+1-first >= len(largest) {
			largest = down[first : last+1]
		}
	}
	return largest
}

// sharedTraits returns the traits that all down nodes have and most ready nodes lack.
func sharedTraits(down, all []inventory.Node) (out []string) {
	failed, healthy, ready := map[string]int{}, map[string]int{}, 0
	for _, n := range down {
		countTraits(failed, n)
	}
	for _, n := range all {
		if n.Ready {
			countTraits(healthy, n)
			ready++
		}
	}
	for _, trait := range slices.Sorted(maps.Keys(failed)) {
		if failed[trait] == len(down) && 2*healthy[trait] < ready {
			out = append(out, trait)
		}
	}
	return out
}

// countTraits increments the count of each NAME=VALUE attribute that a node has.
func countTraits(traits map[string]int, n inventory.Node) {
	all := map[string]string{"kernel": n.Kernel, "image": n.Image, "runtime": n.Runtime, "kubelet": n.Version}
	if ip := net.ParseIP(n.Address).To4(); ip != nil {
		all["network"] = ip.Mask(net.CIDRMask(24, 32)).String() + "/24"
	}
	maps.Copy(all, n.Labels)
	for name, value := range all {
		if value != "" {
			traits[name+"="+value]++
		}
	}
}

// Fill substitutes the node's attributes into a hook command. The kubelet controls some of them, so
// only values made of safe characters are accepted.
func (m NodeStatus) Fill(hook []string) ([]string, error) {
	out, safe := slices.Clone(hook), regexp.MustCompile(`^[\w:][\w.:/@-]*$`)
	for name, value := range map[string]string{"{node}": m.Name, "{address}": m.Address, "{zone}": m.Zone, "{providerID}": m.ProviderID} {
		for i := range out {
			if strings.Contains(out[i], name) && !safe.MatchString(value) {
				return nil, i18n.Errorf("the hook uses %s, but its value for node %s is empty or unsafe: %q", name, m.Name, value)
			}
			out[i] = strings.ReplaceAll(out[i], name, value)
		}
	}
	return out, nil
}
