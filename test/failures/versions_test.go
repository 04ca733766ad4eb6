package failures

import (
	"os"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/wait"
)

// The cluster runs releases with known bugs, mixed releases, and an unsupported downgrade.
func TestIntegrationVersions(t *testing.T) {
	l := newLab(t).useVersion(etcds.V3_5_4, "m1", "m2", "m3").up()
	l.eventually(rules.VersionHazard)
	l.kill("m1", "m2", "m3")
	l.useVersion(etcds.V3_5_21, "m1", "m2", "m3").up()
	l.withCause("").withFindings(rules.VersionRace).eventually(rules.VersionZombies, rules.VersionHazard)
	l.kill("m3")
	l.useVersion(etcds.V3_6, "m3").start("m3")
	l.serving(3)
	l.eventually(rules.VersionsMixed)
	for _, n := range []string{"m1", "m2"} {
		l.kill(n)
		l.useVersion(etcds.V3_6, n).start(n)
	}
	l.serving(3)
	wait.For(t, "the cluster version 3.6", func() bool { return strings.Contains(l.mustCtl("m1", "endpoint", "status"), "3.6.0") })
	l.kill("m3")
	l.must(os.Truncate(l.member("m3").Run.Process.Log, 0))
	l.useVersion(etcds.V3_5_21, "m3").startAsConfigured("m3")
	l.awaitExit("m3")
	l.wantFinding(rules.EtcdDowngrade)
}
