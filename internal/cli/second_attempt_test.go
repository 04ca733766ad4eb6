package cli

import (
	"os"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/demo"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/test/wait"
)

// interruptAt runs a command, kills it before its first step of the given kind, and returns its case.
func (s *fixture) interruptAt(kind action.Kind, args ...string) casefile.Directory {
	s.t.Helper()
	o := faults{WaitAt: string(kind), Waiting: s.path("waiting-" + string(kind))}
	p, finish := s.startPaused(o, args...)
	check(s.t, p.Kill())
	finish()
	s.checkLocksReleased()
	return s.newestCase()
}

// changeWorkstation takes the case directories away.
func (s *fixture) changeWorkstation() { check(s.t, os.RemoveAll(s.path("cases"))) }

func (e processResult) wantSaid(t testing.TB, phrases ...string) {
	t.Helper()
	said := strings.Join(strings.Fields(e.out+" "+e.err), " ")
	for _, p := range phrases {
		if !strings.Contains(said, p) {
			t.Errorf("the output lacks %q:\n%s\n%s", p, e.out, e.err)
		}
	}
}

func TestIntegrationRecoverContinuesFromAnyWorkstation(t *testing.T) {
	s := newFixture(t, "all-lost")
	first := s.interruptAt(action.KindStartMember, s.recoverArgs()...).Name()
	s.changeWorkstation()
	s.brief = true
	s.must(exit.Findings, "diagnose").wantSaid(t, "Case "+first+" was interrupted", "salvor case resume "+first)
	s.must(exit.Findings, "case", "plan").wantSaid(t, "salvor case resume "+first)
	s.must(exit.Stopped, "recover").wantSaid(t, "LOSS", "add --yes")
	s.must(exit.OK, "recover", "--yes")
	if c := s.load(); c.Name != first {
		t.Errorf("case %s has recovered the cluster, want %s", c.Name, first)
	}
	s.checkVerified(s.load())
	s.checkLedger()
}

func TestIntegrationLaterCaseInheritsTheLossAndSupersedes(t *testing.T) {
	s := newFixture(t, "all-lost")
	first := s.interruptAt(action.KindAwaitQuorum, s.recoverArgs()...).Name()
	check(t, s.cluster.KillAll())
	check(t, os.RemoveAll(s.cluster.DataDir("m2")))
	check(t, os.RemoveAll(s.cluster.DataDir("m3")))
	s.must(exit.Stale, "resume", first).wantSaid(t, "m2 has lost its data", "salvor recover")
	s.changeWorkstation()
	s.must(exit.OK, "recover", "--accept-loss", "unknown").wantSaid(t, "The earlier case "+first+" has restored", "LOSS")
	second := s.newestCase().Name()

	s.changeWorkstation()
	if list := s.must(exit.OK, "case", "list").out; strings.Count(list, first) != 1 || !strings.Contains(list, "superseded") {
		t.Errorf("want one row that shows %s as superseded:\n%s", first, list)
	}
	for _, command := range [][]string{{"resume", first}, {"rollback", first, "--accept-loss", "unknown"}, {"verify", first}} {
		s.must(exit.Stale, command...).wantSaid(t, "case "+second+" has superseded it")
	}
	s.must(exit.OK, "case", "report", first)
	s.must(exit.Stopped, "cleanup", first, "--yes")
	s.must(exit.OK, "cleanup", first, "--accept-loss", "unknown")
	s.must(exit.OK, "cleanup", second, "--accept-loss", "unknown")
	s.must(exit.OK, "verify")
}

func TestIntegrationUnverifiedRestoreIsNotForgotten(t *testing.T) {
	s := newFixture(t, "all-lost")
	s.must(exit.OK, s.recoverArgs()...)
	first := s.newestCase()
	check(t, s.cluster.KillAll())
	check(t, os.Rename(first.Dir, s.path("elsewhere")))
	if e := s.must(exit.Stopped, "recover"); strings.Contains(e.out, first.Name()) {
		t.Errorf("the plan repeats the loss of a verified case:\n%s", e.out)
	}
	check(t, os.Remove(first.Path(casefile.VerdictFile))) // as after a kill during the verification
	s.must(exit.Stopped, "recover").wantSaid(t, "The earlier case "+first.Name()+" has restored", "LOSS")
}

// The survivor's data dir was moved aside, and its disk then lost. Only the directories that the case has built are left.
func TestIntegrationHalfPlacedCopiesAreSources(t *testing.T) {
	s := newFixture(t, "majority-lost")
	first := s.interruptAt(action.KindPutInPlace, "recover", "--yes")
	for _, name := range demo.Names() {
		check(t, os.RemoveAll(s.cluster.DataDir(name)))
	}
	for _, suffix := range []string{"", ".new"} {
		check(t, os.RemoveAll(s.cluster.DataDir("m1")+".salvor-"+first.Name()+suffix))
	}
	if e := s.salvor(faults{}, "recover", "--accept-loss", "unknown"); e.code != exit.OK { // it continues the case, if that looks possible
		s.must(exit.OK, "recover", "--accept-loss", "unknown").wantSaid(t, first.Name()+".new")
	}
	s.checkLedger()
}

func TestIntegrationInterruptedRewind(t *testing.T) {
	k := newVaultFixture(t)
	k.must(exit.OK, "vault", "init")
	k.marker("last night")
	restore := []string{"restore", "vault:" + k.backUp(exit.OK), "--accept-loss", "unknown"}
	want := func(value, after string) {
		t.Helper()
		if got := k.marker(""); got != value {
			t.Fatalf("after %s the marker is %q, want %q", after, got, value)
		}
	}
	k.marker("a mistake")
	k.interruptAt(action.KindBuildMember, restore...)
	k.must(exit.OK, "recover", "--yes")
	want("last night", "a second recover")

	// The members are started by hand, and accept writes that the approval does not cover.
	stale := k.interruptAt(action.KindSetAside, restore...).Name()
	check(t, k.cluster.Start(wait.Context(t)))
	k.marker("written since")
	k.must(exit.Findings, "diagnose").wantSaid(t, "Case "+stale+" was to take the cluster back")
	check(t, k.cluster.KillAll())
	k.must(exit.Stale, "resume").wantSaid(t, "has accepted writes that this case has not seen")
	k.must(exit.Stopped, "recover").wantSaid(t, "This plan does NOT go back")
	check(t, k.cluster.Start(wait.Context(t)))
	pids, err := k.cluster.PIDs("m1")
	check(t, err)
	k.must(exit.OK, "rollback", stale, "--yes")
	if after, _ := k.cluster.PIDs("m1"); len(after) != 1 || after[0] != pids[0] {
		t.Errorf("m1 ran as %v before the rollback and as %v after it, want it left alone", pids, after)
	}
	want("written since", "the rollback")
	if e := k.salvor(faults{}, "diagnose"); strings.Contains(e.out, stale) {
		t.Errorf("the diagnosis names a case that was rolled back:\n%s", e.out)
	}
}
