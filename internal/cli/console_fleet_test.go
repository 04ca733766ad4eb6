package cli

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/workflow/fleet"
	"github.com/salvor-project/salvor/internal/workflow/status"
	"github.com/salvor-project/salvor/test/fleets"
)

func TestIntegrationConsoleFleet(t *testing.T) {
	t.Parallel()
	f := fleets.New(t)
	bucket := f.Bucket("vault", "")
	outage, expiring, marked := fleets.Healthy("prod-eu", 0), fleets.Healthy("staging", 0), fleets.Healthy("store-00", 0)
	outage.Report.Health = status.Health{Check: status.Check{State: status.Problem, Text: i18n.Verbatim("etcd has lost quorum.")}, Scenario: diagnose.MajorityLost}
	expiring.Report.Certificates = status.Certificates{Expires: time.Now().Add(20 * 24 * time.Hour),
		Check: status.Check{State: status.Remark, Text: i18n.Textf("next expiry in %s (%s on %s)", "19d", "apiserver.crt", "cp-2")}}
	marked.Agent = "<b>agent</b>"
	for _, d := range []fleet.Document{outage, expiring, marked, fleets.Healthy("edge-osaka", 47*time.Minute)} {
		f.Add(d, bucket)
	}
	for i := 1; i < 56; i++ {
		f.Add(fleets.Healthy(fmt.Sprintf("store-%02d", i), time.Duration(i*17%60)*time.Second), bucket)
	}
	slow, respond := f.Bucket("slow", ""), make(chan struct{})
	slow.S3.Endpoint = "http://" + f.Server.Proxy(t, func(_ http.ResponseWriter, r *http.Request) bool {
		select {
		case <-respond:
		case <-r.Context().Done():
		}
		return false
	})
	f.Configure("new-site", slow)

	c := startConsole(t, faults{}, f.Dir)
	c.WaitFor("#cluster-prod-eu:first-child .badge.problem")
	close(respond)
	c.WaitForText("no status yet")
	c.WaitFor("#cluster-new-site .fleet-blank")
	c.WaitForText("majority of disks lost")
	c.WaitForText("6 days ago")
	c.WaitForText("Clusters that need attention: 3 of 60")
	if got := c.Text("#cluster-edge-osaka"); !strings.Contains(got, "silent") || strings.Contains(got, "healthy") {
		t.Errorf("got the row %q for an old status, want it silent and not healthy", got)
	}
	c.Capture("fleet-list")
	c.Click("#details-store-00 summary")
	c.WaitForText(marked.Agent)
	c.Click("a[rel=next]")
	c.WaitFor("#cluster-store-55:last-child")
	c.Click(`.fleet-figure a[href$=remark]`)
	c.WaitFor("#cluster-staging:only-child")
	c.visit("fleet?page=99")
	c.WaitForText("Page 2 of 2")
	c.Type("input[name=q]", "PROD")
	c.Click("#fleet-filter button")
	c.WaitFor(`#cluster-prod-eu:only-child a[href$="/c/prod-eu/cluster"]`)

	c.visit("c/staging/cases")
	c.wantIn(".cluster-name", "staging")
	check(t, os.WriteFile(filepath.Join(f.Dir, "broken.yaml"), []byte("cluster: [\n"), 0o600))
	if got := c.Eval(`fetch("../broken/cluster").then(async (r) => r.status + await r.text())`).(string); !strings.HasPrefix(got, "400") || !strings.Contains(got, "then reload this page") {
		t.Errorf("an invalid salvor.yaml: got %s, want 400 with advice", got)
	}
	check(t, os.Remove(filepath.Join(f.Dir, "broken.yaml")))

	cmd := exec.Command("/proc/self/exe", "fleet", f.Dir, "--verbose=false", "--budget", "2m")
	cmd.Env = append(os.Environ(), faultsEnv+"={}")
	out, _ := cmd.Output()
	t.Logf("salvor fleet:\n%s", out)
	if bytes.Count(out, []byte("\n")) > 24 || !bytes.Contains(out, []byte("2 not safe, 1 unknown, 57 safe")) {
		t.Error("want the same figures as on the page, on one screen")
	}
}
