package diagnose_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// statusError stands for client.StatusError, whose package would link Kubernetes' types into these tests.
type statusError struct {
	status          int
	reason, message string
}

func (e statusError) Error() string { return fmt.Sprintf("status %d: %s", e.status, e.message) }

func (e statusError) Answered() (status int, reason string) { return e.status, e.reason }

// Overload is reported only for current rejections by a responding API server's concurrency limit.
// Other 429 responses belong to other findings.
func TestAPIServerOverload(t *testing.T) {
	answered := func(status int, reason, why string) func(*stories.World) {
		return func(w *stories.World) {
			w.Objects("m2").Nodes = cluster.Unknown[[]cluster.NodeState]("%v", statusError{status, reason, why})
		}
	}
	for name, c := range map[string]struct {
		change func(*stories.World)
		want   rules.Confidence // empty for no finding
	}{
		"current log lines": {func(w *stories.World) { w.Logged("m2", "kubelet", cluster.CauseTooManyRequests, 5) }, rules.Likely},
		"logged once":       {func(w *stories.World) { w.Logged("m2", "kubelet", cluster.CauseTooManyRequests, 1) }, ""},
		"lines of ten minutes ago": {func(w *stories.World) {
			w.LoggedAt("m2", "kubelet", cluster.CauseTooManyRequests, 50, w.Facts.At.Add(-10*time.Minute))
		}, ""},
		"lines without a time": {func(w *stories.World) { w.LoggedAt("m2", "kubelet", cluster.CauseTooManyRequests, 50, time.Time{}) }, rules.Possible},
		"no API server answers now": {func(w *stories.World) {
			w.Logged("m2", "kubelet", cluster.CauseTooManyRequests, 5)
			for _, n := range []string{"m1", "m2", "m3"} {
				w.API(n).Layer = cluster.LayerNone
			}
		}, ""},
		"Salvor alone": {answered(429, "", "Too many requests, please try again later."), rules.Likely},
		"Salvor and the others": {func(w *stories.World) {
			answered(429, "", "Too many requests, please try again later.")(w)
			w.Logged("m2", "kubelet", cluster.CauseTooManyRequests, 5)
		}, rules.Certain},
		"its health": {func(w *stories.World) {
			w.API("m2").Ready, w.API("m2").Refused = cluster.Unknown[cluster.APIHealth]("429"), 429
		}, rules.Likely},
		"not ready for another reason": {func(w *stories.World) { w.API("m2").Ready = cluster.Is(cluster.APIHealth{Status: 500}) }, ""},
		"its health check needs authentication": {func(w *stories.World) {
			w.API("m2").Ready, w.API("m2").Refused = cluster.Unknown[cluster.APIHealth]("401"), 401
		}, ""},
		"storage is initializing":   {answered(429, "TooManyRequests", "storage is (re)initializing"), ""},
		"no key for what is stored": {answered(429, "TooManyRequests", "storage is (re)initializing: failed to list *core.Secret: unable to transform key"), ""},
		"an overloaded etcd":        {answered(429, "TooManyRequests", "etcdserver: too many requests"), ""},
		"an aggregated API":         {answered(503, "ServiceUnavailable", "the server is currently unable to handle the request"), ""},
	} {
		w := stories.HealthyControlPlane()
		c.change(w)
		d := diagnose.Diagnose(w.Facts)
		f, told := find(d, rules.APIOverloaded)
		if told != (c.want != "") || f.Confidence != c.want {
			t.Errorf("%s: %q, want %q: %v", name, f.Confidence, c.want, codesOf(d))
		}
		if told && (!forbids(d, diagnose.ActRestore) || c.want != rules.Possible && !forbids(d, diagnose.ActWrong)) {
			t.Errorf("%s: got forbidden %+v, want a restore and the wrong repair forbidden", name, d.Forbidden)
		}
		if n, not := find(d, rules.APINotReady); told && not && !slices.Contains(n.CausedBy, rules.APIOverloaded) {
			t.Errorf("%s: apiserver-not-ready is not attributed to the overload", name)
		}
	}
}
