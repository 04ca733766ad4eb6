package report_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/report"
)

func TestUnreachedNodesAreNamedAndHideNoFailure(t *testing.T) {
	sound := func() *stories.World { return stories.HealthyControlPlane().WithPrograms().WithWorkloads() }
	for name, c := range map[string]struct {
		world   *stories.World
		verbose bool
		want    string
	}{
		"the line":    {sound(), false, `\? Not tested: traffic from other nodes to pods on hm2, hm3,\s+worker-1`},
		"the table":   {sound(), true, `hm1( +✓)+\n +· hm2( +✓)+ +\?\n`},
		"DNS crashes": {sound().DNSCrashes(), false, `hm2( +✓)+ +✗\n`},
	} {
		var out strings.Builder
		err := report.Diagnosis(&out, diagnose.Diagnose(c.world.Facts), c.world.Facts, report.Options{Verbose: c.verbose})
		if err != nil || !regexp.MustCompile(c.want).MatchString(out.String()) {
			t.Errorf("%s: got %v and\n%s\nwant %s", name, err, &out, c.want)
		}
	}
}
