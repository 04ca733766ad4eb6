package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/state"
	"github.com/salvor-project/salvor/lab/tell"
	"github.com/salvor-project/salvor/test/browser"
	"github.com/salvor-project/salvor/test/child"
)

// TestConsole works on a protected cluster in a browser: it undeletes a namespace and recovers from
// lost quorum. The fleet follows the outage through the agents' status. The README's pictures come from it.
func TestConsole(t *testing.T) {
	b := newBench(t)
	b.Setenv("SALVOR_SSH_CONFIG", state.Site().SSHConfig())
	b.Setenv("AWS_ENDPOINT_URL", b.bucket())
	b.kubectl("create namespace shop")
	b.kubectl("-n shop create secret generic database --from-literal=password=swordfish")
	b.kubectl("-n shop create configmap prices --from-literal=tea=3")
	b.kubectl("-n shop create deployment checkout --replicas=0 --image=" + build.WebImage())
	b.run("salvor", "protect", "--host", "cp-1", "--target", "s3://plane/prod?profile=salvor", "--target", "/mnt/backup", "--yes")
	b.ledger.close()
	b.kubectl("delete namespace shop")
	b.kubectl("create configmap release-notes")
	b.kubectl("label node worker-1 rack=7")

	c := b.openConsole()
	c.open("readiness")
	c.Capture("readiness")
	c.open("points")
	c.Click(`#deletions tr[id$="/shop"] a`)
	c.WaitForText("release-notes")
	c.Capture("points")

	c.Click("#undelete-from-point.primary")
	c.WaitFor("#results")
	c.Capture("deleted")
	c.Click(`#results .deleted-name[href*="shop"]`)
	c.Click("#undelete button")
	c.approve("undelete")
	b.kubectl("-n shop get secret/database configmap/prices deployment/checkout")
	b.awaitFleetHealth("healthy")

	b.wipeDataDirs(b.controlPlanes()[1:]...)
	b.awaitFleetHealth("majority-lost")
	c.open("cluster")
	c.WaitFor("#plan-recovery")
	c.Capture("cluster")
	c.Click("#plan-recovery")
	c.approve("recovery")
	b.checkRecovered()
}

// awaitFleetHealth waits until the agents publish a scenario. It reads a copy of salvor.yaml without the keys.
func (b *bench) awaitFleetHealth(scenario string) {
	b.Helper()
	config, err := os.ReadFile(filepath.Join(b.dir, "salvor.yaml"))
	b.must(err)
	dir := b.TempDir()
	b.must(os.WriteFile(filepath.Join(dir, "lab.yaml"), config, 0o600))
	b.until("the fleet to show "+scenario, func() error {
		if out, said, _ := b.try("salvor", "fleet", dir, "-o", "json"); !strings.Contains(out, `"scenario": "`+scenario) {
			return fmt.Errorf("got %s%s", out, said)
		}
		return nil
	})
	table, _, _ := b.try("salvor", "fleet", dir)
	b.Log(table)
}

type webConsole struct {
	*browser.Browser
	t testing.TB
}

// openConsole starts a console that allows actions, and signs in.
func (b *bench) openConsole() webConsole {
	b.Helper()
	builder, err := build.New(tell.New(io.Discard))
	b.must(err)
	b.must(builder.Install(b.ctx, []build.Package{{Name: "chromium", Program: "chromium"}}))
	cmd, _, _ := b.command("salvor", "console", "--verbose=false", "--allow-actions", "-o", "json")
	cmd.Stdout, cmd.Stderr = nil, os.Stderr
	out, err := cmd.StdoutPipe()
	b.must(err)
	b.must(child.Start(b, cmd))
	b.Cleanup(func() {
		_ = cmd.Process.Signal(os.Interrupt)
		_ = cmd.Wait()
	})
	var links struct{ Actions string }
	b.must(json.NewDecoder(out).Decode(&links))
	c := webConsole{browser.Start(b), b}
	c.Open(links.Actions)
	c.Click("#sign-in button")
	c.WaitFor("#main")
	return c
}

// open follows a link of the navigation, and waits until the page has its data.
func (c webConsole) open(section string) {
	link := `.sidebar nav a[href$="/` + section + `"]`
	c.Click(link)
	c.WaitFor(link + "[aria-current]")
	c.WaitFor("main:not(:has(.empty .running))")
}

// approve types the word that the plan asks for, and waits for a passed verification.
func (c webConsole) approve(name string) {
	c.t.Helper()
	c.WaitFor("#approve")
	c.Capture(name + "-plan")
	word := "yes"
	for _, loss := range []string{"unknown", "undetected"} {
		if strings.Contains(c.Text("#approve"), "type "+loss) {
			word = loss
		}
	}
	c.Type("#approve [name=confirm]", word)
	c.Click("#approve button")
	c.WaitFor("#verdict")
	c.Capture(name)
	if c.Eval(`document.querySelector("#verdict").matches(".ok")`) != true {
		c.t.Fatalf("the %s failed:\n%s", name, c.Text("main"))
	}
}
