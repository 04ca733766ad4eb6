package cli

import (
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/workflow"
)

// A member that is too busy to respond for a while must not fail a good recovery.
func TestIntegrationVerificationWaitsForBusyMember(t *testing.T) {
	s := newFixture(t, "stopped")
	s.must(exit.OK, "recover", "--yes")
	resumeBesideABusyMember(t, s)
	s.checkVerified(s.load())
}

// resumeBesideABusyMember repeats the verification of the newest case while a member is silent for longer than it usually waits.
func resumeBesideABusyMember(t *testing.T, s *fixture) {
	check(t, s.writer.Pause())
	defer s.writer.Resume()
	check(t, os.Remove(s.newestCase().Path(casefile.VerdictFile))) // as if Salvor had been killed just before
	pids, err := s.cluster.PIDs("m3")
	check(t, err)
	check(t, syscall.Kill(pids[0], syscall.SIGSTOP))
	thaw := time.AfterFunc(4*workflow.SettleTimeout, func() { _ = syscall.Kill(pids[0], syscall.SIGCONT) })
	defer thaw.Stop()
	s.must(exit.OK, "resume", s.newestCase().Dir)
}
