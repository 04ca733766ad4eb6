package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/internal/base/inuse"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/test/wait"
)

// pauseBeforeSwap pauses a recovery when the members are stopped and their data is still in place.
func (s *fixture) pauseBeforeSwap() faults {
	return faults{WaitAt: string(action.KindSetAside), Waiting: s.path("waiting")}
}

// checkLockOwnerLeadsSession checks that the terminal's Ctrl-C and hangup cannot reach the coordinator.
func (s *fixture) checkLockOwnerLeadsSession() {
	s.t.Helper()
	b, err := os.ReadFile(filepath.Join(s.cluster.Config().Hosts[0].StatePath(), "lock"))
	check(s.t, err)
	var owner transport.Owner
	check(s.t, json.Unmarshal(b, &owner))
	if session, err := unix.Getsid(owner.PID); session != owner.PID {
		s.t.Errorf("process %d is in session %d (%v), want its own", owner.PID, session, err)
	}
}

// submitForm posts a form from the current page, and checks the response.
func (c *webConsole) submitForm(url, form string, status int, text string) {
	c.t.Helper()
	got := fmt.Sprint(c.Eval(fmt.Sprintf(`fetch(%q, {method: "POST", body: new URLSearchParams(%q)}).then(async r => r.status + await r.text())`, url, form)))
	if !strings.HasPrefix(got, fmt.Sprint(status)) || !strings.Contains(got, text) {
		c.t.Fatalf("POST %s: want status %d and %q, got %s", form, status, text, got)
	}
}

// pressCtrlC interrupts the console's whole process group, as a terminal does, and waits for its exit.
func (c *webConsole) pressCtrlC() {
	c.t.Helper()
	check(c.t, unix.Kill(-c.process.Pid, unix.SIGINT))
	check(c.t, c.stop(unix.Signal(0)))
}

func (c *webConsole) answerPlan(word string) {
	c.t.Helper()
	c.Type("#approve [name=confirm]", word)
	c.Click("#approve button")
}

func TestIntegrationConsoleRecovery(t *testing.T) {
	s := newFixture(t, "majority-lost")
	pause := s.pauseBeforeSwap()
	c := s.console(pause, "--allow-actions")

	c.Click("#plan-recovery")
	c.WaitFor("#approve")
	canceled := s.load().Name
	c.Click("#cancel button")
	c.WaitForText("plan was canceled")
	s.checkLocksReleased()

	c.Click("#again button")
	id, job := c.Text("#plan-id"), c.URL()
	c.visit("cluster")
	c.WaitFor("main:has(#headline #loss):not(:has(#plan-recovery))")
	c.Click("#open-plan a")
	c.WaitFor("#approve")
	c.submitForm(c.base+"/cases/plan", "operation=apply&case="+s.load().Name, http.StatusOK, id)
	approval := "confirm=yes&plan=" + id
	c.Capture("cases-plan")
	c.submitForm(c.base+"/cases/plan", "operation=recover", http.StatusOK, id)
	c.submitForm(c.base+"/cases/plan", "operation=restore&source=vault:newest", http.StatusConflict, "Nothing was started")
	c.submitForm(job+"/approve", "confirm=yes&plan=0123", http.StatusOK, "")
	c.WaitForText("is not for plan")
	c.answerPlan("y")
	c.WaitForText("type yes in full")
	c.WaitFor("#approval:has(#rejected) [name=confirm]:focus")

	links := c.newLinks()
	c.signIn(links.ReadOnly)
	c.visit("cases")
	c.Click("#open-plan a")
	if c.Text("#plan-id") != id || strings.Contains(c.HTML(), "<form") {
		t.Errorf("a read-only session must see plan %s without a form:\n%s", id, c.HTML())
	}
	for _, url := range []string{job + "/approve", job + "/cancel", c.base + "/cases/plan"} {
		c.submitForm(url, approval+"&operation=recover", http.StatusForbidden, "read-only")
	}
	if journal := s.load().Journal; len(journal) > 0 {
		t.Fatalf("the plan began without approval: %+v", journal)
	}

	c.signIn(links.Actions)
	c.Open(job)
	c.answerPlan("yes")
	c.WaitFor("#lanes rect")
	wait.For(t, "the run to pause", func() bool { return exists(pause.Waiting) })
	was := s.originals(s.load())
	c.submitForm(job+"/approve", approval, http.StatusOK, `id="progress"`)
	c.submitForm(job+"/cancel", "", http.StatusOK, `id="progress"`)
	c.pressCtrlC()
	c = s.console(faults{}, "--allow-actions")
	c.visit("cases/" + s.load().Name)
	c.WaitFor("#progress.running")
	check(t, os.Remove(pause.Waiting))
	c.WaitFor("#verdict.ok")
	c.WaitForText("salvor case cleanup")
	c.submitForm(c.base+"/cases/plan", "operation=apply&case="+s.load().Name, http.StatusBadRequest, "has already begun")
	c.Capture("cases-verdict")
	s.checkRecovered(was)
	if doc := report.Report(s.load(), report.Options{}); doc.Plan != id || len(doc.Runs) != 1 || len(doc.Accepted) != 1 || doc.Accepted[0].Note != "accepted in the web console: loss 0" {
		t.Errorf("plan %s has %d runs and the approvals %+v, want one run of %s, approved in the console", doc.Plan, len(doc.Runs), doc.Accepted, id)
	}

	s.checkLocksReleased()
	c.visit("cases/" + canceled)
	c.WaitForText("has superseded this one")
	c.WaitFor("main:has(#other-cases):not(:has(#apply))")
	c.visit("cases")
	c.WaitFor("#cases .badge.ok")
	c.Capture("cases-list")
}

// TestIntegrationConsoleKilled kills the console before and after the approval of a saved plan that
// loses data.
func TestIntegrationConsoleKilled(t *testing.T) {
	s := newFixture(t, "all-lost")
	s.must(exit.OK, "plan")
	saved, pause := s.load(), s.pauseBeforeSwap()
	review := func() *webConsole {
		c := s.console(pause, "--allow-actions")
		c.visit("cases/" + saved.Name)
		c.Click("#apply button")
		c.WaitFor("#approve")
		return c
	}
	_ = review().stop(os.Kill)
	s.checkLocksReleased()
	review().pressCtrlC()
	s.checkLocksReleased()

	c, lost := review(), fmt.Sprint(saved.Plan.Loss.ToAccept())
	if text := c.Text("#loss"); !strings.HasPrefix(text, "LOSS: at least "+lost) {
		t.Errorf("got %q, want a statement that begins with the loss", text)
	}
	s.checkLockOwnerLeadsSession()
	c.answerPlan("yes")
	c.WaitForText("type " + lost + " in full")
	c.WaitFor("#approval ~ #plan-text:not([open])")
	c.Capture("cases-loss")
	c.answerPlan(lost)
	wait.For(t, "the run to pause", func() bool { return exists(pause.Waiting) })
	was := s.originals(s.load())
	_ = c.stop(os.Kill)
	check(t, os.Remove(pause.Waiting))
	wait.Until(t, "the run to end", func() error {
		if journal := s.load().Journal; inuse.Marked(s.newestCase().Dir) {
			return fmt.Errorf("the last entry of its journal is %+v", journal[len(journal)-1])
		}
		return nil
	})
	s.checkRecovered(was)
}

// TestIntegrationConsoleTellsTheWholeIncident abandons a plan, kills a restore that loses data once its
// data is in place, and recovers again.
func TestIntegrationConsoleTellsTheWholeIncident(t *testing.T) {
	s := newFixture(t, "all-lost")
	s.must(exit.OK, "plan")
	saved := s.load()
	process, finish := s.startPaused(faults{WaitAt: string(action.KindStartMember), Waiting: s.path("waiting")}, s.recoverArgs()...)
	killed := s.load()
	check(t, process.Kill())
	finish()
	s.checkLocksReleased()
	s.must(exit.OK, "recover", "--accept-loss", "unknown")

	c, lost := s.console(faults{}, "--allow-actions"), fmt.Sprintf("at least %d revision", killed.Plan.Loss.Revisions.Value)
	for _, name := range []string{saved.Name, killed.Name, s.load().Name} {
		c.visit("cases/" + name)
		v := views{"banner": c.Text("#lost"), "page": c.Text("#main"), "report": c.downloadReport()}
		v.agree(t, "loss", lost, "banner", "report")
		v.agree(t, "cause", "Root cause: Data dir is gone", "report")
		v.agree(t, "first case", saved.Name, "page", "report")
		for _, offer := range []string{"salvor case resume", "salvor case apply", "Review the plan"} {
			v.deny(t, "next step", offer)
		}
		c.Capture("cases-incident-" + name[len(name)-4:])
	}
	c.visit("cases")
	c.wantIn("#case-"+killed.Name, lost)
	c.wantIn("#case-"+saved.Name, "Superseded")
	c.Capture("cases-incident")
}

// downloadReport returns the text of the report that the current page offers.
func (c *webConsole) downloadReport() string {
	return fmt.Sprint(c.Eval(`fetch(document.querySelector("#download-report").href).then((r) => r.text())
		.then((html) => html.replace(/<style[^]*?<\/style>/g, "").replace(/<[^>]*>/g, ""))`))
}

// TestIntegrationConsoleFollowsTerminal watches a run from its own machine, and from one that has
// only the mirrors on the hosts.
func TestIntegrationConsoleFollowsTerminal(t *testing.T) {
	s := newFixture(t, "majority-lost")
	here, elsewhere := s.console(faults{}), startConsole(t, faults{}, "--config", s.path("salvor.yaml"))
	here.visit("cases")
	here.WaitForText("No cases yet")
	process, finish := s.startPaused(s.pauseBeforeSwap(), s.recoverArgs()...)
	name, was := s.load().Name, s.originals(s.load())
	elsewhere.visit("cases")
	for _, c := range []*webConsole{here, elsewhere} {
		c.Click("#cases tr:has(.badge.running) a")
		c.WaitFor("#progress.running")
		c.WaitFor("#lanes svg:nth-of-type(3) rect")
	}
	elsewhere.WaitForText("mirror on")
	here.Capture("cases-running")

	check(t, process.Kill())
	finish()
	for _, c := range []*webConsole{here, elsewhere} {
		c.WaitForText("the run was interrupted")
		c.WaitForText("salvor case resume " + name)
	}
	here.Capture("cases-interrupted")
	here.visit("cluster")
	here.Click("#stopped-case a")

	s.must(exit.OK, "resume", name)
	here.WaitFor("#verdict.ok")
	elsewhere.WaitForText("All steps are done")
	s.checkRecovered(was)

	s.must(exit.OK, "rollback", name, "--accept-loss", "unknown")
	here.WaitForText("This case was rolled back")
	here.Click("#rollback")
	here.WaitForText("the old directories were restored")
}
