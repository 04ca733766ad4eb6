package cli

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/test/wait"
)

// revive starts a member as its host's service manager would after a reboot.
func (s *fixture) revive(name string) {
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

// TestIntegrationOutdatedImageReplacesNothing restarts a member after its files were read. The run
// must stop before it replaces anything. After a rollback, a new recovery must succeed.
func TestIntegrationOutdatedImageReplacesNothing(t *testing.T) {
	s := newFixture(t, "majority-lost")
	s.killAt(action.KindSetAside)
	s.revive("m1")
	first := s.newestCase()
	e := s.must(exit.Stopped, "resume", first.Name())
	e.wantStderr(t, "ran again after its files were read", "rollback", "recover")
	if exists(s.aside(s.load(), "m1")) {
		t.Error("the files of m1 were moved aside anyway")
	}
	s.must(exit.OK, "rollback", first.Name(), "--yes")
	s.must(exit.OK, s.recoverArgs()...)
	s.checkVerified(s.load())
	s.checkLedger()
}

// TestIntegrationLateMemberJoins restarts an old member after the rebuilt cluster is serving. It
// cannot have accepted writes alone, so the resume can replace its data.
func TestIntegrationLateMemberJoins(t *testing.T) {
	s := newFixture(t, "power-cut")
	o := faults{WaitAt: "set-aside@m3", Waiting: s.path("waiting")}
	p, finish := s.startPaused(o, s.recoverArgs()...)
	wait.For(t, "the other hosts to go on", func() bool {
		return s.lastEvent("put-in-place@m1") == casefile.EventDone && s.lastEvent("put-in-place@m2") == casefile.EventDone
	})
	check(t, p.Kill())
	finish()
	s.checkLocksReleased()
	s.salvor(faults{Away: []string{"m3"}}, "resume", s.newestCase().Name()).must(t, exit.Verdict)
	s.checkServing("m1", "m2")
	s.revive("m3")
	s.must(exit.OK, "resume", s.newestCase().Name())
	s.checkVerified(s.load())
}

// TestIntegrationResumeRestartsDeadMembers kills the coordinator and members that it had already started. The
// resume must start them again and wait for a quorum again.
func TestIntegrationResumeRestartsDeadMembers(t *testing.T) {
	for _, c := range []struct {
		scenario string
		at       action.Kind
		dead     []string
	}{
		{"majority-lost", action.KindCanary, []string{"m1", "m2", "m3"}},
		{"member-lost", action.KindPromoteLearner, []string{"m3"}},
	} {
		t.Run(c.scenario+"/"+string(c.at), func(t *testing.T) {
			s := newFixture(t, c.scenario)
			s.killAt(c.at)
			for _, name := range c.dead {
				check(t, s.cluster.Kill(name))
			}
			s.must(exit.OK, "resume", s.newestCase().Name())
			s.checkVerified(s.load())
			s.checkServing("m1", "m2", "m3")
		})
	}
}

// TestIntegrationStartRevealsRevertedDisk reverts a stopped member's disk. Only the leader knows what
// that member had, so the revert shows only when the member starts. The same command must then go
// on with a new plan.
func TestIntegrationStartRevealsRevertedDisk(t *testing.T) {
	k := newVaultFixture(t)
	var result processResult
	for try := 0; !strings.Contains(result.err, "That plan was not enough"); try++ { // a new leader does not know, and just resends everything
		if try == 5 {
			t.Fatal("the reverted member started successfully five times")
		}
		k.revertDisk("m3")
		result = k.salvor(faults{}, "recover", "--yes")
		result.must(t, exit.OK)
	}
	if strings.Contains(result.err, "salvor case resume") {
		t.Errorf("want no hint to resume the failed plan, got: %s", result.err)
	}
	if v := k.load().Verdict; v == nil || !v.Passed {
		t.Errorf("got verdict %+v, want passed", v)
	}
	check(t, k.cluster.Ready(t.Context()))
}

// revertDisk leaves a member stopped, with a data dir that lacks its latest writes.
func (k *vaultFixture) revertDisk(name string) {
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
