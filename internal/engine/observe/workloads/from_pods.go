package workloads

import (
	"context"
	"net"
	"path/filepath"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/platform"
	"github.com/salvor-project/salvor/internal/base/wait"
)

// maxClients limits the pods from whose network a query is sent.
const maxClients = 3

// askFromPods repeats the DNS query from the network of some pods, whose packets the node must forward. It succeeds if
// any pod gets its answers. It asks nothing if Salvor may not enter their networks, as an agent may not.
func (n Node) askFromPods(ctx context.Context, server string, pods []corev1.Pod) (result cluster.NodeRequest) {
	var addresses []string
	for _, p := range pods {
		addresses = append(addresses, p.Status.PodIP)
	}
	for _, r := range wait.Parallel(networkNamespaces(addresses), func(namespace string) cluster.NodeRequest {
		return n.query(ctx, server, nearlyAllTries, func(ctx context.Context, network, address string) (conn net.Conn, err error) {
			err = platform.InNetworkNamespace(namespace, func() (err error) {
				conn, err = dial(ctx, network, address)
				return err
			})
			return conn, err
		})
	}) {
		if !result.Succeeded() {
			result = r
		}
	}
	return result
}

// isUnusual reports whether a pod lacks an ordinary network namespace from which to send a query.
func isUnusual(p corev1.Pod) bool {
	return p.Spec.HostNetwork || p.Spec.RuntimeClassName != nil || p.Status.PodIP == "" || p.DeletionTimestamp != nil
}

// unrestrictedPods returns the ordinary pods to which no NetworkPolicy applies.
func (n Node) unrestrictedPods(ctx context.Context, own []corev1.Pod) (open []corev1.Pod) {
	isOpen := map[string]bool{}
	for _, p := range own {
		if isUnusual(p) {
			continue
		}
		if _, asked := isOpen[p.Namespace]; !asked && len(isOpen) < maxClients {
			restricted, err := n.API.HasNetworkPolicy(ctx, p.Namespace)
			isOpen[p.Namespace] = err == nil && !restricted
		}
		if isOpen[p.Namespace] {
			open = append(open, p)
		}
	}
	return open
}

// networkNamespaces returns the network namespaces that have some of the addresses.
func networkNamespaces(addresses []string) (found []string) {
	if len(addresses) == 0 {
		return nil
	}
	all, _ := filepath.Glob("/run/netns/*") // the pattern is well formed
	for _, path := range all {
		var own []net.Addr
		err := platform.InNetworkNamespace(path, func() (err error) {
			own, err = net.InterfaceAddrs()
			return err
		})
		if err == nil && slices.ContainsFunc(own, func(a net.Addr) bool {
			ip, ok := a.(*net.IPNet)
			return ok && slices.Contains(addresses, ip.IP.String())
		}) {
			if found = append(found, path); len(found) == min(maxClients, len(addresses)) {
				break
			}
		}
	}
	return found
}
