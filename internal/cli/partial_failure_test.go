package cli

import (
	"context"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/demo"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/test/sample"
	"github.com/salvor-project/salvor/test/wait"
)

// TestIntegrationOneMemberDoesNotStart blocks a rebuilt member's port. The others must still serve, the verdict
// must report the missing member, and a resume must start it once the port is free.
func TestIntegrationOneMemberDoesNotStart(t *testing.T) {
	s := newFixture(t, "majority-lost")
	o := faults{WaitAt: string(action.KindStartMember), Waiting: s.path("waiting")}
	_, finish := s.startPaused(o, s.recoverArgs()...)
	squatter := s.occupyPort("m2")
	check(t, os.Remove(o.Waiting))
	e := finish()
	e.must(t, exit.Verdict)
	e.wantStderr(t, "start m2", "address already in use", "salvor case resume")
	s.checkServing("m1", "m3")
	s.wantFailedChecks("members", "steps")
	if id := plan.StepID("start-member@m2"); s.lastEvent(id) != casefile.EventFailed || s.lastEvent("start-member@m3") != casefile.EventDone {
		t.Errorf("the journal ends %s with %q", id, s.lastEvent(id))
	}

	check(t, squatter.Close())
	s.must(exit.OK, "resume", s.newestCase().Name())
	s.checkServing("m1", "m2", "m3")
	s.checkVerified(s.load())
}

// TestIntegrationTooFewMembersStart checks that the run stops for the operator without a quorum.
func TestIntegrationTooFewMembersStart(t *testing.T) {
	s := newFixture(t, "majority-lost")
	o := faults{WaitAt: string(action.KindStartMember), Waiting: s.path("waiting")}
	_, finish := s.startPaused(o, s.recoverArgs()...)
	for _, name := range []string{"m2", "m3"} {
		defer s.occupyPort(name).Close()
	}
	check(t, os.Remove(o.Waiting))
	e := finish()
	e.must(t, exit.Stopped)
	e.wantStderr(t, "start-member@m3", "resume")
}

// occupyPort listens on a member's peer port.
func (s *fixture) occupyPort(name string) net.Listener {
	s.t.Helper()
	m, _ := s.cluster.Config().Member(name)
	u, err := url.Parse(m.PeerURLs[0])
	check(s.t, err)
	l, err := net.Listen("tcp", u.Host)
	check(s.t, err)
	return l
}

// checkServing checks that each of these members accepts a write.
func (s *fixture) checkServing(names ...string) {
	s.t.Helper()
	for _, name := range names {
		client, err := s.cluster.Client(name)
		check(s.t, err)
		ctx, cancel := context.WithTimeout(s.t.Context(), wait.StallLimit)
		if _, err := client.Put(ctx, "/test/through", name); err != nil {
			s.t.Errorf("%s does not accept writes: %v", name, err)
		}
		cancel()
		check(s.t, client.Close())
	}
}

// wantFailedChecks checks that exactly these checks of the verdict failed. Others may be unknown.
func (s *fixture) wantFailedChecks(names ...string) {
	s.t.Helper()
	c := s.load()
	var got []string
	if c.Verdict != nil {
		for _, x := range c.Verdict.Checks {
			if x.Result == casefile.Failed {
				got = append(got, x.Name)
			}
		}
	}
	slices.Sort(got)
	if diff := cmp.Diff(names, got); diff != "" {
		s.t.Errorf("checks that failed (-want +got):\n%s", diff)
	}
}

// lastEvent returns a step's last event in the journal.
func (s *fixture) lastEvent(id plan.StepID) casefile.Event {
	s.t.Helper()
	out := casefile.Event("")
	for _, e := range s.load().Journal {
		if e.Step == id {
			out = e.Event
		}
	}
	return out
}

// skipReasons returns the reasons of the steps that were skipped.
func (s *fixture) skipReasons() string {
	var out []string
	for _, e := range s.load().Journal {
		if e.Event == casefile.EventSkipped {
			out = append(out, string(e.Step)+": "+e.Note)
		}
	}
	return strings.Join(out, "\n")
}

// killAt starts a recovery, and kills it when a step of this kind begins.
func (s *fixture) killAt(kind action.Kind) {
	s.t.Helper()
	s.interruptAt(kind, s.recoverArgs()...)
}

// TestIntegrationHostDiesDuringRecovery resumes while one host is down. The others must recover
// without it, and another resume must complete the recovery when it is back.
func TestIntegrationHostDiesDuringRecovery(t *testing.T) {
	for _, at := range sample.First(1, action.KindPutInPlace, action.KindBuildMember, action.KindStartMember) {
		t.Run(string(at), func(t *testing.T) {
			s := newFixture(t, "majority-lost")
			s.killAt(at)
			e := s.salvor(faults{Away: []string{"m3"}}, "resume", s.newestCase().Name())
			e.must(t, exit.Verdict)
			e.wantStderr(t, "host m3 is unreachable")
			s.checkServing("m1", "m2")
			s.wantFailedChecks("members", "steps")
			if !strings.Contains(s.skipReasons(), "start-member@m3: host m3 is unreachable: ") {
				t.Errorf("the journal does not record the skipped step:\n%s", s.skipReasons())
			}
			if pids, err := s.cluster.PIDs("m3"); err != nil || len(pids) > 0 {
				t.Errorf("m3 runs: %v (%v)", pids, err)
			}
			s.must(exit.OK, "resume", s.newestCase().Name())
			s.checkServing("m3")
			s.checkVerified(s.load())
		})
	}
}

// TestIntegrationTooManyHostsDie checks that the run stops for the operator and names a host, if
// the source's host or a majority is down.
func TestIntegrationTooManyHostsDie(t *testing.T) {
	s := newFixture(t, "majority-lost")
	s.killAt(action.KindSalvage)
	e := s.salvor(faults{Away: []string{"m1"}}, "resume", s.newestCase().Name())
	e.must(t, exit.Stopped)
	e.wantStderr(t, "host m1 is unreachable", "cannot do without")
	e = s.salvor(faults{Away: []string{"m2", "m3"}}, "resume", s.newestCase().Name())
	e.must(t, exit.Stopped)
	e.wantStderr(t, "host m2 is unreachable", "no quorum", "resume")
	for _, name := range demo.Names() {
		if path := s.aside(s.load(), name); exists(path) || exists(path+".new") && name != "m1" {
			t.Errorf("%s was changed", path)
		}
	}
}

// TestIntegrationFirstRunNeedsAllHosts checks that only a resume continues without a host.
func TestIntegrationFirstRunNeedsAllHosts(t *testing.T) {
	s := newFixture(t, "majority-lost")
	s.must(exit.Stopped, "recover")
	e := s.salvor(faults{Away: []string{"m3"}}, "apply", s.newestCase().Name(), "--yes")
	e.must(t, exit.Stale)
	e.wantStderr(t, "m3")
	if got := s.load().Journal; len(got) > 0 {
		t.Errorf("got journal %+v, want it empty", got)
	}
}

// TestIntegrationRollbackContinuesAfterFailures rolls back while one host is down and a member does
// not start. The rest must be restored, and a resume must start the member once it can.
func TestIntegrationRollbackContinuesAfterFailures(t *testing.T) {
	s := newFixture(t, "majority-lost")
	was := s.recoverAndFingerprint("--yes")
	first := s.newestCase()
	built := tree(t, s.cluster.DataDir("m2"))["."]
	o := faults{WaitAt: string(action.KindStartMember), Waiting: s.path("waiting"), Away: []string{"m2"}}
	_, finish := s.startPaused(o, "rollback", first.Name(), "--accept-loss", "unknown")
	if diff := cmp.Diff(was["m1"], tree(t, s.cluster.DataDir("m1"))); diff != "" {
		t.Errorf("m1 does not have its files back (-want +got):\n%s", diff)
	}
	squatter := s.occupyPort("m1")
	check(t, os.Remove(o.Waiting))
	e := finish()
	e.must(t, exit.Stopped)
	e.wantStderr(t, "m2 is excluded", "all other steps are done", "start-member@m1")
	if got := tree(t, s.cluster.DataDir("m2"))["."]; got != built {
		t.Errorf("the unreachable host was changed: got %s, want %s", got, built)
	}
	check(t, squatter.Close())
	undo, err := filepath.Glob(s.path("cases", first.Name()+"-rollback-*"))
	if err != nil || len(undo) != 1 {
		t.Fatalf("rollbacks: %v (%v)", undo, err)
	}
	s.must(exit.OK, "resume", undo[0])
	if pids, err := s.cluster.PIDs("m1"); err != nil || len(pids) == 0 {
		t.Errorf("m1 does not run (%v)", err)
	}
}
