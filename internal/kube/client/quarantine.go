package client

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"
)

// QuarantineSince is the annotation that records when a quarantine changed an object.
const QuarantineSince = "salvor-quarantine/since"

// QuarantineUndo is the annotation with the fields that undo what a quarantine changed.
const QuarantineUndo = "salvor-quarantine/back"

// QuarantinedSince returns when a quarantine created or changed an object.
func QuarantinedSince(o map[string]any) time.Time {
	m, _ := o["metadata"].(map[string]any)
	notes, _ := m["annotations"].(map[string]any)
	since, _ := cmp.Or(notes[QuarantineSince], m["creationTimestamp"]).(string)
	t, _ := time.Parse(time.RFC3339, since) // the zero time counts as long ago
	return t
}

// LongQuarantine returns the quarantine waves that have been suspended for more than an hour.
func (c *Client) LongQuarantine(ctx context.Context) ([]string, error) {
	return c.quarantineWaves(ctx, func(since time.Time) bool { return time.Since(since) > time.Hour })
}

// OpenQuarantine returns the quarantine waves that still block a controller or bypass a webhook.
func (c *Client) OpenQuarantine(ctx context.Context) ([]string, error) {
	return c.quarantineWaves(ctx, func(time.Time) bool { return true })
}

func (c *Client) quarantineWaves(ctx context.Context, counts func(since time.Time) bool) ([]string, error) {
	waves := map[string]bool{}
	for _, at := range []string{admissionPath + "validatingadmissionpolicybindings", admissionPath + "validatingwebhookconfigurations",
		admissionPath + "mutatingwebhookconfigurations", "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings"} {
		all, err := c.Metadata(ctx, at+"?resourceVersion=0&labelSelector=salvor-quarantine")
		if ignoreNotFound(err) != nil {
			return nil, err
		}
		for _, o := range all {
			m, _ := o["metadata"].(map[string]any)
			if labels, _ := m["labels"].(map[string]any); counts(QuarantinedSince(o)) {
				waves[fmt.Sprint(labels["salvor-quarantine"])] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(waves)), nil
}
