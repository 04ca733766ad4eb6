package client

import (
	"context"
	"fmt"
	"net/http"
	"net/url"

	corev1 "k8s.io/api/core/v1"

	"github.com/salvor-project/salvor/internal/kube"
)

// podPage is the number of Pods in each list request. A Pod is a few kilobytes.
const podPage = 500

// Pods returns the Pods that should be running on a node, or on all nodes if node is empty.
func (c *Client) Pods(ctx context.Context, node string) ([]kube.Pod, error) {
	var out []kube.Pod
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
			if p, ok := kube.PodOf(&list.Items[i]); ok {
				out = append(out, p)
			}
		}
		if next = list.Continue; next == "" {
			return out, nil
		}
	}
}
