package redact_test

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/redact"
)

func TestConfigWithholdsOnlySecrets(t *testing.T) {
	env := []string{"DB_PASSWORD=hunter2", "ETCD_DISCOVERY_PASSWORD=hunter2", "HTTPS_PROXY=http://me:hunter2@proxy:3128",
		"ETCD_AUTH_TOKEN=jwt,priv-key=/k,sign-method=RS256", "ETCD_KEY_FILE=server.key", "ETCD_PEER_CLIENT_CERT_AUTH=true", "ETCD_INITIAL_CLUSTER_TOKEN=prod", "GOGC=50"}
	cfg := cluster.Config{Members: []cluster.Member{{Name: "m", Run: cluster.Supervisor{Process: &cluster.Process{Env: slices.Clone(env)}}}}}
	stored := redact.Config(redact.Config(cfg))
	if got, want := redact.Withheld(stored.Members[0]), []string{"DB_PASSWORD", "ETCD_DISCOVERY_PASSWORD", "HTTPS_PROXY"}; !slices.Equal(got, want) {
		t.Errorf("withheld %v, want %v", got, want)
	}
	if got := redact.Restore(stored, cfg).Members[0].Run.Process.Env; !slices.Equal(got, env) {
		t.Errorf("restored %v, want %v", got, env)
	}
	cfg.Members[0].DataDir = "/of/another/cluster"
	if got := redact.Withheld(redact.Restore(stored, cfg).Members[0]); len(got) != 3 {
		t.Errorf("with another member's values: withheld %v, want all three", got)
	}
}
