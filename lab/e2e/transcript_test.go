package e2e

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/engine/plan"
)

// salvorRun is a run of salvor with its default output. It records stdout and stderr together, as a
// terminal shows them.
type salvorRun struct {
	b    *bench
	line string
	pid  int
	// transcript is the path of the file that receives the output.
	transcript string
	ended      chan struct{}
	// code is the exit code once the run has ended, or -1 if it was killed.
	code int
	// stderr is recorded separately only for `salvor backup guard`, whose stdout belongs to its command.
	stderr *bytes.Buffer
}

// salvor runs salvor with space-separated arguments, and logs its transcript. The caller checks the exit code.
func (b *bench) salvor(line string) *salvorRun {
	b.Helper()
	return b.start(strings.Fields(line)...).wait()
}

// start starts salvor in the background. It is killed if the test ends first.
func (b *bench) start(args ...string) *salvorRun {
	b.Helper()
	b.runs++
	file, err := os.Create(filepath.Join(b.dir, fmt.Sprintf("%02d-%s.log", b.runs, args[0])))
	b.must(err)
	cmd, _, said := b.command("salvor", append([]string{"--verbose=false"}, args...)...)
	cmd.Stdout, cmd.Stderr = file, file
	if slices.Contains(args, "guard") { // the extra pipe can reorder lines, so only the guard gets it
		cmd.Stderr = io.MultiWriter(file, said)
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	b.must(cmd.Start())
	r := &salvorRun{b: b, line: strings.Join(args, " "), pid: cmd.Process.Pid, transcript: file.Name(), ended: make(chan struct{}), stderr: said}
	go func() {
		defer close(r.ended)
		defer file.Close()
		_ = cmd.Wait() // the exit code has the result
		r.code = cmd.ProcessState.ExitCode()
	}()
	b.Cleanup(r.kill)
	return r
}

// endsWithin waits for the run to end, for a limited time.
func (r *salvorRun) endsWithin(limit time.Duration) bool {
	select {
	case <-r.ended:
		return true
	case <-time.After(limit):
		return false
	}
}

// wait waits for the run to end, and logs its transcript.
func (r *salvorRun) wait() *salvorRun {
	r.b.Helper()
	<-r.ended
	r.b.Logf("\n$ salvor %s\n%s[exit code %d]", r.line, r.output(), r.code)
	return r
}

// kill kills salvor and its children, unless it has ended.
func (r *salvorRun) kill() {
	select {
	case <-r.ended:
	default:
		_ = syscall.Kill(-r.pid, syscall.SIGKILL)
		<-r.ended
	}
}

// killAfter kills salvor when it has finished a step of the given kind. It returns false if salvor ends first.
func (r *salvorRun) killAfter(journal *journalWatcher, kind string) bool {
	for !r.endsWithin(20 * time.Millisecond) {
		if slices.ContainsFunc(journal.doneSteps(), func(id plan.StepID) bool { return strings.HasPrefix(string(id), kind) }) {
			r.kill()
			return true
		}
	}
	return false
}

// output returns what salvor has printed so far.
func (r *salvorRun) output() string {
	r.b.Helper()
	text, err := os.ReadFile(r.transcript)
	r.b.must(err)
	return string(text)
}

func (r *salvorRun) wantCode(code int) {
	r.b.Helper()
	if r.code != code {
		r.b.Errorf("salvor %s: got exit code %d, want %d", r.line, r.code, code)
	}
}

// mustSucceed ends the test unless the exit code is 0.
func (r *salvorRun) mustSucceed() {
	r.b.Helper()
	if r.code != 0 {
		r.b.Fatalf("salvor %s: got exit code %d, want 0", r.line, r.code)
	}
}

// wantText checks that the output has all the phrases, wherever its lines break.
func (r *salvorRun) wantText(phrases ...string) {
	r.b.Helper()
	text := unwrap(r.output())
	for _, phrase := range phrases {
		if !strings.Contains(text, phrase) {
			r.b.Errorf("salvor %s did not print %q", r.line, phrase)
		}
	}
}

// unwrap replaces each run of white space with one space.
func unwrap(text string) string { return strings.Join(strings.Fields(text), " ") }
