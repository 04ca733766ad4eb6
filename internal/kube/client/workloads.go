package client

import (
	"context"
	"net/url"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
)

// listCached lists objects from the API server's cache, for requests that every health check repeats.
func listCached[T any](ctx context.Context, c *Client, path string, query url.Values) ([]T, error) {
	const most = 1000
	query.Set("resourceVersion", "0")
	var p page[T]
	err := c.get(ctx, withLimit(path+"?"+query.Encode(), most), mediaJSON, &p)
	return p.Items, err
}

// activePods selects the pods that have not terminated.
const activePods = "status.phase!=Succeeded,status.phase!=Failed"

// ActivePodsOn returns the pods on a node that have not terminated.
func (c *Client) ActivePodsOn(ctx context.Context, node string) ([]corev1.Pod, error) {
	return listCached[corev1.Pod](ctx, c, "/api/v1/pods", url.Values{"fieldSelector": {"spec.nodeName=" + node + "," + activePods}})
}

// PodsWithoutAddress returns the pods that have a node, and no IP address.
func (c *Client) PodsWithoutAddress(ctx context.Context) ([]corev1.Pod, error) {
	return listCached[corev1.Pod](ctx, c, "/api/v1/pods", url.Values{"fieldSelector": {"spec.nodeName!=,status.podIP=," + activePods}})
}

// SelectedPods returns the pods in a namespace that match a label selector, and have not terminated.
func (c *Client) SelectedPods(ctx context.Context, namespace, selector string) ([]corev1.Pod, error) {
	return listCached[corev1.Pod](ctx, c, namespacePath(namespace)+"/pods", url.Values{"labelSelector": {selector}, "fieldSelector": {activePods}})
}

// Services returns the Services in a namespace, or in all if that is empty.
func (c *Client) Services(ctx context.Context, namespace string) ([]corev1.Service, error) {
	if namespace == "" {
		return listCached[corev1.Service](ctx, c, "/api/v1/services", url.Values{})
	}
	return listCached[corev1.Service](ctx, c, namespacePath(namespace)+"/services", url.Values{})
}

// KubernetesService returns the Service through which pods reach the API.
func (c *Client) KubernetesService(ctx context.Context) (s corev1.Service, err error) {
	err = c.get(ctx, namespacePath(corev1.NamespaceDefault)+"/services/kubernetes?resourceVersion=0", mediaJSON, &s)
	return s, err
}

// DaemonSets returns the DaemonSets in all namespaces.
func (c *Client) DaemonSets(ctx context.Context) ([]appsv1.DaemonSet, error) {
	return listCached[appsv1.DaemonSet](ctx, c, "/apis/apps/v1/daemonsets", url.Values{})
}

// ServiceEndpoints returns the endpoints of a Service.
func (c *Client) ServiceEndpoints(ctx context.Context, namespace, name string) (all []discoveryv1.Endpoint, err error) {
	parts, err := listSmall[discoveryv1.EndpointSlice](ctx, c, endpointSlicesPath(namespace, name), mediaJSON)
	for _, s := range parts {
		all = append(all, s.Endpoints...)
	}
	return all, err
}

// EventsWithReason returns the Events in a namespace that have a reason.
func (c *Client) EventsWithReason(ctx context.Context, namespace, reason string) (all []corev1.Event, err error) {
	path := namespacePath(namespace) + "/events?fieldSelector=" + url.QueryEscape("reason="+reason)
	err = listPaged(ctx, c, path, mediaJSON, 500, func(e *corev1.Event) { all = append(all, *e) })
	return all, err
}

// HasNetworkPolicy reports whether a namespace has any NetworkPolicy.
func (c *Client) HasNetworkPolicy(ctx context.Context, namespace string) (bool, error) {
	var p page[metadata]
	err := c.get(ctx, withLimit("/apis/networking.k8s.io/v1/namespaces/"+url.PathEscape(namespace)+"/networkpolicies", 1), mediaMetadata, &p)
	return len(p.Items) > 0, err
}

// HasPluginPolicy reports whether a network policy of a kind that a network plugin has defined can apply to the pods
// in some namespaces. A staged policy enforces nothing.
func (c *Client) HasPluginPolicy(ctx context.Context, namespaces []string) (found bool, err error) {
	crds, err := c.CRDNames(ctx)
	for _, crd := range crds {
		plural, group, _ := strings.Cut(crd, ".")
		if !strings.HasSuffix(plural, "networkpolicies") || strings.HasPrefix(plural, "staged") {
			continue
		}
		versions, err := c.Versions(ctx, group)
		for _, v := range versions {
			if err == nil && !found {
				err = ignoreNotFound(listPaged(ctx, c, "/apis/"+v+"/"+plural, mediaMetadata, 500, func(policy *metadata) {
					found = found || policy.Namespace == "" || slices.Contains(namespaces, policy.Namespace)
				}))
			}
		}
		if err != nil || found {
			return found, err
		}
	}
	return false, err
}

// FirstNodes returns the names of at most limit nodes.
func (c *Client) FirstNodes(ctx context.Context, limit int) (names []string, err error) {
	var p page[metadata]
	err = c.get(ctx, withLimit("/api/v1/nodes", limit), mediaMetadata, &p)
	for _, n := range p.Items {
		names = append(names, n.Name)
	}
	return names, err
}

// ClusterDNS returns the first name server that a node's running kubelet gives to pods, or "".
func (c *Client) ClusterDNS(ctx context.Context, node string) (string, error) {
	var config struct {
		Kubelet struct {
			ClusterDNS []string `json:"clusterDNS"`
		} `json:"kubeletconfig"`
	}
	err := c.get(ctx, "/api/v1/nodes/"+url.PathEscape(node)+"/proxy/configz", mediaJSON, &config)
	return append(config.Kubelet.ClusterDNS, "")[0], err
}

// LogTail returns the last lines that a container has logged, with timestamps. previous selects its last exited run.
func (c *Client) LogTail(ctx context.Context, p *corev1.Pod, container string, previous bool) (string, error) {
	query := url.Values{"container": {container}, "previous": {strconv.FormatBool(previous)}, "timestamps": {"true"}, "tailLines": {"40"}}
	return c.GetText(ctx, namespacePath(p.Namespace)+"/pods/"+url.PathEscape(p.Name)+"/log?"+query.Encode())
}

func namespacePath(namespace string) string { return "/api/v1/namespaces/" + url.PathEscape(namespace) }
