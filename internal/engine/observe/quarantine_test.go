package observe

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/test/wait"
)

// quarantineForgotten has a wave held for a minute, and another for a day.
func (c *control) quarantineForgotten() {
	c.t.Helper()
	const path = "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations"
	for wave, age := range map[string]time.Duration{"jobs": time.Minute, "webhooks": 24 * time.Hour} {
		c.body(http.MethodPost, path, fmt.Sprintf(`{"metadata":{"name":%q,"labels":{"salvor-quarantine":%[1]q},"annotations":{"salvor-quarantine/since":%q}}}`,
			wave, time.Now().Add(-age).Format(time.RFC3339)))
		defer c.body(http.MethodDelete, path+"/"+wave, "")
	}
	var got []string
	for range wait.Attempts() {
		if len(got) != 0 {
			break
		}
		got = c.node(c.t.Context()).Objects.Value.Quarantine.Value.First
	}
	if !slices.Equal(got, []string{"webhooks"}) {
		c.t.Errorf("held for long: %v", got)
	}
	c.keep(diagnose.QuarantineLong, diagnose.QuarantineLong)
}
