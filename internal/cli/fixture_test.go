package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/demo"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/test/child"
	"github.com/salvor-project/salvor/test/wait"
)

// fixture is a broken cluster with a writer that keeps retrying.
type fixture struct {
	t        testing.TB
	scenario string
	dir      string
	cluster  *demo.Cluster
	writer   *demo.Writer
	after    demo.Aftermath
	// id is the cluster ID before the failure.
	id uint64
	// lock is a host's lock that the test itself holds.
	lock *os.File
	// brief selects the default output. Most tests check details, so they run with --verbose.
	brief bool
	// flags are added to recover. They follow the name of the scenario.
	flags []string
}

// newFixture copies a template cluster, starts a writer, and applies a failure scenario. It retries
// if the scenario fails, which a leader election can cause.
func newFixture(t *testing.T, scenario string) *fixture {
	t.Helper()
	t.Parallel()
	template := takeTemplate(t)
	scenario, flags, _ := strings.Cut(scenario, " ")
	w, err := demo.FindScenario(scenario)
	check(t, err)
	for try := 0; ; try++ {
		s := &fixture{t: t, scenario: scenario, flags: strings.Fields(flags), dir: t.TempDir()}
		err := s.setUp(template, w)
		if err == nil {
			t.Cleanup(s.stop)
			return s
		}
		s.stop()
		if try == 2 {
			t.Fatal(err)
		}
		t.Logf("retrying: %v", err)
	}
}

func (s *fixture) stop() {
	if s.writer != nil {
		_ = s.writer.Stop()
	}
	if s.cluster != nil {
		_ = errors.Join(s.cluster.KillAll(), s.cluster.Close())
	}
}

func (s *fixture) setUp(template *demo.Template, w demo.Scenario) error {
	var err error
	if s.cluster, err = copyTemplate(template, s.path("demo")); err != nil {
		return err
	}
	if w.Tune != nil {
		if err := w.Tune(s.cluster); err != nil {
			return err
		}
	}
	ctx := wait.Context(s.t)
	if err := s.cluster.Start(ctx); err != nil {
		return err
	}
	s.id, _ = s.members(ctx)
	if s.writer, err = s.cluster.StartWriter(ctx); err != nil {
		return err
	}
	if err := s.writer.WaitAcked(ctx, 40); err != nil {
		return err
	}
	if s.after, err = w.Do(ctx, s.cluster, s.writer); err != nil {
		return err
	}
	s.writer.SlowDown()
	_, err = config.Save(s.path("salvor.yaml"), s.cluster.Config(), config.SaveOptions{})
	return err
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (s *fixture) path(parts ...string) string {
	return filepath.Join(append([]string{s.dir}, parts...)...)
}

// members returns the ID and the member names of the running cluster. A learner's name ends in "?".
func (s *fixture) members(ctx context.Context) (id uint64, names []string) {
	s.t.Helper()
	client, err := s.cluster.Client()
	check(s.t, err)
	defer client.Close()
	list, err := client.MemberList(ctx)
	check(s.t, err)
	for _, m := range list.Members {
		name := m.Name
		if m.IsLearner {
			name += "?"
		}
		names = append(names, name)
	}
	slices.Sort(names)
	return list.Header.ClusterId, names
}

// processResult is the result of a salvor process.
type processResult struct {
	code     int
	killed   bool
	out, err string
	// cpuTime is the CPU time of the process and the children that it waited for.
	cpuTime time.Duration
}

// start starts salvor with the given faults, and returns a function that waits for it to exit.
// The process is killed if it stops printing progress.
func (s *fixture) start(o faults, args ...string) (*os.Process, func() processResult) {
	s.t.Helper()
	self, err := os.Executable()
	check(s.t, err)
	text, err := json.Marshal(o)
	check(s.t, err)
	if !s.brief {
		args = append([]string{"--verbose"}, args...)
	}
	args = append(args, "--config", s.path("salvor.yaml"), "--cases", s.path("cases"))
	cmd, out, stderr := child.Command(s.t, self, args...)
	cmd.Env = append(os.Environ(), faultsEnv+"="+string(text))
	cmd.WaitDelay = time.Second
	check(s.t, cmd.Start())
	return cmd.Process, func() processResult {
		err := cmd.Wait()
		var exit *exec.ExitError
		if err != nil && !errors.As(err, &exit) {
			s.t.Fatal(err)
		}
		status, _ := cmd.ProcessState.Sys().(syscall.WaitStatus)
		return processResult{code: cmd.ProcessState.ExitCode(), out: out.String(), err: stderr.String(),
			cpuTime: cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(),
			killed:  status.Signaled() && status.Signal() == syscall.SIGKILL}
	}
}

// startPaused starts salvor and returns once it has paused at o.WaitAt.
func (s *fixture) startPaused(o faults, args ...string) (*os.Process, func() processResult) {
	s.t.Helper()
	p, finish := s.start(o, args...)
	ends := make(chan processResult, 1)
	go func() { ends <- finish() }()
	for !exists(o.Waiting) { // start kills a process that hangs
		select {
		case e := <-ends:
			s.t.Fatalf("salvor exited with %d before it reached %s\n%s\n%s", e.code, o.WaitAt, e.out, e.err)
		case <-time.After(5 * time.Millisecond):
		}
	}
	return p, func() processResult { return <-ends }
}

// salvor runs a command line and waits for it to exit.
func (s *fixture) salvor(o faults, args ...string) processResult {
	s.t.Helper()
	_, finish := s.start(o, args...)
	return finish()
}

// must runs a command line and checks its exit code.
func (s *fixture) must(code int, args ...string) processResult {
	s.t.Helper()
	e := s.salvor(faults{}, args...)
	e.must(s.t, code)
	return e
}

func (e processResult) must(t testing.TB, code int) {
	t.Helper()
	if e.code != code {
		t.Fatalf("exit code %d (killed: %v), want %d\n%s\n%s", e.code, e.killed, code, e.out, e.err)
	}
}

func (e processResult) wantStderr(t testing.TB, what ...string) {
	t.Helper()
	for _, w := range what {
		if !strings.Contains(e.err, w) {
			t.Errorf("standard error lacks %q:\n%s", w, e.err)
		}
	}
}

// recoverArgs returns the command line that recovers this cluster.
func (s *fixture) recoverArgs() []string {
	if s.after.Newer > 0 {
		return append([]string{"recover", "--accept-loss", fmt.Sprint(s.after.Newer)}, s.flags...)
	}
	return append([]string{"recover", "--yes"}, s.flags...)
}

// newestCase returns the directory of the newest case.
func (s *fixture) newestCase() casefile.Directory {
	s.t.Helper()
	entries, err := os.ReadDir(s.path("cases"))
	check(s.t, err)
	var newest string
	var at time.Time
	for _, e := range entries {
		info, err := os.Stat(s.path("cases", e.Name(), casefile.DiagnosisFile))
		if err == nil && info.ModTime().After(at) {
			newest, at = e.Name(), info.ModTime()
		}
	}
	if newest == "" {
		s.t.Fatal("there is no case")
	}
	return casefile.Directory{Dir: s.path("cases", newest)}
}

func (s *fixture) load() casefile.Case {
	s.t.Helper()
	c, err := s.newestCase().Load()
	check(s.t, err)
	if c.Plan == nil {
		s.t.Fatalf("case %s has no plan", c.Name)
	}
	return c
}
