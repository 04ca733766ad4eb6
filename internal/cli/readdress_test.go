package cli

import (
	"os"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/test/wait"
)

func TestIntegrationAPlanKeepsItsReaddress(t *testing.T) {
	k := newVaultFixture(t)
	const moves = "192.0.2.1=192.0.2.2"
	k.configure(func(c *cluster.Config) { c.Backup.Listen = "192.0.2.1:9379" })
	planned := func() string {
		check(t, k.cluster.KillAll())
		k.must(exit.OK, "plan", "--readdress", moves)
		return k.newestCase().Name()
	}

	stale := planned()
	check(t, k.cluster.Start(wait.Context(t)))
	k.must(exit.Stale, "apply", stale, "--yes").wantStderr(t, "`salvor recover --readdress "+moves+"`")

	k.must(exit.OK, "apply", planned(), "--yes")
	if text, err := os.ReadFile(k.path("salvor.yaml")); err != nil || !strings.Contains(string(text), "192.0.2.2:9379") {
		t.Errorf("after apply, salvor.yaml lacks the new address (%v):\n%s", err, text)
	}
}
