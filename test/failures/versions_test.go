package failures

import (
	"os"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/wait"
)

// TestIntegrationVersions: releases that are dangerous, and releases that are mixed.
func TestIntegrationVersions(t *testing.T) {
	l := newLab(t).of(etcds.V3_5_4, "m1", "m2", "m3").up()
	l.eventually(diagnose.VersionHazard)
	l.kill("m1", "m2", "m3")
	l.of(etcds.V3_5_21, "m1", "m2", "m3").up()
	l.under("").with(diagnose.VersionRace).eventually(diagnose.VersionZombies, diagnose.VersionHazard)
	l.kill("m3")
	l.of(etcds.V3_6, "m3").start("m3")
	l.serving(3)
	l.eventually(diagnose.VersionsMixed)
	for _, n := range []string{"m1", "m2"} {
		l.kill(n)
		l.of(etcds.V3_6, n).start(n)
	}
	l.serving(3)
	wait.For(t, "the cluster version 3.6", func() bool { return strings.Contains(l.mustCtl("m1", "endpoint", "status"), "3.6.0") })
	l.kill("m3")
	l.must(os.Truncate(l.member("m3").Run.Process.Log, 0))
	l.of(etcds.V3_5_21, "m3").start("m3")
	l.ended("m3")
	l.shows(diagnose.EtcdDowngrade)
}
