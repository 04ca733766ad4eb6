package cli

import (
	"encoding/json"
	"maps"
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
)

// TestIntegrationRecoverRollBackAndCleanUp recovers a cluster, rolls it back to its broken state, recovers it
// again, and cleans up the second case.
func TestIntegrationRecoverRollBackAndCleanUp(t *testing.T) {
	s := newFixture(t, "majority-lost")
	s.must(exit.Stopped, "recover") // creates an unapproved case
	s.must(exit.Error, "cleanup", s.newestCase().Name(), "--yes").wantStderr(t, "it never ran")

	was := s.recoverAndFingerprint("--yes")
	s.checkRecovered(was)
	first := s.newestCase()
	s.checkResumeIsNoOp(first)
	s.checkRollback(first, was)
	s.must(exit.Stale, "resume", first.Name()).wantStderr(t, "it was rolled back by case "+first.Name())
	check(t, s.cluster.KillAll()) // a member without a quorum is slow to stop

	// The rollback discarded the writes since the recovery, and clients have seen revisions far
	// above those of the old data.
	again := s.recoverAndFingerprint("--accept-loss", "unknown")
	s.checkVerified(s.load())
	s.checkMembership(s.load())
	s.checkOriginalsKept(s.load(), again)
	s.checkRevisionBumped()
	s.checkCleanup(s.newestCase())

	// The first case cannot be resumed, even without a record of its rollback.
	alone := first.Dir + "-alone"
	check(t, os.Rename(first.Dir, alone))
	s.must(exit.Stale, "resume", alone).wantStderr(t, "has superseded it")
	s.must(exit.OK, "verify")
}

// checkRevisionBumped checks that the rebuilt cluster started above every revision that a client
// has seen, however old its source was.
func (s *fixture) checkRevisionBumped() {
	s.t.Helper()
	c := s.load()
	seen := c.Diagnosis.HighestRevision.Value
	var built struct{ Revision int64 }
	for _, e := range c.Journal {
		if e.Event == casefile.EventDone && e.Step == c.Plan.Expect.BuiltBy {
			check(s.t, json.Unmarshal(e.Result, &built))
		}
	}
	if seen < plan.DefaultBump || built.Revision <= seen {
		s.t.Errorf("clients have seen revision %d, the cluster was built with %d", seen, built.Revision)
	}
}

// recoverAndFingerprint recovers, and returns the fingerprints of the old data dirs. They are taken
// after etcd has stopped and before anything is moved.
func (s *fixture) recoverAndFingerprint(approval ...string) originals {
	s.t.Helper()
	o := faults{WaitAt: string(action.KindSetAside), Waiting: s.path("waiting")}
	_, finish := s.startPaused(o, append([]string{"recover"}, approval...)...)
	was := s.originals(s.load())
	check(s.t, os.Remove(o.Waiting))
	finish().must(s.t, exit.OK)
	if len(was) == 0 {
		s.t.Fatal("nothing was set aside")
	}
	return was
}

// checkResumeIsNoOp resumes a finished case, and checks that no step runs again.
func (s *fixture) checkResumeIsNoOp(f casefile.Directory) {
	s.t.Helper()
	before, err := casefile.ReadJournal(f.Path(casefile.JournalFile))
	check(s.t, err)
	s.must(exit.OK, "resume", f.Dir)
	after, err := casefile.ReadJournal(f.Path(casefile.JournalFile))
	check(s.t, err)
	for _, e := range after[len(before):] {
		if e.Event != casefile.EventBegan && e.Event != casefile.EventEnded {
			s.t.Errorf("resuming a finished case did something: %+v", e)
		}
	}
}

// checkRollback rolls a case back. It checks the restored data dirs before any member starts, and
// then lets the rollback finish.
func (s *fixture) checkRollback(f casefile.Directory, was originals) {
	s.t.Helper()
	s.must(exit.Stopped, "rollback", f.Name())
	o := faults{WaitAt: string(action.KindStartMember), Waiting: s.path("waiting")}
	_, finish := s.startPaused(o, "rollback", f.Name(), "--accept-loss", "unknown")
	for _, name := range demo.Names() {
		dir := s.cluster.DataDir(name)
		if s.lost(name) {
			if exists(dir) {
				s.t.Errorf("%s was lost before the recovery and is there after the rollback", dir)
			}
			continue
		}
		if diff := cmp.Diff(was[name], tree(s.t, dir)); diff != "" {
			s.t.Errorf("%s is not as it was (-want +got):\n%s", dir, diff)
		}
	}
	check(s.t, os.Remove(o.Waiting))
	finish().must(s.t, exit.OK)
	for _, name := range demo.Names() {
		pids, err := s.cluster.PIDs(name)
		check(s.t, err)
		if runs := len(pids) > 0; runs == s.lost(name) {
			s.t.Errorf("%s: got running = %v, want it running only if it was not lost", name, runs)
		}
		if undone := s.cluster.DataDir(name) + ".salvor-" + f.Name() + ".undone"; !exists(undone) {
			s.t.Errorf("the recovery's data dir was not kept: %s", undone)
		}
	}
	s.checkLocksReleased()
}

// checkCleanup runs a cleanup, and checks that it deletes exactly what was moved aside.
func (s *fixture) checkCleanup(f casefile.Directory) {
	s.t.Helper()
	before := s.paths()
	s.must(exit.Stopped, "cleanup", f.Name())
	if diff := cmp.Diff(before, s.paths()); diff != "" {
		s.t.Errorf("an unapproved cleanup changed files:\n%s", diff)
	}
	s.must(exit.OK, "cleanup", f.Name(), "--accept-loss", "unknown")
	after := s.paths()
	var gone []string
	for _, p := range before {
		if !slices.Contains(after, p) {
			gone = append(gone, p)
		}
	}
	// Only m1 had a data dir to move aside, and it has the image's report.
	var want []string
	tag := "etcd.salvor-" + f.Name()
	want = append(want, "m1/"+tag, "m1/state/cases/"+f.Name()+"/image.db.json")
	for _, name := range demo.Names() {
		image := name + "/state/cases/" + f.Name() + "/image.db"
		want = append(want, image, image+".checksum.json", name+"/"+tag+".new.salvor.json")
	}
	slices.Sort(want)
	if diff := cmp.Diff(want, gone); diff != "" {
		s.t.Errorf("removed (-want +got):\n%s", diff)
	}
	s.checkMembership(s.loadCase(f))
}

// paths lists the entries of the hosts' directories and case directories, but not of data dirs.
func (s *fixture) paths() []string {
	s.t.Helper()
	out := map[string]bool{}
	for _, pattern := range []string{"*/*", "*/state/cases/*/*"} {
		found, err := filepath.Glob(s.path("demo", "hosts", pattern))
		check(s.t, err)
		for _, p := range found {
			out[strings.TrimPrefix(p, s.path("demo", "hosts")+"/")] = true
		}
	}
	return slices.Sorted(maps.Keys(out))
}

func (s *fixture) loadCase(f casefile.Directory) casefile.Case {
	s.t.Helper()
	c, err := f.Load()
	check(s.t, err)
	return c
}

// TestIntegrationRollbackOfInterruptedCase kills the coordinator halfway. A rollback must restore
// the original files and restart the members that were running.
func TestIntegrationRollbackOfInterruptedCase(t *testing.T) {
	for _, at := range sample.First(2, action.KindStartMember, action.KindPromoteLearner, action.KindPutInPlace, action.KindCheckHash, action.KindAddLearner) {
		t.Run(string(at), func(t *testing.T) {
			scenario := servingFirst
			if at == action.KindStartMember || at == action.KindPutInPlace {
				scenario = "majority-lost"
			}
			s := newFixture(t, scenario)
			o := faults{WaitAt: string(action.KindSetAside), Waiting: s.path("waiting")}
			p, finish := s.startPaused(o, s.recoverArgs()...)
			was := s.originals(s.load())
			check(t, p.Kill())
			finish()
			s.checkLocksReleased()
			f := s.newestCase()
			o = faults{WaitAt: string(at), Waiting: s.path("waiting2")}
			p, finish = s.startPaused(o, "resume", f.Name())
			check(t, p.Kill())
			finish()
			s.checkLocksReleased()
			o = faults{WaitAt: string(action.KindStartMember), Waiting: s.path("waiting3")}
			_, finish = s.startPaused(o, "rollback", f.Name(), "--yes", "--accept-loss", "unknown")
			if diff := cmp.Diff(was["m1"], tree(t, s.cluster.DataDir("m1"))); diff != "" {
				t.Errorf("m1 does not have its files back (-want +got):\n%s", diff)
			}
			check(t, os.Remove(o.Waiting))
			finish().must(t, exit.OK)
			for _, name := range demo.Names() {
				pids, err := s.cluster.PIDs(name)
				check(t, err)
				if runs := len(pids) > 0; runs == s.lost(name) {
					t.Errorf("%s: got running = %v, want it running only if it was not lost", name, runs)
				}
				if s.lost(name) && exists(s.cluster.DataDir(name)) {
					t.Errorf("%s was lost before and has files now", name)
				}
			}
			check(t, s.cluster.KillAll())
			s.must(exit.OK, "recover", "--accept-loss", "unknown")
			s.checkVerified(s.load())
		})
	}
}
