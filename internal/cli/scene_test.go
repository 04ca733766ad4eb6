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

// scene is one wrecked cluster with a writer that goes on trying.
type scene struct {
	t       testing.TB
	wreck   string
	dir     string
	cluster *demo.Cluster
	writer  *demo.Writer
	after   demo.Aftermath
	// id is the cluster's identity before the wreck.
	id uint64
	// lock is a host's lock that the test itself holds.
	lock *os.File
}

// newScene copies a template, lets a writer write and wrecks the copy. A wreck
// that did not succeed, because an election came in between, is made anew.
func newScene(t *testing.T, wreck string) *scene {
	t.Helper()
	t.Parallel()
	template := takeTemplate(t)
	w, err := demo.FindWreck(wreck)
	check(t, err)
	for try := 0; ; try++ {
		s := &scene{t: t, wreck: wreck, dir: t.TempDir()}
		err := s.play(template, w)
		if err == nil {
			t.Cleanup(s.clear)
			return s
		}
		s.clear()
		if try == 2 {
			t.Fatal(err)
		}
		t.Logf("once more: %v", err)
	}
}

func (s *scene) clear() {
	if s.writer != nil {
		_ = s.writer.Stop()
	}
	if s.cluster != nil {
		_ = errors.Join(s.cluster.KillAll(), s.cluster.Close())
	}
}

func (s *scene) play(template *demo.Template, w demo.Wreck) error {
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
	_, err = config.Save(s.path("salvor.yaml"), s.cluster.Config(), config.SaveOptions{})
	return err
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (s *scene) path(parts ...string) string {
	return filepath.Join(append([]string{s.dir}, parts...)...)
}

// members asks the living cluster who it is and who is in it; a learner has a
// question mark.
func (s *scene) members(ctx context.Context) (id uint64, names []string) {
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

// ended is how a salvor process ended.
type ended struct {
	code     int
	killed   bool
	out, err string
	// spent is how long it and the children that it has waited for had a processor.
	spent time.Duration
}

// start starts salvor with orders, and returns a function that waits for its end.
// The process is ended if it stops printing progress.
func (s *scene) start(o orders, args ...string) (*os.Process, func() ended) {
	s.t.Helper()
	self, err := os.Executable()
	check(s.t, err)
	text, err := json.Marshal(o)
	check(s.t, err)
	args = append(args, "--config", s.path("salvor.yaml"), "--cases", s.path("cases"))
	cmd, out, stderr := child.Command(s.t, self, args...)
	cmd.Env = append(os.Environ(), ordersEnv+"="+string(text))
	cmd.WaitDelay = time.Second
	check(s.t, cmd.Start())
	return cmd.Process, func() ended {
		err := cmd.Wait()
		var exit *exec.ExitError
		if err != nil && !errors.As(err, &exit) {
			s.t.Fatal(err)
		}
		status, _ := cmd.ProcessState.Sys().(syscall.WaitStatus)
		return ended{code: cmd.ProcessState.ExitCode(), out: out.String(), err: stderr.String(),
			spent:  cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(),
			killed: status.Signaled() && status.Signal() == syscall.SIGKILL}
	}
}

// paused starts salvor and returns when it waits where it was ordered to.
func (s *scene) paused(o orders, args ...string) (*os.Process, func() ended) {
	s.t.Helper()
	p, finish := s.start(o, args...)
	ends := make(chan ended, 1)
	go func() { ends <- finish() }()
	for !exists(o.Waiting) { // start ends a process that hangs
		select {
		case e := <-ends:
			s.t.Fatalf("it ended with %d before it came to %s\n%s\n%s", e.code, o.WaitAt, e.out, e.err)
		case <-time.After(5 * time.Millisecond):
		}
	}
	return p, func() ended { return <-ends }
}

// salvor runs one command line to its end.
func (s *scene) salvor(o orders, args ...string) ended {
	s.t.Helper()
	_, finish := s.start(o, args...)
	return finish()
}

// must runs one command line that has to end with a code.
func (s *scene) must(code int, args ...string) ended {
	s.t.Helper()
	e := s.salvor(orders{}, args...)
	e.must(s.t, code)
	return e
}

func (e ended) must(t testing.TB, code int) {
	t.Helper()
	if e.code != code {
		t.Fatalf("exit code %d (killed: %v), want %d\n%s\n%s", e.code, e.killed, code, e.out, e.err)
	}
}

func (e ended) says(t testing.TB, what ...string) {
	t.Helper()
	for _, w := range what {
		if !strings.Contains(e.err, w) {
			t.Errorf("standard error does not say %q:\n%s", w, e.err)
		}
	}
}

// recovery is the command line that recovers this scene.
func (s *scene) recovery() []string {
	if s.after.Newer > 0 {
		return []string{"recover", "--accept-loss", fmt.Sprint(s.after.Newer)}
	}
	return []string{"recover", "--yes"}
}

// folder is the newest case.
func (s *scene) folder() casefile.Folder {
	s.t.Helper()
	entries, err := os.ReadDir(s.path("cases"))
	check(s.t, err)
	var newest string
	var at time.Time
	for _, e := range entries {
		info, err := os.Stat(s.path("cases", e.Name(), casefile.FactsFile))
		if err == nil && info.ModTime().After(at) {
			newest, at = e.Name(), info.ModTime()
		}
	}
	if newest == "" {
		s.t.Fatal("there is no case")
	}
	return casefile.Folder{Dir: s.path("cases", newest)}
}

func (s *scene) load() casefile.Case {
	s.t.Helper()
	c, err := s.folder().Load()
	check(s.t, err)
	if c.Plan == nil {
		s.t.Fatalf("case %s has no plan", c.Name)
	}
	return c
}
