package kube

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Pod is what a pod says of its readiness.
type Pod struct {
	Namespace, Name, Node string
	// Ready is what services and controllers go by, Well what the kubelet has seen:
	// all containers are ready, and whatever else the pod asks for is given.
	Ready, Well bool
	// Changed is when Ready became what it is.
	Changed time.Time
	// Why says what is missing.
	Why string
}

// ID names the pod as kubectl does.
func (p Pod) ID() string { return p.Namespace + "/" + p.Name }

// podOf reads a pod; ok is false for one that has ended or is being deleted.
func podOf(o *corev1.Pod) (p Pod, ok bool) {
	if o.DeletionTimestamp != nil || o.Status.Phase == corev1.PodSucceeded || o.Status.Phase == corev1.PodFailed {
		return Pod{}, false
	}
	p = Pod{Namespace: o.Namespace, Name: o.Name, Node: o.Spec.NodeName, Why: string(o.Status.Phase)}
	is := map[corev1.PodConditionType]bool{}
	for _, c := range o.Status.Conditions {
		is[c.Type] = c.Status == corev1.ConditionTrue
		if c.Type == corev1.PodReady {
			p.Ready, p.Changed = is[c.Type], c.LastTransitionTime.Time
			if c.Reason != "" {
				p.Why = c.Reason
			}
		}
	}
	p.Well = is[corev1.ContainersReady]
	for _, g := range o.Spec.ReadinessGates {
		p.Well = p.Well && is[g.ConditionType]
	}
	for _, s := range o.Status.ContainerStatuses {
		if w := s.State.Waiting; w != nil && w.Reason != "" {
			p.Why = w.Reason
		}
	}
	return p, true
}

// podPage is how many pods are asked for at a time: one says some kilobytes.
const podPage = 500

// Pods lists the pods that are to run, of one node or, with an empty name, of all.
func (c *Client) Pods(ctx context.Context, node string) ([]Pod, error) {
	var out []Pod
	filter := ""
	if node != "" {
		filter = "&fieldSelector=" + url.QueryEscape("spec.nodeName="+node)
	}
	for next := ""; ; {
		var list corev1.PodList
		if _, err := c.Do(ctx, http.MethodGet, fmt.Sprintf("/api/v1/pods?limit=%d%s&continue=%s", podPage, filter, url.QueryEscape(next)), nil, &list); err != nil {
			return nil, err
		}
		for i := range list.Items {
			if p, ok := podOf(&list.Items[i]); ok {
				out = append(out, p)
			}
		}
		if next = list.Continue; next == "" {
			return out, nil
		}
	}
}

// StoredPod reads a stored pod; ok is false for one that has ended or is being
// deleted.
func StoredPod(value []byte) (p Pod, ok bool, err error) {
	var o corev1.Pod
	if err := stored(value, &o); err != nil {
		return Pod{}, false, i18n.Errorf("read stored pod: %w", err)
	}
	p, ok = podOf(&o)
	return p, ok, nil
}
