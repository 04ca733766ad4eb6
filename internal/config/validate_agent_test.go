package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestAgentSettingsAreValidated(t *testing.T) {
	got := fmt.Sprint(Validate(cluster.Config{
		Hosts:  []cluster.Host{{Name: "a", Agent: "[fd00::1]:9380"}, {Agent: "[fd00::1]:9380"}, {Agent: "b"}, {Agent: "0.0.0.0:1"}, {Agent: "b:99999"}},
		Vault:  &cluster.Vault{Targets: []cluster.VaultTarget{{Removable: "/m", Hosts: []string{"a", "a", "z"}}}},
		Backup: &cluster.Backup{PeerKey: "key"},
	}))
	for _, want := range []string{"already has the agent address", `"b" must be`, `"0.0.0.0:1" must be`, `"b:99999" must be`, "only valid with dir", "listed twice", `unknown host "z"`, "peerKey"} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in:\n%s", want, got)
		}
	}
}

func TestAgentAddressMoves(t *testing.T) {
	cfg, err := cluster.Config{Hosts: []cluster.Host{{Agent: "10.0.0.1:9380"}, {Agent: "[fd00::1]:9380"}}}.Moved(cluster.Moves{{From: "10.0.0.1", To: "10.1.0.1"}, {From: "fd00::1", To: "fd01::1"}})
	if err != nil || cfg.Hosts[0].Agent != "10.1.0.1:9380" || cfg.Hosts[1].Agent != "[fd01::1]:9380" {
		t.Errorf("got %+v, %v", cfg.Hosts, err)
	}
}
