package healer

import (
	"fmt"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

func TestFilesFromBeforeAnUpgradeOrARotationAreOutdated(t *testing.T) {
	command := func(version, key string) bundle.Command {
		return bundle.Command{Image: "api:" + version, Argv: []string{"api", "--service-account-signing-key-file=k"},
			File: func(path string) []byte { return map[string][]byte{"k": []byte(key)}[path] }}
	}
	for _, c := range []struct{ backedUp, key, running, want string }{
		{"v1.3.0", "a", "v1.3.7", "[]"}, {"v1.3.0", "a", "", "[]"},
		{"v1.4.0", "a", "", "[version]"}, {"v1.3.0", "a", "v1.30.0", "[version]"}, {"v1.3.0", "b", "v1.3.0", "[service-account-signing-key-file]"},
	} {
		f := cluster.Facts{Hosts: []cluster.HostFacts{{}}}
		f.Hosts[0].Node.APIServers = []cluster.APIServer{{Version: c.running}}
		if got := fmt.Sprint(outdatedSettings(command("v1.3.0", "a"), command(c.backedUp, c.key), f)); got != c.want {
			t.Errorf("%+v: got %s, want %s", c, got, c.want)
		}
	}
}
