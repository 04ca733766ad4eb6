package verify

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
)

func TestDisabledUnitsCountOnlyOnThePlansHosts(t *testing.T) {
	v := verifierAfterRun(action.Wake{}, "{}", "{}")
	v.Facts.Hosts = []cluster.HostFacts{{Name: "a"}, {Name: "b"}, {Name: "untouched"}}
	v.Facts.Hosts[0].Node.DisabledUnits = cluster.Is([]string{"salvor.conf"})
	v.Facts.Hosts[1].Node.DisabledUnits = cluster.Unknown[[]string]("timeout")
	v.Facts.Hosts[2].Node.DisabledUnits = cluster.Is([]string{"salvor.conf"})
	if got, want := v.disabledUnits(), []string{"a: salvor.conf"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
