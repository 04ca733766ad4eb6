package client

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

// ClosedHook is a fail-closed webhook in a running cluster.
type ClosedHook struct {
	typed.Hook
	// Object is the KIND/NAME of the webhook configuration.
	Object string
	// Ready is true if its Service has a ready endpoint.
	Ready bool
	// Changed is when its endpoints last changed, or zero if that is unknown.
	Changed time.Time
	// Bypassed is the annotation QuarantineUndo of the configuration.
	Bypassed string
}

const (
	admissionPath  = "/apis/admissionregistration.k8s.io/v1/"
	mutatingKind   = "MutatingWebhookConfiguration"
	validatingKind = "ValidatingWebhookConfiguration"
)

// HookNames returns the sorted names of all admission webhooks.
func (c *Client) HookNames(ctx context.Context) ([]string, error) {
	type configuration struct{ Webhooks []struct{ Name string } }
	out := []string{}
	for _, kind := range []string{mutatingKind, validatingKind} {
		all, err := listSmall[configuration](ctx, c, admissionPath+strings.ToLower(kind)+"s", mediaJSON)
		if err != nil {
			return nil, err
		}
		for _, o := range all {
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
	for _, kind := range []string{mutatingKind, validatingKind} {
		items, err := listSmall[json.RawMessage](ctx, c, admissionPath+strings.ToLower(kind)+"s", mediaJSON)
		if err != nil {
			return nil, err
		}
		for _, raw := range items {
			var o metadata
			hooks, err := typed.ReadHooks(raw, kind == mutatingKind)
			if err = errors.Join(err, json.Unmarshal(raw, &o)); err != nil {
				return nil, err
			}
			for _, h := range hooks {
				if h.Service != "" {
					out = append(out, ClosedHook{Hook: h, Object: kind + "/" + o.Name, Bypassed: o.Annotations[kube.QuarantineUndo]})
				}
			}
		}
	}
	ready, changed := map[string]bool{}, map[string]time.Time{}
	for i, h := range out {
		key := h.Namespace + "/" + h.Service
		if _, asked := ready[key]; !asked {
			is, at, err := c.ServiceReady(ctx, h.Namespace, h.Service)
			if err != nil {
				return nil, err
			}
			ready[key], changed[key] = is, at
		}
		out[i].Ready, out[i].Changed = ready[key], changed[key]
	}
	return out, nil
}

// ServiceReady reports whether a Service has a ready endpoint, and when its endpoints last changed.
func (c *Client) ServiceReady(ctx context.Context, namespace, name string) (ready bool, changed time.Time, err error) {
	all, err := listSmall[discoveryv1.EndpointSlice](ctx, c, endpointSlicesPath(namespace, name), mediaJSON)
	for _, s := range all {
		ready = ready || slices.ContainsFunc(s.Endpoints, typed.EndpointReady)
		if at, err := time.Parse(time.RFC3339, s.Annotations[corev1.EndpointsLastChangeTriggerTime]); err == nil && at.After(changed) {
			changed = at.UTC()
		}
	}
	return ready, changed, err
}
