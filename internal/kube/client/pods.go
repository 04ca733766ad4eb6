package client

import (
	"context"
	"net/url"

	corev1 "k8s.io/api/core/v1"

	"github.com/salvor-project/salvor/internal/kube/typed"
)

// podsPath returns the API path of the Pods on a node, or on all nodes if node is empty.
func podsPath(node string) string {
	if node == "" {
		return "/api/v1/pods"
	}
	return "/api/v1/pods?fieldSelector=" + url.QueryEscape("spec.nodeName="+node)
}

// Pods returns the Pods that should be running on a node, or on all nodes if node is empty.
func (c *Client) Pods(ctx context.Context, node string) (pods []typed.Pod, err error) {
	err = listPaged(ctx, c, podsPath(node), mediaJSON, 500, func(o *corev1.Pod) {
		if p, ok := typed.PodOf(o); ok {
			pods = append(pods, p)
		}
	})
	if err != nil {
		return nil, err
	}
	return pods, nil
}

// PodsOn returns the UIDs of the Pods on a node, including mirror Pods.
func (c *Client) PodsOn(ctx context.Context, node string) ([]string, error) {
	all, err := listSmall[metadata](ctx, c, podsPath(node), mediaJSON)
	out := []string{}
	for _, o := range all {
		out = append(out, string(o.UID))
	}
	return out, err
}
