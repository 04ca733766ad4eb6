package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
)

// ErrTooMany means that a collection has more objects than the client lists in one request.
var ErrTooMany = i18n.Errorf("too many objects to list")

// listLimit is the maximum number of objects that one list request returns.
const listLimit = 1000

// list returns a whole collection, or ErrTooMany if it exceeds listLimit.
func (c *Client) list(ctx context.Context, path string) ([]json.RawMessage, error) {
	var l struct {
		Metadata struct {
			Continue string `json:"continue"`
		} `json:"metadata"`
		Items []json.RawMessage `json:"items"`
	}
	sign := "?"
	if strings.Contains(path, "?") {
		sign = "&"
	}
	if _, err := c.Do(ctx, http.MethodGet, fmt.Sprintf("%s%slimit=%d", path, sign, listLimit), nil, &l); err != nil {
		return nil, err
	}
	if l.Metadata.Continue != "" {
		return nil, ErrTooMany
	}
	return l.Items, nil
}

// listMetadata is like list, but fetches only the metadata (k8s.io/apimachinery/pkg/apis/meta/v1
// PartialObjectMetadataList).
func (c *Client) listMetadata(ctx context.Context, path string) ([]objectMeta, error) {
	var l struct {
		Metadata struct {
			Continue string `json:"continue"`
		} `json:"metadata"`
		Items []struct {
			Metadata objectMeta `json:"metadata"`
		} `json:"items"`
	}
	const accept = "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io,application/json"
	if _, err := c.send(ctx, http.MethodGet, fmt.Sprintf("%s?limit=%d", path, listLimit), accept, nil, &l); err != nil {
		return nil, err
	}
	if l.Metadata.Continue != "" {
		return nil, ErrTooMany
	}
	out := []objectMeta{}
	for _, o := range l.Items {
		out = append(out, o.Metadata)
	}
	return out, nil
}

// Namespaces returns the sorted names of all namespaces, including terminating ones, and the UID of
// kube-system. It returns ErrTooMany if there are more than 1000.
func (c *Client) Namespaces(ctx context.Context) (names []string, system string, err error) {
	all, err := c.listMetadata(ctx, "/api/v1/namespaces")
	names = []string{}
	for _, o := range all {
		if names = append(names, o.Name); o.Name == "kube-system" {
			system = o.UID
		}
	}
	slices.Sort(names)
	return names, system, err
}

// CRDNames returns the sorted names of all CRDs, including those being deleted. It returns
// ErrTooMany if there are more than 1000.
func (c *Client) CRDNames(ctx context.Context) ([]string, error) {
	all, err := c.listMetadata(ctx, "/apis/apiextensions.k8s.io/v1/customresourcedefinitions")
	names := []string{}
	for _, o := range all {
		names = append(names, o.Name)
	}
	slices.Sort(names)
	return names, err
}

// forEachItem decodes each object in a collection of at most listLimit objects and passes it to each.
func forEachItem[T any](ctx context.Context, c *Client, path string, each func(T)) error {
	items, err := c.list(ctx, path)
	if err != nil {
		return err
	}
	for _, raw := range items {
		var o T
		if err := json.Unmarshal(raw, &o); err != nil {
			return i18n.Errorf("GET %s: decode response: %w", path, err)
		}
		each(o)
	}
	return nil
}

// condition is a status condition.
type condition struct{ Type, Status, Reason, Message string }

// LostClaims returns the names of the PVCs in phase Lost, whose volume no longer exists.
func (c *Client) LostClaims(ctx context.Context) ([]string, error) {
	type claim struct {
		Metadata objectMeta `json:"metadata"`
		Status   struct {
			Phase string `json:"phase"`
		} `json:"status"`
	}
	out := []string{}
	err := forEachItem(ctx, c, "/api/v1/persistentvolumeclaims", func(o claim) {
		if o.Status.Phase == "Lost" {
			out = append(out, o.Metadata.Namespace+"/"+o.Metadata.Name)
		}
	})
	return out, err
}

// Terminating returns the namespaces that have been terminating since before the given time, each
// with the reason from its conditions.
func (c *Client) Terminating(ctx context.Context, before time.Time) ([]string, error) {
	type namespace struct {
		Metadata objectMeta `json:"metadata"`
		Status   struct {
			Conditions []condition `json:"conditions"`
		} `json:"status"`
	}
	out := []string{}
	err := forEachItem(ctx, c, "/api/v1/namespaces", func(o namespace) {
		if o.Metadata.DeletionTimestamp == nil || o.Metadata.DeletionTimestamp.After(before) {
			return
		}
		why := ""
		for _, x := range o.Status.Conditions {
			if x.Status == "True" {
				why = ": " + x.Reason
			}
		}
		out = append(out, o.Metadata.Name+why)
	})
	return out, err
}

// Unavailable returns the aggregated APIs that are not available, each with the reason.
func (c *Client) Unavailable(ctx context.Context) ([]string, error) {
	type service struct {
		Metadata objectMeta `json:"metadata"`
		Status   struct {
			Conditions []condition `json:"conditions"`
		} `json:"status"`
	}
	out := []string{}
	err := forEachItem(ctx, c, "/apis/apiregistration.k8s.io/v1/apiservices", func(o service) {
		for _, x := range o.Status.Conditions {
			if x.Type == "Available" && x.Status != "True" {
				out = append(out, o.Metadata.Name+": "+x.Reason)
			}
		}
	})
	return out, err
}

// PodsOn returns the UIDs of the Pods on a node, including mirror Pods.
func (c *Client) PodsOn(ctx context.Context, node string) ([]string, error) {
	type pod struct {
		Metadata objectMeta `json:"metadata"`
	}
	out := []string{}
	err := forEachItem(ctx, c, "/api/v1/pods?fieldSelector="+url.QueryEscape("spec.nodeName="+node), func(o pod) { out = append(out, o.Metadata.UID) })
	return out, err
}

// ClosedHook is a fail-closed webhook in a running cluster.
type ClosedHook struct {
	kube.Hook
	// Object is the KIND/NAME of the webhook configuration.
	Object string
	// Ready is true if its Service has a ready endpoint.
	Ready bool
	// Changed is when its endpoints last changed, or zero if that is unknown.
	Changed time.Time
}

// HookNames returns the sorted names of all admission webhooks.
func (c *Client) HookNames(ctx context.Context) ([]string, error) {
	out := []string{}
	for _, plural := range []string{"mutatingwebhookconfigurations", "validatingwebhookconfigurations"} {
		items, err := c.list(ctx, "/apis/admissionregistration.k8s.io/v1/"+plural)
		if err != nil {
			return nil, err
		}
		for _, raw := range items {
			var o struct {
				Webhooks []struct {
					Name string `json:"name"`
				} `json:"webhooks"`
			}
			if err := json.Unmarshal(raw, &o); err != nil {
				return nil, err
			}
			for _, w := range o.Webhooks {
				out = append(out, w.Name)
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out), nil
}

// ClosedHooks returns the admission webhooks that fail closed, match a critical resource and call
// an in-cluster Service.
func (c *Client) ClosedHooks(ctx context.Context) ([]ClosedHook, error) {
	out := []ClosedHook{}
	for kind, plural := range map[string]string{"MutatingWebhookConfiguration": "mutatingwebhookconfigurations", "ValidatingWebhookConfiguration": "validatingwebhookconfigurations"} {
		items, err := c.list(ctx, "/apis/admissionregistration.k8s.io/v1/"+plural)
		if err != nil {
			return nil, err
		}
		for _, raw := range items {
			var o struct {
				Metadata objectMeta `json:"metadata"`
			}
			hooks, err := kube.ReadHooks(raw, kind[0] == 'M')
			if err = errors.Join(err, json.Unmarshal(raw, &o)); err != nil {
				return nil, err
			}
			for _, h := range hooks {
				if h.Service != "" {
					out = append(out, ClosedHook{Hook: h, Object: kind + "/" + o.Metadata.Name})
				}
			}
		}
	}
	ready, changed := map[string]bool{}, map[string]time.Time{}
	for i, h := range out {
		key := h.Namespace + "/" + h.Service
		if _, asked := ready[key]; !asked {
			is, at, err := c.serviceReady(ctx, h.Namespace, h.Service)
			if err != nil {
				return nil, err
			}
			ready[key], changed[key] = is, at
		}
		out[i].Ready, out[i].Changed = ready[key], changed[key]
	}
	return out, nil
}

// serviceReady reports whether a Service has a ready endpoint, and when its endpoints last changed
// (k8s.io/api/core/v1, EndpointsLastChangeTriggerTime).
func (c *Client) serviceReady(ctx context.Context, namespace, name string) (ready bool, changed time.Time, err error) {
	items, err := c.list(ctx, "/apis/discovery.k8s.io/v1/namespaces/"+url.PathEscape(namespace)+"/endpointslices?labelSelector="+url.QueryEscape("kubernetes.io/service-name="+name))
	for _, raw := range items {
		var o struct {
			Metadata struct {
				Annotations map[string]string `json:"annotations"`
			} `json:"metadata"`
		}
		_, is, err := kube.ReadySlice(raw)
		if err = errors.Join(err, json.Unmarshal(raw, &o)); err != nil {
			return false, changed, err
		}
		ready = ready || is
		if at, err := time.Parse(time.RFC3339, o.Metadata.Annotations["endpoints.kubernetes.io/last-change-trigger-time"]); err == nil && at.After(changed) {
			changed = at.UTC()
		}
	}
	return ready, changed, err
}
