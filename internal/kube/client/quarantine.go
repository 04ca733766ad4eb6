package client

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/kube"
)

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
			if labels, _ := m["labels"].(map[string]any); counts(kube.QuarantinedSince(o)) {
				waves[fmt.Sprint(labels["salvor-quarantine"])] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(waves)), nil
}

// EnforcesQuarantine reports whether the API server enforces the named policy of a quarantine wave. As a
// probe, the policy denies every dry run for an object with the policy's own name.
func (c *Client) EnforcesQuarantine(ctx context.Context, policy, wave string) (bool, error) {
	_, _, err := c.Create(ctx, "/api/v1/namespaces/kube-system/configmaps", map[string]any{"metadata": map[string]any{"name": policy}}, WriteOptions{Manager: "salvor", Dry: true})
	// The policy keeps the short form of the command, so that every version recognizes it.
	if HasStatus(err, http.StatusForbidden) && strings.Contains(err.Error(), "salvor quarantine lift "+wave) {
		return true, nil
	}
	return false, err
}
