package local

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/test/wait"
)

// checkForgottenQuarantine simulates one wave that has been suspended for a minute, and one for a day.
func (c *controlPlane) checkForgottenQuarantine() {
	c.t.Helper()
	const path = "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations"
	for wave, age := range map[string]time.Duration{"jobs": time.Minute, "webhooks": 24 * time.Hour} {
		c.mustRequest(http.MethodPost, path, fmt.Sprintf(`{"metadata":{"name":%q,"labels":{"salvor-quarantine":%[1]q},"annotations":{"salvor-quarantine/since":%q}}}`,
			wave, time.Now().Add(-age).Format(time.RFC3339)))
		defer c.mustRequest(http.MethodDelete, path+"/"+wave, "")
	}
	var got []string
	for range wait.Attempts() {
		if len(got) != 0 {
			break
		}
		got = c.observeNode(c.t.Context()).Objects.Value.Quarantine.Value.First
	}
	if !slices.Equal(got, []string{"webhooks"}) {
		c.t.Errorf("long quarantines = %v, want [webhooks]", got)
	}
	c.capture(rules.QuarantineLong, rules.QuarantineLong)
}
