package cli

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/run/action"
	"github.com/salvor-project/salvor/test/wait"
)

// revive starts a member as its machine's service manager would when it boots.
func (s *scene) revive(name string) {
	s.t.Helper()
	m, _ := s.cluster.Config().Member(name)
	log, err := os.OpenFile(s.cluster.LogPath(name), os.O_APPEND|os.O_WRONLY, 0o600)
	check(s.t, err)
	defer log.Close()
	line := m.Run.Process.Command
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Env = []string{}
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	check(s.t, cmd.Start())
	go func() { _ = cmd.Wait() }()
	for last := range wait.Attempts() {
		if pids, err := s.cluster.PIDs(name); err == nil && len(pids) > 0 {
			return
		} else if last {
			s.t.Fatalf("%s does not run: %v", name, err)
		}
	}
}

// TestIntegrationAnOlderImageReplacesNothing: a member ran after its files were read. The
// run stops before anything is replaced, and looks again after a rollback.
func TestIntegrationAnOlderImageReplacesNothing(t *testing.T) {
	s := newScene(t, "majority-lost")
	s.killedAt(action.KindSetAside)
	s.revive("m1")
	first := s.folder()
	e := s.must(codeStopped, "resume", first.Name())
	e.says(t, "ran again after its files were read", "rollback", "recover")
	if exists(s.aside(s.load(), "m1")) {
		t.Error("the files of m1 were set aside all the same")
	}
	s.must(codeOK, "rollback", first.Name(), "--yes")
	s.must(codeOK, s.recovery()...)
	s.proven(s.load())
	s.complete()
}

// TestIntegrationAMemberThatComesBackLateJoins: alone it can have taken no write, and the
// rebuilt cluster serves already.
func TestIntegrationAMemberThatComesBackLateJoins(t *testing.T) {
	s := newScene(t, "power-cut")
	o := orders{WaitAt: "set-aside@m3", Waiting: s.path("waiting")}
	p, finish := s.paused(o, s.recovery()...)
	wait.For(t, "the other hosts to go on", func() bool {
		return s.last("put-in-place@m1") == casefile.EventDone && s.last("put-in-place@m2") == casefile.EventDone
	})
	check(t, p.Kill())
	finish()
	s.free()
	s.salvor(orders{Away: []string{"m3"}}, "resume", s.folder().Name()).must(t, codeVerdict)
	s.serves("m1", "m2")
	s.revive("m3")
	s.must(codeOK, "resume", s.folder().Name())
	s.proven(s.load())
}

// TestAMemberThatDiedSinceIsStartedAgain: the coordinator and members that it had
// started die after they were seen to work. A resume starts them again, and waits
// for the quorum anew.
func TestAMemberThatDiedSinceIsStartedAgain(t *testing.T) {
	for _, c := range []struct {
		wreck string
		at    action.Kind
		dead  []string
	}{
		{"majority-lost", action.KindCanary, []string{"m1", "m2", "m3"}},
		{"member-lost", action.KindPromoteLearner, []string{"m3"}},
	} {
		t.Run(c.wreck+"/"+string(c.at), func(t *testing.T) {
			s := newScene(t, c.wreck)
			s.killedAt(c.at)
			for _, name := range c.dead {
				check(t, s.cluster.Kill(name))
			}
			s.must(codeOK, "resume", s.folder().Name())
			s.proven(s.load())
			s.serves("m1", "m2", "m3")
		})
	}
}

// TestIntegrationAStartShowsThatADiskWentBack: only the leader knows what a stopped member once had, and
// tells nobody but that member. The way on is then a new plan, not the old one once more.
func TestIntegrationAStartShowsThatADiskWentBack(t *testing.T) {
	k := newKeeping(t)
	first := ended{code: codeOK}
	for try := 0; first.code == codeOK; try++ { // a new leader has forgotten it, and sends all again
		if try == 5 {
			t.Fatal("a member that was put back lives, five times")
		}
		k.putBackInTime("m3")
		first = k.salvor(orders{}, "recover", "--yes")
	}
	if !strings.Contains(first.err, "`salvor recover`") || strings.Contains(first.err, "salvor resume") {
		t.Errorf("the way on: %s", first.err)
	}
	k.must(codeOK, "recover", "--yes")
	check(t, k.cluster.Ready(t.Context()))
}

// putBackInTime leaves a member stopped, on a disk that lacks its last writes.
func (k *keeping) putBackInTime(name string) {
	t, dir, old := k.t, k.cluster.DataDir(name), k.path("old")
	check(t, errors.Join(k.cluster.MoveLeader(t.Context(), "m1"), k.cluster.Kill(name), os.CopyFS(old, os.DirFS(dir))))
	k.revive(name)
	k.eventually(func() error { return k.cluster.Ready(t.Context()) })
	c, err := k.cluster.Client(name)
	check(t, err)
	defer c.Close()
	for range 10 {
		_, err := c.Put(t.Context(), "/later", "x")
		check(t, err)
	}
	check(t, errors.Join(k.cluster.Kill(name), os.RemoveAll(dir), os.Rename(old, dir), os.Chmod(dir, 0o700)))
}
