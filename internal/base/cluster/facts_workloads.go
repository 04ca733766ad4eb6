package cluster

import (
	"slices"
	"time"
)

// Workloads is what a host has seen of the things that pods need: their network, Services and DNS.
type Workloads struct {
	// HasPods is true if the node has pods that are not static. UsesPodNetwork is true if one of them needs an address.
	HasPods        bool `json:"hasPods,omitempty"`
	UsesPodNetwork bool `json:"usesPodNetwork,omitempty"`
	// DropsForwarded is true if pods have IPv4 addresses, and the kernel does not forward their packets.
	DropsForwarded bool `json:"dropsForwarded,omitempty"`
	// DropsByPolicy is the iptables tool whose FORWARD chain has the policy DROP. Its rules may still accept the pods' packets.
	DropsByPolicy string `json:"dropsByPolicy,omitempty"`
	// MissingPlugin is the error that the next pod will get, if the runtime's network needs a plugin that is not installed.
	MissingPlugin string `json:"missingPlugin,omitempty"`
	// UntriedNetwork is the runtime's network, if it has replaced the one of all the node's pods, and no canary has used it.
	UntriedNetwork string `json:"untriedNetwork,omitempty"`
	// SystemPodsSince is when the oldest of the node's pods in kube-system was created, apart from the static ones.
	SystemPodsSince time.Time `json:"systemPodsSince,omitzero"`
	// Sandboxes has the last failure of each node that gives pods no sandbox. Only an administrator learns of other nodes.
	Sandboxes []SandboxFailure `json:"sandboxes,omitempty"`
	// SandboxesUnknown says why the kubelet's log could not be read, if one of the node's pods has no sandbox.
	SandboxesUnknown string `json:"sandboxesUnknown,omitempty"`
	// AddOns lists the pods of the network, Service and DNS add-ons that fail, or that may explain a failed request.
	AddOns []AddOnPod `json:"addOns,omitempty"`
	// ServiceIP is a connection to the Service "kubernetes", and DNS a query to the address that the kubelet gives to pods.
	ServiceIP NodeRequest `json:"serviceIP,omitzero"`
	DNS       NodeRequest `json:"dns,omitzero"`
	// FromPods repeats that query from the network of some pods.
	FromPods NodeRequest `json:"fromPods,omitzero"`
	// DNSService is the NAMESPACE/NAME of the Service that answers those queries, if there is one.
	DNSService string `json:"dnsService,omitempty"`
	// AtDNSService repeats a failed query at that Service, if it has another address.
	AtDNSService NodeRequest `json:"atDNSService,omitzero"`
	// HasPolicies is true if a network policy may keep requests from DNS or its pods. Those of a network plugin are read only after a failure.
	HasPolicies bool `json:"hasPolicies,omitempty"`
	// OtherDNS lists the failed queries to the addresses that other nodes give to their pods.
	OtherDNS []NodeRequest `json:"otherDNS,omitempty"`
	// OtherPods has a connection to a pod on each of some other nodes.
	OtherPods []NodeRequest `json:"otherPods,omitempty"`
	// DNSPods has a connection to some of that Service's ready endpoints. Only an administrator can list them.
	DNSPods Known[[]NodeRequest] `json:"dnsPods,omitzero"`
	// DNSPodsSince is when the oldest of that Service's ready pods was started.
	DNSPodsSince time.Time `json:"dnsPodsSince,omitzero"`
}

// HasAddOn reports whether a pod of a link is among AddOns.
func (w Workloads) HasAddOn(link LinkName) bool {
	return slices.ContainsFunc(w.AddOns, func(p AddOnPod) bool { return p.Link == link })
}

// RecoversQuickly reports whether any one good pod makes a link work on all nodes, so that a repair is judged in seconds.
func (l LinkName) RecoversQuickly() bool { return l == LinkDNS }

// NodeRequest is the result of a request from a node.
type NodeRequest struct {
	// Address is absent if there was nothing to ask.
	Address string `json:"address,omitempty"`
	// Node is the node of the pod that has the address, or of the kubelet that hands it out.
	Node string `json:"node,omitempty"`
	// Error is absent if the request succeeded.
	Error string `json:"error,omitempty"`
}

// Succeeded reports whether the request was made, and did not fail.
func (r NodeRequest) Succeeded() bool { return r.Address != "" && r.Error == "" }

// SandboxFailure is a kubelet's failure to create the sandbox of a pod.
type SandboxFailure struct {
	Node string `json:"node"`
	// Pod is NAMESPACE/NAME.
	Pod      string    `json:"pod"`
	Error    string    `json:"error"`
	Attempts int       `json:"attempts"`
	First    time.Time `json:"first"`
	Last     time.Time `json:"last"`
}

// sandboxAttempts is more failures than a network plugin that is starting usually causes.
const sandboxAttempts = 3

// Persists reports whether the kubelet has tried often enough to rule out a passing failure.
func (f SandboxFailure) Persists() bool { return f.Attempts >= sandboxAttempts }

// AddOnPod is a pod that provides a link to other pods.
type AddOnPod struct {
	Link LinkName `json:"link"`
	// Pod is NAMESPACE/NAME.
	Pod  string `json:"pod"`
	Node string `json:"node,omitempty"`
	// Failure says why it does not work, such as CrashLoopBackOff. It is absent if it is ready, or still starting.
	Failure string `json:"failure,omitempty"`
	// Starting is true if it does not fail, and its containers are being created or have only just started.
	Starting bool `json:"starting,omitempty"`
	// Error is the last error in its log, if that was read.
	Error string `json:"error,omitempty"`
}

// Inquiry is what one command asks the hosts in addition, because of what it has seen or tried.
type Inquiry struct {
	// Images are wanted from any host that has them.
	Images []string `json:"images,omitempty"`
	// Tried has the Remedy.Summary of each repair that did not help.
	Tried []string `json:"tried,omitempty"`
	// Undo has for each host the files whose changes the operator wants to undo.
	Undo map[string][]string `json:"undo,omitempty"`
}
