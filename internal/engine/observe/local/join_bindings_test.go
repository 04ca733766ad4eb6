package local

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestJoinBindingsComeBackOnlyWithTheDefaults(t *testing.T) {
	join := cluster.Binding{Name: "join", Subject: "bootstrappers", ForJoins: true}
	for other, wantLost := range map[cluster.Binding]int{{Name: "dns", Subject: "coredns"}: 1, {Name: "default"}: 2} {
		o := withJoinBindingsAsMissing(cluster.APIObjects{LostBindings: cluster.Is([]cluster.Binding{join, other})})
		if len(o.LostBindings.Value) != wantLost || int(o.Missing.Value.Count) != 2-wantLost {
			t.Errorf("with %s: got the lost bindings %v and the missing objects %v", other.Name, o.LostBindings.Value, o.Missing.Value)
		}
	}
}
