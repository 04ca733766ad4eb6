package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/monitor"
	"github.com/salvor-project/salvor/test/wait"
)

// TestIntegrationConsoleClusterPage keeps the page open during a recovery in a terminal.
func TestIntegrationConsoleClusterPage(t *testing.T) {
	s := newFixture(t, "majority-lost")
	c := s.console(faults{}, "--allow-actions")
	c.WaitFor("#headline.problem #plan-recovery")
	c.WaitFor("#tier-quorum .problem")
	printed := strings.Join(strings.Fields(s.must(exit.Findings, "diagnose").out), " ")
	for _, part := range []string{"#headline p", "#forbidden li"} {
		if shown := strings.TrimSpace(c.Text(part)); shown == "" || !strings.Contains(printed, shown) {
			t.Errorf("the page shows %q, but salvor diagnose prints:\n%s", shown, printed)
		}
	}
	c.wantIn("#headline .badge", "data recoverable from surviving disks")
	c.Capture("overview-outage")
	c.visit("readiness")
	c.WaitFor("#audit time")
	c.visit("cluster")
	c.WaitFor("#plan-recovery")

	o := faults{WaitAt: string(action.KindStartMember), Waiting: s.path("waiting")}
	read := s.startLongRead()
	process, finish := s.startPaused(o, s.recoverArgs()...)
	if err := wait.Receive(t, "the read to be canceled", read); !errors.Is(err, monitor.ErrCaseRunning) {
		t.Errorf("the read ended with %v, want it to yield to the case", err)
	}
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
	resumed := time.Now()
	s.must(exit.OK, "resume")
	c.WaitFor("main:not(:has(#stopped-case, #plan-recovery)) #topology #tier-quorum .ok")
	c.WaitForText("Leader")
	c.Capture("overview-recovered")
	c.waitForAuditSince(resumed)

	check(t, os.Remove(s.newestCase().Path(casefile.VerdictFile))) // as after a kill during the verification
	status, err := monitor.Update(t.Context(), s.quietWorkflow("cases"), monitor.Status{})
	check(t, err)
	if !status.Case.Stopped {
		t.Errorf("got %+v, want a case without a verdict to count as unfinished", status.Case)
	}
	if m, _ := status.Facts.Member("m1"); m.Live.Value.HashSkipped == "" {
		t.Errorf("the hash of m1 was not skipped: %+v", status.Facts.Hosts)
	}
}

// waitForAuditSince opens the readiness page, and waits for an audit that did not begin before a time.
func (c *webConsole) waitForAuditSince(since time.Time) {
	c.visit("readiness")
	wait.For(c.t, "a new audit", func() bool {
		return c.Eval(fmt.Sprintf(`Date.parse(document.querySelector("#audit time")?.dateTime) / 1000 >= %d`, since.Unix())) == true
	})
}

// startLongRead starts a background read that lasts until it is canceled. Like a console on another
// machine, it can find a case only on the hosts.
func (s *fixture) startLongRead() <-chan error {
	began, ended := make(chan bool, 1), make(chan error, 1)
	go func() {
		_, err := monitor.Read(s.t.Context(), s.quietWorkflow("elsewhere"), func(ctx context.Context, _ *workflow.Workflow, _ *rpc.Fleet) (bool, error) {
			began <- true
			<-ctx.Done()
			return false, ctx.Err()
		})
		ended <- err
	}()
	wait.Receive(s.t, "the read to begin", began)
	return ended
}
