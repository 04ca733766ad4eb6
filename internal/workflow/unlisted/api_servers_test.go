package unlisted

import (
	"maps"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/rpc"
)

func TestOnlyOurOwnDataLeadsToALogin(t *testing.T) {
	s := APIServerSearch{Fleet: &rpc.Fleet{Config: cluster.Config{
		Hosts: []cluster.Host{{Name: "cp"}}, Moves: cluster.Moves{{From: "192.0.2.11", To: "192.0.2.1"}},
		Kubernetes: cluster.ControlPlane{Nodes: []cluster.Node{{Host: "cp", API: "https://192.0.2.1:6443"}}, GoneAPIServers: []string{"192.0.2.3"}},
	}}}
	leads := Leads{}
	s.addLeads(leads, []string{"192.0.2.1", "192.0.2.2", "192.0.2.3"})
	s.addLeads(leads, []string{"192.0.2.11", "192.0.2.12"}) // the original of a readdressed copy
	if want := (Leads{"192.0.2.2": true, "192.0.2.12": false}); !maps.Equal(leads, want) {
		t.Errorf("got %v, want %v", leads, want)
	}
	if _, left := s.Connect(t.Context(), Leads{"192.0.2.12": false}); len(left) != 1 { // s has no dialer
		t.Errorf("got %v, want the address that was not dialed", left)
	}
}
