package cli

import (
	"testing"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/test/wait"
)

func TestIntegrationOneKeyOfARunningCluster(t *testing.T) {
	k := newVaultFixture(t)
	client, err := k.cluster.Client()
	check(t, err)
	defer client.Close()
	for key, value := range map[string]string{"namespaces/default": "namespace", "configmaps/shop/web": "wanted", "configmaps/shop/web-2": "other"} {
		_, err := client.Put(wait.Context(t), "/registry/"+key, value)
		check(t, err)
	}
	k.waitApplied()
	for key, want := range map[string]string{"configmaps/shop/web": "wanted", "/registry/configmaps/shop/web-2": "other", "namespaces/default": "namespace"} {
		if got := k.must(exit.OK, "snapshot", "get", "live", key, "--raw").out; got != want {
			t.Errorf("%s: got %q, want %q", key, got, want)
		}
	}
	k.must(exit.Error, "snapshot", "get", "live", "configmaps/shop/we").wantStderr(t, "not found")
}
