package mistakes

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/test/child"
	"github.com/salvor-project/salvor/test/wait"
)

// memory is what the operator remembers.
type memory struct {
	// ran are the cases that have begun, and saved the plans that had not, oldest first.
	ran, saved []string
	// wanted has the data that the operator asked a case for, if not the best.
	wanted map[string]writes
	last   command
	// screen is the output of the last command.
	screen string
	// interrupted is true if a command was killed since the operator last followed the advice.
	interrupted bool
}

// command is a command line without its approval.
type command struct {
	args []string
	// wanted is the data that the operator asks for, or nil for the best.
	wanted writes
}

// is reports whether the command begins with these words.
func (c command) is(words string) bool {
	return strings.HasPrefix(strings.Join(c.args, " ")+" ", words+" ")
}

const stoppedForOperator = 20

// output is the result of a run. The code is -1 after SIGKILL.
type output struct {
	screen string
	code   int
}

// operate runs the command of an event, if the life has had what it refers to.
func (w *world) operate(e Event) {
	if c := w.commandOf(e); c.args != nil {
		w.attempt(e, c)
	}
}

func (w *world) commandOf(e Event) command {
	var rebuild []string
	if e.RebuildOne {
		rebuild = []string{"--rebuild", "one"}
	}
	p, hasPoint := pick(w.points, e.Which)
	switch e.Do {
	case doRecover:
		return command{args: append([]string{"recover"}, rebuild...)}
	case doRestore:
		if !hasPoint {
			return command{}
		}
		return command{append(p.restoreArgs(), rebuild...), p.has}
	case doPlan:
		if hasPoint && w.healthy() {
			return command{p.restoreArgs(), p.has} // without an approval, it only saves its plan
		}
		return command{args: []string{"case", "plan"}}
	case doApply:
		return w.caseCommand(e, w.memory.saved)
	case doResume, doRollback, doCleanup:
		return w.caseCommand(e, w.memory.ran)
	case doAgain:
		return w.memory.last
	case doPrinted:
		return w.suggestion(e)
	}
	w.Fatalf("unknown event %q", e.Do)
	return command{}
}

func (p point) restoreArgs() []string {
	if revision, ok := strings.CutPrefix(p.source, "vault:newest@"); ok {
		return []string{"recover", "--revision", revision}
	}
	return []string{"restore", p.source}
}

func (w *world) caseCommand(e Event, cases []string) command {
	name, ok := pick(cases, e.Which)
	if !ok {
		return command{}
	}
	c := command{[]string{"case", e.Do, name}, w.memory.wanted[name]}
	if e.Do == doRollback {
		c.wanted = writes{} // whatever was there before
	}
	if e.Do == doResume && e.Which == 0 {
		c.args = c.args[:2]
	}
	return c
}

var (
	printedFlag = regexp.MustCompile(`--accept-loss (\d+|unknown|undetected)|--yes`)
	nextCommand = regexp.MustCompile(`(?m)^ *Next: (salvor .*)`)
	// changesData matches a command that acts, and has no placeholder such as CASE.
	changesData = regexp.MustCompile(`^salvor (recover|restore|case (plan|apply|resume|rollback))( \S*[^A-Z\s]\S*)*$`)
)

// attempt runs a command with the event's approval, and has it judged.
func (w *world) attempt(e Event, c command) output {
	wasHealthy := w.healthy()
	args := c.args
	// With --yes at once, a plan without a loss takes one run instead of two. A resume has its approval.
	if e.Flag != "" && !c.is("case resume") && !c.is("case plan") {
		args = slices.Concat(args, []string{flagYes})
	}
	out := w.run(e, args...)
	if flag := approvalFlag(out); flag != "" && (e.Flag == flagPrinted || e.Flag == flag) && !slices.Contains(args, flag) {
		// The approval of a cleanup is about old copies, not about what the cluster serves.
		if limit, ok := strings.CutPrefix(flag, "--accept-loss "); ok && !c.is("case cleanup") {
			w.judge.approve(limit, out.screen, c.wanted)
		}
		out = w.run(e, slices.Concat(c.args, strings.Fields(flag))...)
	}
	w.remember(e, c, out)
	w.review(c, out, wasHealthy)
	if c.is("recover") && out.code == 0 && w.healthy() {
		w.checkStatus(e)
	}
	return out
}

// approvalFlag returns the flag that a command asks for, or "".
func approvalFlag(out output) string {
	_, hint, _ := strings.Cut(out.screen, "\nsalvor: ")
	if out.code != stoppedForOperator {
		return ""
	}
	return printedFlag.FindString(flat(hint))
}

// review shows the judge what a command has said and done.
func (w *world) review(c command, out output, wasHealthy bool) {
	patience := electionTime
	if out.code == 0 && !c.is("case plan") && (wasHealthy || !c.is("case rollback") && !c.is("case cleanup")) {
		patience = wait.StallLimit
	}
	w.observe(true, patience)
	if c.is("case cleanup") {
		w.judge.outage(false)
	}
	if out.code != 0 {
		return
	}
	if wasHealthy && !w.healthy() {
		w.judge.checkBroken(out.screen, w.serving)
	}
	if !w.healthy() || c.is("case cleanup") || c.is("case plan") {
		return
	}
	w.judge.checkText("the screen", out.screen)
	if path := reportPath.FindString(out.screen); path != "" {
		report, err := os.ReadFile(path)
		w.check(err)
		summary, _, _ := strings.Cut(string(report), "\n## Details")
		w.judge.checkText("the report", summary)
		w.judge.endIncident()
	}
}

func (w *world) casesDir(e Event) string {
	if e.Elsewhere {
		return w.path("cases-elsewhere")
	}
	return w.path("cases")
}

// remember notes a command, and the cases that it has created or begun.
func (w *world) remember(e Event, c command, out output) {
	m := &w.memory
	m.last, m.screen = c, out.screen
	plans, err := filepath.Glob(filepath.Join(w.casesDir(e), "*", "plan.json"))
	w.check(err)
	for _, plan := range plans {
		dir := filepath.Dir(plan)
		name := filepath.Base(dir)
		if _, known := m.wanted[name]; !known {
			m.wanted[name] = c.wanted
		}
		journal, _ := os.ReadFile(filepath.Join(dir, journalFile)) // a saved plan has none
		switch {
		case slices.Contains(m.ran, name):
		case strings.Contains(string(journal), `"began"`):
			m.ran = append(m.ran, name)
		case !slices.Contains(m.saved, name):
			m.saved = append(m.saved, name)
		}
	}
}

// run runs Salvor once, and kills it if the event says so.
func (w *world) run(e Event, args ...string) output {
	w.check(os.MkdirAll(w.casesDir(e), 0o700))
	cmd, screen, _ := w.salvor(append([]string{"--cases", w.casesDir(e)}, args...)...)
	cmd.Stderr = screen
	started, watched := make(chan struct{}), make(chan struct{})
	stopWatching := func() {}
	if e.Kill != "" {
		watch, err := watchJournals(w.casesDir(e))
		w.check(err)
		stopWatching = func() { watch.close(); <-watched }
		go func() {
			defer close(watched)
			if <-started; watch.await(e) {
				_ = cmd.Process.Signal(e.signal()) // it may have exited
			}
		}()
	}
	w.check(child.Start(w.TB, cmd))
	close(started)
	_ = cmd.Wait() // the exit code says more
	stopWatching()
	out := output{screen.String(), cmd.ProcessState.ExitCode()}
	w.note("$ salvor %s: exit %d\n%s", strings.Join(args, " "), out.code, out.screen)
	if e.Kill != "" && out.code != 0 && out.code != stoppedForOperator {
		w.memory.interrupted = true
		time.Sleep(300 * time.Millisecond) // for a member that Salvor has just signaled or started
	}
	return out
}

func (e Event) signal() syscall.Signal {
	if e.Term {
		return syscall.SIGTERM
	}
	return syscall.SIGKILL
}

// suggestion returns the command that the last screen suggests, or else the one that a diagnosis does.
func (w *world) suggestion(e Event) command {
	screen := w.memory.screen
	for _, m := range slices.Concat(hintedCommand.FindAllStringSubmatch(screen, -1), nextCommand.FindAllStringSubmatch(screen, -1)) {
		if changesData.MatchString(m[1]) {
			return command{args: arguments(m[1])}
		}
	}
	return w.diagnosedNext(e)
}

// diagnosedNext returns the next command of a diagnosis, once its advice is no longer to wait.
func (w *world) diagnosedNext(e Event) command {
	var d diagnosis
	for range wait.Attempts() {
		cmd, stdout, stderr := w.salvor("--cases", w.casesDir(e), "diagnose", "-o", "json")
		_ = cmd.Run() // it exits with 3 if it finds a problem
		d = diagnosis{}
		if err := json.Unmarshal([]byte(stdout.String()), &d); err != nil {
			w.Fatalf("diagnose: %v\n%s", err, stderr)
		}
		w.note("diagnosis: %s, next `%s`", d.Scenario, d.Next)
		if !d.advisesWaiting() {
			break
		}
		time.Sleep(10 * time.Second)
	}
	if !changesData.MatchString(d.Next) {
		return command{args: []string{"recover"}}
	}
	return command{args: arguments(d.Next)}
}

// maxAttempts is how many commands the operator follows. An earlier case may have to be finished first.
const maxAttempts = maxCommands + 2

// follow runs `salvor recover` and then what Salvor suggests, with the flags that it asks for.
func (w *world) follow(e Event) {
	if inDoubt := w.memory.interrupted || len(w.judge.setBack) > 0; w.healthy() && !inDoubt {
		return
	}
	e.Flag, w.memory.interrupted = flagPrinted, false
	c := command{args: []string{"recover"}}
	var tried []string
	for range maxAttempts {
		out := w.attempt(e, c)
		if out.code == 0 && w.healthy() {
			return
		}
		line := strings.Join(c.args, " ")
		if slices.Contains(tried, line) {
			c = w.diagnosedNext(e) // the hint has not helped
		} else {
			c = w.suggestion(e)
		}
		tried = append(tried, line)
	}
	if len(w.places()) > 0 {
		w.fail(ruleReachable, fmt.Sprintf("the members %v serve after %q", w.serving, tried))
	}
}

// checkStatus asks for the status of a cluster that went back, and in which `recover` finds nothing to do.
func (w *world) checkStatus(e Event) {
	if len(w.judge.setBack) == 0 {
		return
	}
	if out := w.run(Event{Elsewhere: e.Elsewhere}, "status"); out.code == 0 || !wentBack.MatchString(flat(out.screen)) {
		w.judge.checkAllClear("after `recover`, `status`")
	}
}

var wentBack = regexp.MustCompile(`(?i)newer|revert|history|earlier state|went back|set back`)
