package recreate

import "testing"

func TestFieldManagersOfK3s(t *testing.T) {
	object := func(kind, manager string) map[string]any {
		writers := []any{map[string]any{"manager": manager, "time": "2026-01-01T00:00:00Z"}}
		return map[string]any{"kind": kind, "subsets": []any{"pod"}, "metadata": map[string]any{"managedFields": writers}}
	}
	for _, c := range []struct {
		kind, manager string
		want          bool
	}{
		{"ClusterRole", "k3s", true},
		{"Secret", "k3s-supervisor@cp-1", true},
		{"PersistentVolumeClaim", "k3s", false},
		{"ClusterRole", "deploy@cp-1", false},
	} {
		if got := IsBootstrapped(object(c.kind, c.manager)); got != c.want {
			t.Errorf("a %s from %s: bootstrapped = %t, want %t", c.kind, c.manager, got, c.want)
		}
	}
	if o := object("Endpoints", "k3s"); isManualEndpoints(o) || Overwritten(o, "salvor-case") {
		t.Error("a controller's write was taken for a user's")
	}
}
