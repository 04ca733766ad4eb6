package cli

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/run/action"
	"github.com/salvor-project/salvor/internal/workflow/monitor"
)

// TestIntegrationConsoleClusterPage keeps the page open during a recovery in a terminal.
func TestIntegrationConsoleClusterPage(t *testing.T) {
	s := newFixture(t, "majority-lost")
	c := s.console(faults{}, "--allow-actions")
	c.WaitFor("#headline.problem #plan-recovery")
	c.WaitFor("#tier-quorum .problem")
	printed := strings.Join(strings.Fields(s.must(exit.Findings, "diagnose").out), " ")
	for _, part := range []string{"#headline p", "#headline .badge", "#forbidden li"} {
		if shown := strings.TrimSpace(c.Text(part)); shown == "" || !strings.Contains(printed, shown) {
			t.Errorf("the page shows %q, but salvor diagnose prints:\n%s", shown, printed)
		}
	}
	c.Capture("overview-outage")

	o := faults{WaitAt: string(action.KindStartMember), Waiting: s.path("waiting")}
	process, finish := s.startPaused(o, s.recoverArgs()...)
	link := fmt.Sprintf(` a[href$="/cases/%s"]`, s.newestCase().Name())
	c.WaitFor("main:not(:has(#next)) #open-case" + link)
	c.Capture("overview-running")

	// Without the case directory, a console finds the case on the hosts, and observes nothing.
	elsewhere := startConsole(t, faults{}, "--config", s.path("salvor.yaml"))
	elsewhere.WaitFor("main:not(:has(.diagram)) #open-case" + link)
	elsewhere.visit("readiness")
	elsewhere.WaitForText("The audit waits")
	elsewhere.Open("about:blank")

	check(t, process.Kill())
	finish()
	c.WaitFor("#stopped-case" + link)
	check(t, os.Remove(o.Waiting))
	s.must(exit.OK, "resume")
	c.WaitFor("main:not(:has(#stopped-case, #plan-recovery)) #topology #tier-quorum .ok")
	c.WaitForText("Leader")
	c.Capture("overview-recovered")

	w := (&session.Session{UI: &console.UI{Out: io.Discard, Err: io.Discard}, Version: "dev", ConfigPath: s.path("salvor.yaml"), Cases: s.path("cases")}).Workflow()
	status, err := monitor.Update(t.Context(), w, monitor.Status{})
	check(t, err)
	if m, _ := status.Facts.Member("m1"); m.Live.Value.HashSkipped == "" {
		t.Errorf("the hash of m1 was not skipped: %+v", status.Facts.Hosts)
	}
}
