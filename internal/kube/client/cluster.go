package client

import (
	"context"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

// SystemUID returns the UID of the kube-system namespace, which identifies a Kubernetes cluster.
func (c *Client) SystemUID(ctx context.Context) (string, error) {
	var namespace metadata
	err := c.get(ctx, "/api/v1/namespaces/kube-system", mediaJSON, &namespace)
	return string(namespace.UID), err
}

// Node is the readiness of a node according to the API.
type Node struct {
	Name  string
	Ready bool
	// Why is the reason and message of the Ready condition.
	Why string
	// NoNetwork is the reason and message of the condition NetworkUnavailable, if that has been true for longer than a network plugin needs to restart.
	NoNetwork string
	// Changed is the last transition time of the Ready condition, or zero if there is none.
	Changed time.Time
	// Renewed is when the kubelet last renewed the node's Lease, or zero if there is none.
	Renewed time.Time
	// Deleting is true if the Node was deleted, and waits for its finalizers.
	Deleting bool
	// Kubelet is the version that its kubelet has last reported.
	Kubelet string
	// PodNetworks are the address ranges of its pods, if Kubernetes allocates them.
	PodNetworks []string
}

// pluginRestart is how long a network plugin may mark its node while it is being updated.
const pluginRestart = 45 * time.Second

// Nodes lists the nodes with their Leases. now is the API server's time, for comparison with
// Node.Renewed.
func (c *Client) Nodes(ctx context.Context) (list []Node, now time.Time, err error) {
	var nodes page[statusObject]
	header, err := c.Do(ctx, http.MethodGet, "/api/v1/nodes", nil, &nodes)
	if err != nil {
		return nil, now, err
	}
	now, _ = http.ParseTime(header.Get("Date"))
	var leases coordinationv1.LeaseList
	if err := c.get(ctx, "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases", mediaJSON, &leases); err != nil {
		return nil, now, err
	}
	renewed := map[string]time.Time{}
	for _, l := range leases.Items {
		renewed[l.Name] = typed.LeaseOf(&l).Renewed
	}
	for _, n := range nodes.Items {
		out := Node{Name: n.Metadata.Name, Renewed: renewed[n.Metadata.Name], Why: "no Ready condition", Deleting: n.Metadata.DeletionTimestamp != nil,
			Kubelet: n.Status.NodeInfo.KubeletVersion, PodNetworks: n.Spec.PodCIDRs}
		if cond := meta.FindStatusCondition(n.Status.Conditions, "Ready"); cond != nil {
			out.Ready, out.Why, out.Changed = cond.Status == "True", cond.Reason+": "+cond.Message, cond.LastTransitionTime.UTC()
		}
		if cond := meta.FindStatusCondition(n.Status.Conditions, "NetworkUnavailable"); cond != nil && cond.Status == "True" && now.Sub(cond.LastTransitionTime.Time) > pluginRestart {
			out.NoNetwork = cond.Reason + ": " + cond.Message
		}
		list = append(list, out)
	}
	return list, now, nil
}

func endpointSlicesPath(namespace, service string) string {
	return "/apis/discovery.k8s.io/v1/namespaces/" + url.PathEscape(namespace) + "/endpointslices?labelSelector=" + url.QueryEscape(discoveryv1.LabelServiceName+"="+service)
}

// Endpoints returns the host:port endpoints of the "kubernetes" Service, which are the API servers
// that are considered alive.
func (c *Client) Endpoints(ctx context.Context) ([]string, error) {
	var slices discoveryv1.EndpointSliceList
	if err := c.get(ctx, endpointSlicesPath("default", "kubernetes"), mediaJSON, &slices); err != nil {
		return nil, err
	}
	var out []string
	for _, s := range slices.Items {
		port := 443
		if len(s.Ports) > 0 && s.Ports[0].Port != nil && *s.Ports[0].Port > 0 {
			port = int(*s.Ports[0].Port)
		}
		for _, e := range s.Endpoints {
			for _, a := range e.Addresses {
				out = append(out, net.JoinHostPort(a, strconv.Itoa(port)))
			}
		}
	}
	return out, nil
}

// Canary verifies that the API accepts writes, by creating a ConfigMap in kube-system, reading it
// back and deleting it. It is safe to repeat.
func (c *Client) Canary(ctx context.Context, name, value string) error {
	const collection = "/api/v1/namespaces/kube-system/configmaps"
	want := corev1.ConfigMap{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"}, Data: map[string]string{"written": value},
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"app.kubernetes.io/managed-by": "salvor"}}}
	_, err := c.Do(ctx, http.MethodPost, collection, want, nil)
	if HasStatus(err, http.StatusConflict) {
		_, err = c.Do(ctx, http.MethodPut, collection+"/"+name, want, nil)
	}
	if err != nil {
		return i18n.Errorf("write a ConfigMap: %w", err)
	}
	var got corev1.ConfigMap
	if err := c.get(ctx, collection+"/"+name, mediaJSON, &got); err != nil {
		return i18n.Errorf("read the ConfigMap back: %w", err)
	}
	if got.Data["written"] != value {
		return i18n.Errorf("read the ConfigMap back: it contains %q instead of the written value", got.Data["written"])
	}
	if _, err := c.Do(ctx, http.MethodDelete, collection+"/"+name, nil, nil); err != nil {
		return i18n.Errorf("delete the ConfigMap: %w", err)
	}
	return nil
}

// ElectionLeasePath returns the path of a control plane component's leader election Lease.
func ElectionLeasePath(name string) string {
	return "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/" + url.PathEscape(name)
}

// ElectionLease returns the leader election Lease of a control plane component, or false if there
// is none.
func (c *Client) ElectionLease(ctx context.Context, name string) (typed.Lease, bool, error) {
	var l coordinationv1.Lease
	found, err := c.find(ctx, ElectionLeasePath(name), &l)
	return typed.LeaseOf(&l), found, err
}
