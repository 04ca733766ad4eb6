// Package workloads observes from one node whether pods can work: whether they get a sandbox, and reach
// Services and DNS. It changes nothing. Package chain judges the result.
package workloads

import (
	"cmp"
	"context"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/client"
)

// Node is the local node.
type Node struct {
	Name string
	API  *client.Client
	// IsAdmin is true if the client may also read about other nodes.
	IsAdmin bool
	// KubeletLog returns the recent log of the running kubelet.
	KubeletLog func(context.Context) ([]byte, error)
	// DNS and Domain are the kubelet's clusterDNS and clusterDomain. If DNSIsUnknown is set, the DNS Service's address is used.
	DNS, Domain  string
	DNSIsUnknown bool
}

// Observe returns what the node can tell about the cluster's workloads.
func (n Node) Observe(ctx context.Context) (w cluster.Workloads, err error) {
	var wg sync.WaitGroup
	var own []corev1.Pod
	var others []cluster.SandboxFailure
	var dns corev1.Service
	var podsErr, serviceErr, dnsErr error
	wg.Go(func() {
		if own, podsErr = n.API.ActivePodsOn(ctx, n.Name); podsErr == nil {
			w.Sandboxes, w.SandboxesUnknown = n.ownSandboxFailures(ctx, own)
		}
	})
	wg.Go(func() { w.ServiceIP, serviceErr = n.connectToService(ctx) })
	wg.Go(func() {
		if dns, dnsErr = n.dnsService(ctx); dnsErr == nil {
			n.askDNS(ctx, dns, &w)
		}
	})
	var daemons []addOn
	var rejected []cluster.AddOnPod
	var otherDNS []cluster.NodeRequest
	otherPods := make(chan []cluster.NodeRequest, 1) // it can take as long as the requests that follow the others
	if n.IsAdmin {
		wg.Go(func() { others = n.otherSandboxFailures(ctx) })
		nodes := sync.OnceValue(func() []string { return n.otherNodes(ctx) })
		wg.Go(func() { otherDNS = n.otherDNS(ctx, nodes()) })
		go func() { otherPods <- n.reachOtherPods(ctx, nodes()) }()
		wg.Go(func() {
			sets, _ := n.API.DaemonSets(ctx) // the node's own requests show whether the API works
			daemons, rejected = n.failingDaemons(ctx, sets), n.rejectedDaemons(ctx, sets, nodes)
		})
	}
	wg.Wait()
	if err := cmp.Or(podsErr, serviceErr, dnsErr); err != nil {
		return w, i18n.Errorf("read the node's pods and Services: %w", err)
	}
	w.Sandboxes = append(w.Sandboxes, others...)
	describePods(own, &w)
	switch {
	case n.IsAdmin && w.DNS.Succeeded():
		w.OtherDNS, w.FromPods = otherDNS, n.askFromPods(ctx, w.DNS.Address, n.unrestrictedPods(ctx, own))
	case w.DNS.Error != "" && (!w.DNSPods.OK || len(w.DNSPods.Value) > 0): // a network policy may admit only pods
		applications := slices.DeleteFunc(slices.Clone(own), func(p corev1.Pod) bool { return isUnusual(p) || p.Namespace == dns.Namespace })
		w.FromPods = n.askFromPods(ctx, w.DNS.Address, applications)
	}
	if n.IsAdmin {
		w.HasPolicies = n.mayBeFiltered(ctx, w, dns, own)
		w.AddOns = append(n.explain(ctx, slices.Concat(failingAmong(own), daemons, n.suspects(ctx, w, own, dns))), rejected...)
		w.OtherPods = <-otherPods
	}
	return w, nil
}

// mayBeFiltered reports whether a network policy could stop a request to DNS. The request of another node may have
// failed although this node's have not.
func (n Node) mayBeFiltered(ctx context.Context, w cluster.Workloads, dns corev1.Service, own []corev1.Pod) bool {
	if len(w.DNSPods.Value) == 0 {
		return false
	}
	standard, _ := n.API.HasNetworkPolicy(ctx, dns.Namespace) // without a known policy, a failure counts
	failed := slices.ContainsFunc(append([]cluster.NodeRequest{w.DNS, w.FromPods}, w.DNSPods.Value...), func(r cluster.NodeRequest) bool { return r.Error != "" })
	if standard || !failed {
		return standard
	}
	ofPlugin, _ := n.API.HasPluginPolicy(ctx, append(namespacesOf(own), dns.Namespace))
	return ofPlugin
}

func describePods(own []corev1.Pod, w *cluster.Workloads) {
	hasIPv4 := false
	for _, p := range own {
		if _, isStatic := p.Annotations[corev1.MirrorPodAnnotationKey]; !isStatic {
			w.HasPods, w.UsesPodNetwork = true, w.UsesPodNetwork || !p.Spec.HostNetwork
			hasIPv4 = hasIPv4 || !p.Spec.HostNetwork && strings.Contains(p.Status.PodIP, ".")
			created := p.CreationTimestamp.UTC()
			if p.Namespace == "kube-system" && p.DeletionTimestamp == nil && (w.SystemPodsSince.IsZero() || created.Before(w.SystemPodsSince)) {
				w.SystemPodsSince = created
			}
		}
	}
	forwards, _ := os.ReadFile("/proc/sys/net/ipv4/ip_forward") // an unreadable one proves nothing
	w.DropsForwarded = hasIPv4 && strings.TrimSpace(string(forwards)) == "0"
}

func (n Node) connectToService(ctx context.Context) (cluster.NodeRequest, error) {
	s, err := n.API.KubernetesService(ctx)
	if err != nil || len(s.Spec.Ports) == 0 {
		return cluster.NodeRequest{}, err
	}
	address := net.JoinHostPort(s.Spec.ClusterIP, strconv.Itoa(int(s.Spec.Ports[0].Port)))
	r := tryOften(ctx, address, anyTry, func(ctx context.Context) error { return connect(ctx, address) })
	if r.Succeeded() {
		r.Error = nameMismatch(ctx, address, s.Spec.ClusterIP)
	}
	return r, nil
}

// dnsService returns the Service that has the kubelet's DNS address, or else the one that a node-local cache
// would use. It returns the zero Service if there is none.
func (n Node) dnsService(ctx context.Context) (found corev1.Service, err error) {
	all, err := n.API.Services(ctx, "kube-system")
	for _, s := range all {
		servesDNS := slices.ContainsFunc(s.Spec.Ports, func(p corev1.ServicePort) bool { return p.Port == dnsPort })
		if net.ParseIP(s.Spec.ClusterIP) != nil && (s.Spec.ClusterIP == n.DNS || servesDNS && found.Name == "") {
			found = s
		}
	}
	if err == nil && found.Name == "" && n.DNS != "" {
		all, err = n.API.Services(ctx, "")
		if i := slices.IndexFunc(all, func(s corev1.Service) bool { return s.Spec.ClusterIP == n.DNS }); i >= 0 {
			found = all[i]
		}
	}
	return found, err
}

// askDNS queries the cluster's DNS, and connects to its pods.
func (n Node) askDNS(ctx context.Context, s corev1.Service, w *cluster.Workloads) {
	server := n.DNS
	if n.DNSIsUnknown {
		server = s.Spec.ClusterIP
	}
	if s.Name != "" {
		w.DNSService = s.Namespace + "/" + s.Name
	}
	var wg sync.WaitGroup
	if s.Name != "" && n.IsAdmin {
		wg.Go(func() { w.DNSPods = cluster.From(n.connectToEndpoints(ctx, s)) })
		wg.Go(func() { w.DNSPodsSince = n.oldestReadyPod(ctx, s) })
	}
	var atService cluster.NodeRequest
	if s.Name != "" && server != "" && server != s.Spec.ClusterIP {
		wg.Go(func() { atService = n.query(ctx, s.Spec.ClusterIP, anyTry, dial) })
	}
	if server != "" {
		w.DNS = n.query(ctx, server, anyTry, dial)
	}
	if wg.Wait(); w.DNS.Error != "" {
		w.AtDNSService = atService
	}
}
