package client

import (
	"context"
	"encoding/json"
	"io"
	"net/url"

	corev1 "k8s.io/api/core/v1"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

// AwaitPods watches all Pods until none is pending. A Pod that is deleted or has finished is not pending.
// It fails if the watch ends first.
func (c *Client) AwaitPods(ctx context.Context, isPending func(typed.Pod) bool) error {
	// Changes during the list are seen twice, rather than missed.
	var first page[metadata]
	if err := c.get(ctx, withLimit(podsPath(""), 1), mediaMetadata, &first); err != nil {
		return err
	}
	pending := map[string]bool{}
	update := func(o *corev1.Pod, exists bool) {
		delete(pending, string(o.UID))
		if p, ok := typed.PodOf(o); exists && ok && isPending(p) {
			pending[string(o.UID)] = true
		}
	}
	err := listPaged(ctx, c, podsPath(""), mediaJSON, 500, func(o *corev1.Pod) { update(o, true) })
	if err != nil || len(pending) == 0 {
		return err
	}
	path := podsPath("") + "?watch=1&resourceVersion=" + url.QueryEscape(first.Metadata.ResourceVersion)
	err = c.StreamWatch(ctx, path, func(object json.RawMessage, deleted bool) (bool, error) {
		var o corev1.Pod
		err := json.Unmarshal(object, &o)
		update(&o, !deleted)
		return len(pending) > 0, err
	})
	if err == nil && len(pending) > 0 {
		return i18n.Errorf("read watch: %w", io.EOF)
	}
	return err
}
