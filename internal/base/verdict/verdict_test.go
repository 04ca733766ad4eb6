package verdict

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestPassNeedsEveryFact(t *testing.T) {
	var h cluster.HostFacts
	h.Node.Objects = cluster.Is(cluster.APIObjects{Leases: cluster.Is([]cluster.LeaseState{}), Nodes: cluster.Unknown[[]cluster.NodeState]("forbidden")})
	blind := h
	blind.Node.Objects.OK, blind.Node.Objects.Why = false, "timeout"
	for _, c := range []struct {
		evidence Evidence
		missing  string
	}{
		{Lookup("a", &h, "node.objects.leases"), ""},
		{Lookup("a", &h, "node.objects.leases", "node.objects.workloads?"), ""},
		{Lookup("a", &h, "node.objects.leases", "node.objects.workloads"), "a: node.objects.workloads was not observed"},
		{Lookup("a", &h, "node.objects.leases", "node.objects.nodes?"), "forbidden"},
		{Lookup("a", &blind, "node.objects.leases"), "timeout"},
		{Lookup("a", &h, "node.objects.workloads?"), "nothing was observed"},
		{Lookup("a", &h, "name"), "a: name was not observed"},
		{Read("journal", nil), ""},
		{Read("journal", errors.New("damaged")), "damaged"},
		{Evidence{{}}, "was not observed"},
	} {
		got, why := Pass[Plain](c.evidence), c.evidence.Missing().String()
		if got.Passed() != (c.missing == "") || !strings.Contains(why, c.missing) || !got.Passed() && got != (Result[Plain]{}) {
			t.Errorf("%v: got %s because %q, want the missing evidence %q", c.evidence.Names(), got, why, c.missing)
		}
	}
	if got := Lookup("a", &h, "node.objects", "node.objects", "node.objects.leases").Names(); !slices.Equal(got, []string{"a: node.objects", "a: node.objects.leases"}) {
		t.Errorf("got the names %q", got)
	}
}

func TestCombineKeepsTheWorst(t *testing.T) {
	bestFirst := []Result[Plain]{Skip[Plain](), Pass[Plain](Read("x", nil)), {}, Fail[Plain]()}
	for i, want := range bestFirst {
		if got := Combine(append([]Result[Plain]{want}, bestFirst[:i]...)...); got != want || got.Good() != (i < 2) {
			t.Errorf("got %s (good: %v), want %s", got, got.Good(), want)
		}
		var read Result[Plain]
		if text, _ := want.MarshalText(); read.UnmarshalText(text) != nil || read != want {
			t.Errorf("%s is read as %s", text, read)
		}
	}
	if got := Combine[Plain](); got.Outcome() != Unknown || got.UnmarshalText([]byte("fine")) == nil {
		t.Errorf("got %s without results, or read an invalid word", got)
	}
}
