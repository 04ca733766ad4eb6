package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"

	corev1 "k8s.io/api/core/v1"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
)

// AwaitPods watches all Pods until none is pending. A Pod that is deleted or has finished is not pending.
// It fails if the watch ends first.
func (c *Client) AwaitPods(ctx context.Context, isPending func(kube.Pod) bool) error {
	// Changes during the list are seen twice, rather than missed.
	var first page[metadata]
	if err := c.get(ctx, withLimit(podsPath(""), 1), mediaMetadata, &first); err != nil {
		return err
	}
	pending := map[string]bool{}
	update := func(o *corev1.Pod, exists bool) {
		delete(pending, string(o.UID))
		if p, ok := kube.PodOf(o); exists && ok && isPending(p) {
			pending[string(o.UID)] = true
		}
	}
	err := listPaged(ctx, c, podsPath(""), mediaJSON, 500, func(o *corev1.Pod) { update(o, true) })
	if err != nil || len(pending) == 0 {
		return err
	}
	return watch(ctx, c, podsPath(""), first.Metadata.ResourceVersion, func(o *corev1.Pod, exists bool) bool {
		update(o, exists)
		return len(pending) == 0
	})
}

// watch reports the changes to a collection after a resource version, until done returns true.
func watch[T any](ctx context.Context, c *Client, path, version string, done func(o *T, exists bool) bool) error {
	res, err := c.start(ctx, request{method: http.MethodGet, path: path + "?watch=1&resourceVersion=" + url.QueryEscape(version), accept: mediaJSON})
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return &StatusError{Code: res.StatusCode, Message: "watch of " + path}
	}
	for in := json.NewDecoder(res.Body); ; {
		var event struct {
			Type   string
			Object json.RawMessage
		}
		if err := in.Decode(&event); err != nil {
			return i18n.Errorf("read watch: %w", err)
		}
		if event.Type == "ERROR" {
			return newStatusError(http.StatusGone, event.Object)
		}
		var o T
		if err := json.Unmarshal(event.Object, &o); err != nil {
			return i18n.Errorf("read watch: %w", err)
		}
		if done(&o, event.Type != "DELETED") {
			return nil
		}
	}
}
