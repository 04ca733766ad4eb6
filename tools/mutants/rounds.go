package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

// notes is the environment variable that names the directory in which test runs share state: the
// duration of each test, and the test that killed the last mutation.
const notes = "MUTANTS_NOTES"

// errLate reports that no test failed, but some timed out.
var errLate = errors.New("the tests timed out")

// round is a group of tests that run together, and their duration on unmutated code.
type round struct {
	tests []string
	took  time.Duration
}

// timesOf parses the duration of each test from `go test -v` output. A test's own time excludes its
// parallel subtests, so the sum of the subtests is used if it is larger.
func timesOf(said string) map[string]time.Duration {
	own, parts := map[string]time.Duration{}, map[string]time.Duration{}
	for _, m := range regexp.MustCompile(`(?m)^ *--- PASS: ([^/ ]+)(/\S*)? \((\S+)\)$`).FindAllStringSubmatch(said, -1) {
		d, _ := time.ParseDuration(m[3])
		if m[2] == "" {
			own[m[1]] = d
		} else {
			parts[m[1]] += d
		}
	}
	for name, d := range own {
		own[name] = max(d, parts[name])
	}
	return own
}

// rounds orders the tests to kill a mutation early: first the test that killed the previous one, then
// the fastest. Tests of similar duration run together, because many of them mostly wait.
func rounds(times map[string]time.Duration, last string) []round {
	var out []round
	if d, ok := times[last]; ok {
		out = append(out, round{[]string{last}, d})
	}
	limit := time.Duration(-1)
	for _, name := range slices.SortedFunc(maps.Keys(times), func(a, b string) int { return cmp.Or(cmp.Compare(times[a], times[b]), cmp.Compare(a, b)) }) {
		if name == last {
			continue
		}
		if times[name] > limit {
			limit = max(3*times[name], 100*time.Millisecond)
			out = append(out, round{})
		}
		r := &out[len(out)-1]
		r.tests, r.took = append(r.tests, name), r.took+times[name]
	}
	// If the fastest round is shorter than the previous killer, run it first.
	if len(out) > 1 && out[0].tests[0] == last && out[1].took < out[0].took {
		out[0], out[1] = out[1], out[0]
	}
	return out
}

// inRounds runs the tests of the packages in the directories pkgs until one fails. The quick tests of all packages
// come before the slow ones of any, and a package's tests are built only when their turn comes.
func inRounds(goCommand, dir string, pkgs ...string) error {
	said, err := os.ReadFile(filepath.Join(dir, "times"))
	if err != nil {
		return err
	}
	programs := make([]string, len(pkgs))
	last, _ := os.ReadFile(filepath.Join(dir, "last")) // missing until a mutation has been killed
	var late error
	for _, r := range rounds(timesOf(string(said)), string(last)) {
		for i, pkg := range pkgs {
			if programs[i] == "" {
				programs[i] = filepath.Join(dir, fmt.Sprint("test-", os.Getpid(), "-", i))
				defer os.Remove(programs[i])
				if err := command(context.Background(), pkg, goCommand, "test", "-c", "-o", programs[i], "."); err != nil {
					return err
				}
			}
			out, err := r.run(programs[i], pkg)
			if m := regexp.MustCompile(`(?m)^--- FAIL: (\S+)`).FindSubmatch(out); m != nil {
				return errors.Join(fmt.Errorf("%s fails", m[1]), os.WriteFile(filepath.Join(dir, "last"), m[1], 0o600))
			}
			if errors.Is(err, errLate) {
				late = err
			} else if err != nil {
				return err
			}
		}
	}
	return late
}

// run runs a round with a generous timeout, to allow for a busy host, and then kills any processes
// that it left behind.
func (r round) run(program, pkg string) ([]byte, error) {
	interrupted, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	ctx, cancel := context.WithTimeout(interrupted, time.Minute+5*r.took)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, "-test.failfast", "-test.run=^("+strings.Join(r.tests, "|")+")$",
		fmt.Sprint("-test.short=", slices.Contains(strings.Fields(os.Getenv("GOFLAGS")), "-short")), fmt.Sprint("-test.timeout=", 2*time.Minute+5*r.took))
	cmd.Dir, cmd.SysProcAttr, cmd.WaitDelay = pkg, &syscall.SysProcAttr{Setpgid: true}, time.Second
	out, err := cmd.CombinedOutput()
	if cmd.Process != nil {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // usually no process is left
	}
	switch {
	case interrupted.Err() != nil:
		return out, interrupted.Err()
	case ctx.Err() != nil:
		return out, errLate
	case errors.Is(err, exec.ErrWaitDelay):
		return out, nil
	}
	return out, err
}
