package client

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
)

type objectMeta struct {
	Name              string            `json:"name,omitempty"`
	Namespace         string            `json:"namespace,omitempty"`
	UID               string            `json:"uid,omitempty"`
	ResourceVersion   string            `json:"resourceVersion,omitempty"`
	Labels            map[string]string `json:"labels,omitempty"`
	DeletionTimestamp *time.Time        `json:"deletionTimestamp,omitempty"`
}

// SystemUID returns the UID of the kube-system namespace, which identifies a Kubernetes cluster.
func (c *Client) SystemUID(ctx context.Context) (string, error) {
	var ns struct {
		Metadata objectMeta `json:"metadata"`
	}
	_, err := c.Do(ctx, http.MethodGet, "/api/v1/namespaces/kube-system", nil, &ns)
	return ns.Metadata.UID, err
}

// Node is the readiness of a node according to the API.
type Node struct {
	Name  string
	Ready bool
	// Why is the reason and message of the Ready condition.
	Why string
	// Changed is the last transition time of the Ready condition, or zero if there is none.
	Changed time.Time
	// Renewed is when the kubelet last renewed the node's Lease, or zero if there is none.
	Renewed time.Time
}

// Nodes lists the nodes with their Leases. now is the API server's time, for comparison with
// Node.Renewed.
func (c *Client) Nodes(ctx context.Context) (list []Node, now time.Time, err error) {
	var nodes struct {
		Items []struct {
			Metadata objectMeta `json:"metadata"`
			Status   struct {
				Conditions []struct {
					Type, Status, Reason, Message string
					LastTransitionTime            time.Time
				}
			} `json:"status"`
		} `json:"items"`
	}
	header, err := c.Do(ctx, http.MethodGet, "/api/v1/nodes", nil, &nodes)
	if err != nil {
		return nil, now, err
	}
	now, _ = http.ParseTime(header.Get("Date"))
	var leases struct {
		Items []struct {
			Metadata objectMeta `json:"metadata"`
			Spec     struct {
				RenewTime time.Time `json:"renewTime"`
			} `json:"spec"`
		} `json:"items"`
	}
	if _, err := c.Do(ctx, http.MethodGet, "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases", nil, &leases); err != nil {
		return nil, now, err
	}
	renewed := map[string]time.Time{}
	for _, l := range leases.Items {
		renewed[l.Metadata.Name] = l.Spec.RenewTime
	}
	for _, n := range nodes.Items {
		out := Node{Name: n.Metadata.Name, Renewed: renewed[n.Metadata.Name], Why: "no Ready condition"}
		for _, cond := range n.Status.Conditions {
			if cond.Type == "Ready" {
				out.Ready, out.Why, out.Changed = cond.Status == "True", cond.Reason+": "+cond.Message, cond.LastTransitionTime
			}
		}
		list = append(list, out)
	}
	return list, now, nil
}

// Endpoints returns the host:port endpoints of the "kubernetes" Service, which are the API servers
// that are considered alive.
func (c *Client) Endpoints(ctx context.Context) ([]string, error) {
	var slices struct {
		Items []struct {
			Endpoints []struct {
				Addresses []string `json:"addresses"`
			} `json:"endpoints"`
			Ports []struct {
				Port int `json:"port"`
			} `json:"ports"`
		} `json:"items"`
	}
	path := "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices?labelSelector=" + url.QueryEscape("kubernetes.io/service-name=kubernetes")
	if _, err := c.Do(ctx, http.MethodGet, path, nil, &slices); err != nil {
		return nil, err
	}
	var out []string
	for _, s := range slices.Items {
		port := 443
		if len(s.Ports) > 0 && s.Ports[0].Port > 0 {
			port = s.Ports[0].Port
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
	type configMap struct {
		APIVersion string            `json:"apiVersion"`
		Kind       string            `json:"kind"`
		Metadata   objectMeta        `json:"metadata"`
		Data       map[string]string `json:"data"`
	}
	want := configMap{"v1", "ConfigMap", objectMeta{Name: name, Labels: map[string]string{"app.kubernetes.io/managed-by": "salvor"}}, map[string]string{"written": value}}
	var status *StatusError
	_, err := c.Do(ctx, http.MethodPost, collection, want, nil)
	if errors.As(err, &status) && status.Code == http.StatusConflict {
		_, err = c.Do(ctx, http.MethodPut, collection+"/"+name, want, nil)
	}
	if err != nil {
		return i18n.Errorf("write a ConfigMap: %w", err)
	}
	var got configMap
	if _, err := c.Do(ctx, http.MethodGet, collection+"/"+name, nil, &got); err != nil {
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

// ElectionLease returns the leader election Lease of a control plane component, or false if there
// is none.
func (c *Client) ElectionLease(ctx context.Context, name string) (kube.Lease, bool, error) {
	var l struct {
		Spec struct {
			HolderIdentity string    `json:"holderIdentity"`
			RenewTime      time.Time `json:"renewTime"`
		} `json:"spec"`
	}
	_, err := c.Do(ctx, http.MethodGet, "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/"+url.PathEscape(name), nil, &l)
	if status := (*StatusError)(nil); errors.As(err, &status) && status.Code == http.StatusNotFound {
		return kube.Lease{}, false, nil
	}
	return kube.Lease{Holder: l.Spec.HolderIdentity, Renewed: l.Spec.RenewTime}, err == nil, err
}

// MissingObjects returns the object paths for which the API server responds with 404.
func (c *Client) MissingObjects(ctx context.Context, paths []string) ([]string, error) {
	var out []string
	for _, p := range paths {
		_, err := c.Do(ctx, http.MethodGet, p, nil, nil)
		if status := (*StatusError)(nil); errors.As(err, &status) && status.Code == http.StatusNotFound {
			out = append(out, p)
		} else if err != nil {
			return nil, err
		}
	}
	return out, nil
}
