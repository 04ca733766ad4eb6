package action

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// An action stays on its host as long as that host remains.
func TestAdapt(t *testing.T) {
	left := Remaining{Case: "case", Quorum: 2, FirstAPIHost: "b", LostNodes: map[string]bool{"a": true},
		Members:    []cluster.Member{{Name: "m2", Host: "b"}, {Name: "m3", Host: "c"}},
		APIServers: []cluster.Node{{Host: "b", API: "B"}, {Host: "c", API: "C"}}}
	for _, x := range []struct {
		planned, want Action
		from, to      string
	}{
		{AwaitQuorum{Member: "m1", Voters: 3}, AwaitQuorum{Member: "m2", Voters: 2}, "a", "b"},
		{AwaitQuorum{Member: "m3", Voters: 3}, AwaitQuorum{Member: "m3", Voters: 2}, "c", "c"},
		{Canary{Through: "m1", Members: []string{"m1", "m3"}}, Canary{Through: "m2", Members: []string{"m3"}}, "a", "b"},
		{AwaitNodes{Nodes: []string{"a", "c"}, APIServers: 3}, AwaitNodes{Nodes: []string{"c"}, APIServers: 2, URLs: []string{"B", "C"}}, "a", "b"},
		{AwaitBalancer{}, AwaitBalancer{APIServers: []string{"B", "C"}}, "c", "c"},
		{Cordon{}, Cordon{}, "a", "b"},
		{StartCanary{}, StartCanary{}, "a", "b"},
		{EndCanary{}, EndCanary{}, "a", "b"},
		{WalkCanary{}, WalkCanary{}, "a", "a"},
		{AwaitAPI{}, AwaitAPI{Canary: "case"}, "b", "b"},
	} {
		if got, host := Adapt(x.planned, x.from, left); !cmp.Equal(got, x.want) || host != x.to {
			t.Errorf("%+v on %s became %+v on %s, want %+v on %s", x.planned, x.from, got, host, x.want, x.to)
		}
		if got, host := Adapt(x.planned, x.from, Remaining{}); !cmp.Equal(got, x.planned) || host != x.from {
			t.Errorf("with nothing missing, %+v on %s became %+v on %s", x.planned, x.from, got, host)
		}
	}
}

// The message ID depends on the action's fields, and survives a JSON round trip.
func TestActionJSONRoundTrip(t *testing.T) {
	for key, a := range map[string]Action{
		"action.await-api-write":   AwaitAPI{Canary: "case"},
		"action.mend-start-undone": CorrectStartup{Original: "case"},
		"action.salvage-alone":     Salvage{DB: "db"},
		"action.set-aside-log":     SetAside{LogFiles: true},
	} {
		b, err := json.Marshal(a)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := Decode(a.Kind(), b); err != nil || !cmp.Equal(got, a) || got.Text().Key != key {
			t.Errorf("%s: got %+v, %v; want %+v", key, got, err, a)
		}
	}
}
