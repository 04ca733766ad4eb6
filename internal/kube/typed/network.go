package typed

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/salvor-project/salvor/internal/kube"
)

// ReadEndpointSlice returns the Service that a stored EndpointSlice belongs to, and whether any of its
// endpoints is ready.
func ReadEndpointSlice(value []byte) (service string, ready bool, err error) {
	var s discoveryv1.EndpointSlice
	if err := kube.Unmarshal(value, &s); err != nil {
		return "", false, err
	}
	return s.Labels[discoveryv1.LabelServiceName], slices.ContainsFunc(s.Endpoints, EndpointReady), nil
}

// EndpointAddresses returns the addresses in a stored EndpointSlice.
func EndpointAddresses(value []byte) (addresses []string, err error) {
	var s discoveryv1.EndpointSlice
	err = kube.Unmarshal(value, &s)
	for _, e := range s.Endpoints {
		addresses = append(addresses, e.Addresses...)
	}
	return addresses, err
}

// EndpointReady reports whether an endpoint receives traffic. An unknown state counts as ready.
func EndpointReady(e discoveryv1.Endpoint) bool {
	return e.Conditions.Ready == nil || *e.Conditions.Ready
}

// ExternalAddress returns a stored Service's load balancer address ("pending" if it has none yet)
// or its first external IP. It returns "" for other Services.
func ExternalAddress(value []byte) (string, error) {
	var s corev1.Service
	if err := kube.Unmarshal(value, &s); err != nil {
		return "", err
	}
	if s.Spec.Type == corev1.ServiceTypeLoadBalancer {
		for _, i := range s.Status.LoadBalancer.Ingress {
			return i.IP + i.Hostname, nil
		}
		return "pending", nil
	}
	if len(s.Spec.ExternalIPs) > 0 {
		return s.Spec.ExternalIPs[0], nil
	}
	return "", nil
}
