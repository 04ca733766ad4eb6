package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/test/wait"
)

// hostFiles returns fingerprints of all hosts' data dirs, state directories and snapshots.
func (s *fixture) hostFiles() map[string]string {
	s.t.Helper()
	out := map[string]string{}
	for _, root := range []string{"hosts", "snapshots"} {
		for path, sum := range tree(s.t, s.path("demo", root)) {
			if !strings.HasSuffix(path, "/member.log") {
				out[root+"/"+path] = sum
			}
		}
	}
	return out
}

// TestIntegrationRefusals checks that refused and unapproved commands change nothing on the hosts.
func TestIntegrationRefusals(t *testing.T) {
	s := newFixture(t, "all-lost")
	before := s.hostFiles()
	unchanged := func(what string) {
		t.Helper()
		after := s.hostFiles()
		for path := range after {
			// Even a host that is only observed gets a state directory and a lock file.
			switch {
			case strings.HasSuffix(path, "/state/lock"):
				delete(after, path)
			case strings.HasSuffix(path, "/state"):
				after[path] = before[path]
			}
		}
		if diff := cmp.Diff(before, after); diff != "" {
			t.Errorf("%s changed the hosts (-before +after):\n%s", what, diff)
		}
	}
	loss := s.after.Newer
	if loss < 2 {
		t.Fatalf("the scenario lost only %d writes", loss)
	}
	e := s.must(exit.Stopped, "recover")
	e.wantStderr(t, fmt.Sprintf("--accept-loss %d", loss))
	unchanged("recover without a flag or a terminal")
	s.must(exit.Stopped, "recover", "--yes").wantStderr(t, fmt.Sprintf("--accept-loss %d", loss))
	unchanged("recover --yes of a plan that loses something")
	s.must(exit.Stopped, "recover", "--accept-loss", strconv.Itoa(loss-1)).wantStderr(t, fmt.Sprintf("--accept-loss %d", loss))
	unchanged("recover with too small a loss")
	s.must(exit.Usage, "recover", "--accept-loss", "-1")

	s.must(exit.Stopped, "apply", s.savePlan(), "--yes")
	s.must(exit.Error, "resume", s.newestCase().Name()).wantStderr(t, "was never approved")
	unchanged("apply --yes and resume of an unapproved plan")

	s.checkEditedPlansRefused(unchanged)

	name := s.savePlan()
	check(t, os.Rename(s.after.Snapshot, s.path("elsewhere")))
	s.must(exit.Stale, "apply", name, "--accept-loss", "unknown").wantStderr(t, "the plan is stale", "the data can no longer come from snapshot:")
	if c := s.load(); casefile.Begun(c.Journal) {
		t.Errorf("a stale plan was begun: %+v", c.Journal)
	}
}

// savePlan runs `salvor case plan` and returns the name of its case.
func (s *fixture) savePlan() string {
	s.t.Helper()
	s.must(exit.OK, "plan")
	return s.newestCase().Name()
}

// checkEditedPlansRefused edits a saved plan in several ways, and checks that apply refuses each.
func (s *fixture) checkEditedPlansRefused(unchanged func(string)) {
	s.t.Helper()
	name := s.savePlan()
	path := s.newestCase().Path(casefile.PlanFile)
	good, err := os.ReadFile(path)
	check(s.t, err)
	for _, edit := range [][2]string{
		{`"bump": 1000000000`, `"bump": 2000000000`},
		{s.cluster.DataDir("m1") + `",`, s.cluster.DataDir("m2") + `",`},
		{`"needs"`, `"wants"`},
		{fmt.Sprintf(`"value": %d`, s.after.Newer), `"value": 0`},
	} {
		bad := bytes.Replace(good, []byte(edit[0]), []byte(edit[1]), 1)
		if bytes.Equal(bad, good) {
			s.t.Errorf("the plan does not contain %s", edit[0])
		}
		check(s.t, os.WriteFile(path, bad, 0o600))
		s.must(exit.Error, "apply", name, "--accept-loss", "unknown").wantStderr(s.t, "was modified after it was created")
		unchanged("apply of an edited plan")
	}
}

// TestIntegrationSecondRun starts a second recovery while one is running, then interrupts and resumes the first.
func TestIntegrationSecondRun(t *testing.T) {
	s := newFixture(t, "majority-lost")
	o := faults{WaitAt: string(action.KindSalvage), Waiting: s.path("waiting")}
	first, finish := s.startPaused(o, s.recoverArgs()...)
	name := s.newestCase().Name()
	e := s.must(exit.Locked, s.recoverArgs()...)
	e.wantStderr(t, "locked by another run", fmt.Sprintf("process %d", first.Pid), name)
	if c := s.load(); c.Name != name {
		t.Errorf("the refused run has made a case of its own: %s", c.Name)
	}
	was := s.originals(s.load())

	check(t, first.Signal(os.Interrupt))
	e = finish()
	e.must(t, exit.Cancelled)
	e.wantStderr(t, "salvor case resume "+s.newestCase().Dir)
	s.checkLocksReleased()
	s.holdLock("another case")
	s.must(exit.Locked, "resume", name)
	// resume waits for a lock that a leftover process of the same case still holds.
	release := s.holdLock(name)
	time.AfterFunc(700*time.Millisecond, release)
	s.must(exit.OK, "resume", name)
	s.checkRecovered(was)
}

// holdLock takes a host's lock for a case, as a host process does. It is held until release or
// the next call.
func (s *fixture) holdLock(caseName string) (release func()) {
	s.t.Helper()
	path := filepath.Join(filepath.Dir(s.cluster.DataDir("m1")), "state", "lock")
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	check(s.t, err)
	text, err := json.Marshal(transport.NewOwner(caseName))
	check(s.t, err)
	if s.lock != nil {
		check(s.t, s.lock.Close())
	}
	s.lock = f
	// A child of a parallel test keeps the lock of a closed file from its fork until its exec.
	wait.Until(s.t, "the host's lock", func() error { return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) })
	check(s.t, f.Truncate(0))
	_, err = f.WriteAt(text, 0)
	check(s.t, err)
	return func() { _ = f.Close() }
}

// TestIntegrationInterrupt interrupts a run, as Ctrl-C does, in the middle of an action.
func TestIntegrationInterrupt(t *testing.T) {
	s := newFixture(t, "stopped")
	p, finish := s.start(faults{}, s.recoverArgs()...)
	wait.For(t, "a member to start", func() bool { return s.startedMember() })
	check(t, p.Signal(syscall.SIGINT))
	e := finish()
	e.must(t, exit.Cancelled)
	e.wantStderr(t, "salvor case resume "+s.newestCase().Dir)
	s.checkLocksReleased()
	// Remove the case directory too. The hosts' mirrors must be enough to find the case.
	check(t, os.Rename(s.newestCase().Dir, s.path("gone")))
	s.must(exit.Error, "resume", "20200101-000000-demo-none").wantStderr(t, "does not exist", "salvor case list")
	if e := s.must(exit.OK, "cases"); !strings.Contains(e.out, "interrupted") || !strings.Contains(e.out, "mirror on ") {
		t.Errorf("cases says:\n%s", e.out)
	}
	s.must(exit.OK, "resume").wantStderr(t, "using the mirror on ")
	s.checkRecovered(nil)
	s.must(exit.Error, "resume").wantStderr(t, "no interrupted case found")
}

// startedMember reports whether the run has begun to start a member.
func (s *fixture) startedMember() bool {
	entries, err := os.ReadDir(s.path("cases"))
	if err != nil {
		return false
	}
	for _, e := range entries {
		b, _ := os.ReadFile(s.path("cases", e.Name(), casefile.JournalFile))
		if bytes.Contains(b, []byte(`"event":"started","step":"start-member@`)) {
			return true
		}
	}
	return false
}
