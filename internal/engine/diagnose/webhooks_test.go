package diagnose_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// A webhook with matchConditions may exempt all requests, so the finding is less certain.
func TestWebhookConditions(t *testing.T) {
	for conditions, want := range map[bool]rules.Confidence{false: rules.Certain, true: rules.Likely} {
		w := stories.HealthyControlPlane()
		w.EachObjects(func(o *cluster.APIObjects) {
			o.FailClosedWebhooks.Value[0].BackendReady, o.FailClosedWebhooks.Value[0].Conditions = false, conditions
		})
		f, _ := find(diagnose.Diagnose(w.Facts), rules.HookBackendDown)
		if f.Confidence != want || (len(f.Against) > 0) != conditions {
			t.Errorf("conditions %v: got %+v, want %s", conditions, f, want)
		}
		w = stories.HealthyControlPlane()
		w.Restore().Webhooks = []cluster.Webhook{{Object: "x", Name: "y", Service: "a/b", Intercepts: []string{"pods"}, Conditions: conditions}}
		if f, _ = find(diagnose.Diagnose(w.Facts), rules.HazardWebhook); f.Confidence != want {
			t.Errorf("in data, conditions %v: got %+v, want %s", conditions, f, want)
		}
	}
}
