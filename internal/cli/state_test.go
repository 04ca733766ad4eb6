package cli

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/cli/command"
	"github.com/salvor-project/salvor/internal/demo"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/test/wait"
)

// tree returns a fingerprint of the mode and content of every file and directory below root.
func tree(t testing.TB, root string) map[string]string {
	t.Helper()
	out := map[string]string{}
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, _ := filepath.Rel(root, path)
		info, err := d.Info()
		if err != nil {
			return err
		}
		out[rel] = info.Mode().String()
		if info.Mode().IsRegular() {
			sum, err := digest(path)
			out[rel] += " " + sum
			return err
		}
		return nil
	})
	check(t, err)
	return out
}

func digest(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	h := sha256.New()
	n, err := io.Copy(h, f)
	return fmt.Sprintf("%d bytes, sha256 %s", n, hex.EncodeToString(h.Sum(nil)[:8])), err
}

// originals holds the fingerprints of the data dirs before the recovery, by member.
type originals map[string]map[string]string

// replaces reports whether a plan moves a member's data dir aside.
func replaces(p plan.Plan, member string) bool {
	_, ok := p.Step(plan.StepID(string(action.KindSetAside) + "@" + member))
	return ok
}

// originals fingerprints the data dirs that a plan moves aside. It returns nil until all members
// have been stopped, because etcd writes when it shuts down.
func (s *fixture) originals(c casefile.Case) originals {
	s.t.Helper()
	done := map[plan.StepID]bool{}
	for _, e := range c.Journal {
		if e.Event == casefile.EventDone {
			done[e.Step] = true
		}
	}
	out := originals{}
	for _, step := range c.Plan.Steps {
		if step.Action.Kind() == action.KindStopMember && !done[step.ID] {
			return nil
		}
	}
	for _, name := range demo.Names() {
		if !replaces(*c.Plan, name) {
			continue
		}
		for _, dir := range []string{s.aside(c, name), s.cluster.DataDir(name)} {
			if exists(dir) {
				out[name] = tree(s.t, dir)
				break
			}
		}
		if s.lost(name) {
			delete(out, name)
		}
	}
	return out
}

func (s *fixture) aside(c casefile.Case, member string) string {
	return s.cluster.DataDir(member) + ".salvor-" + c.Name
}

// lost reports whether the scenario left a member without a data dir.
func (s *fixture) lost(member string) bool {
	for _, gone := range s.after.Gone {
		if gone == member {
			return s.scenario != "impostor" // an impostor has created a new one
		}
	}
	return false
}

// checkRecovered checks that everything is as after an uninterrupted recovery.
func (s *fixture) checkRecovered(was originals) {
	s.t.Helper()
	c := s.load()
	s.checkVerified(c)
	s.checkMembership(c)
	s.checkLedger()
	s.checkOriginalsKept(c, was)
	s.checkNoLeftovers(c)
	s.checkLocksReleased()
}

// checkVerified checks that the verdict passed and that the journal has every step done.
func (s *fixture) checkVerified(c casefile.Case) {
	s.t.Helper()
	if c.Verdict == nil || !c.Verdict.Passed {
		s.t.Errorf("got verdict %+v, want passed", c.Verdict)
	}
	done := map[plan.StepID]int{}
	last := int64(0)
	for _, e := range c.Journal {
		if e.Event == casefile.EventDone {
			done[e.Step]++
		}
		if e.Seq != last+1 {
			s.t.Errorf("journal line %d follows line %d", e.Seq, last)
		}
		last = e.Seq
	}
	for _, step := range c.Plan.Steps {
		if done[step.ID] == 0 {
			s.t.Errorf("step %s is not done", step.ID)
		}
	}
	want := command.DemoExpectations()[s.scenario]
	if string(want.Scenario) != string(c.Plan.Scenario) || want.Kind != c.Plan.Source.Kind {
		s.t.Errorf("recovered %s from %s, want %s from %s", c.Plan.Scenario, c.Plan.Source.Kind, want.Scenario, want.Kind)
	}
}

// checkMembership checks for three voters, and for a new cluster ID only after a rebuild.
func (s *fixture) checkMembership(c casefile.Case) {
	s.t.Helper()
	ctx := wait.Context(s.t)
	id, names := s.members(ctx)
	if diff := cmp.Diff(demo.Names(), names); diff != "" {
		s.t.Errorf("members (-want +got):\n%s", diff)
	}
	rebuilt := c.Plan.Source.Kind == selection.FromSurvivor || c.Plan.Source.Kind == selection.FromSnapshot
	if (id == s.id) == rebuilt {
		s.t.Errorf("the cluster was %x and is %x, although rebuilt = %v", s.id, id, rebuilt)
	}
}

// checkLedger waits for writes to resume, and compares etcd with the writer's ledger.
func (s *fixture) checkLedger() {
	s.t.Helper()
	ctx := wait.Context(s.t)
	if err := s.writer.WaitAcked(ctx, 20); err != nil {
		s.t.Errorf("writes did not resume: %v", err)
	}
	check(s.t, s.writer.Pause())
	defer s.writer.Resume()
	client, err := s.cluster.Client()
	check(s.t, err)
	defer client.Close()
	r, err := demo.Compare(ctx, client, s.cluster.LedgerPath())
	check(s.t, err)
	if want := s.after.Newer; r.Lost != want || r.Mismatched != 0 {
		s.t.Errorf("%d of %d acknowledged writes are lost, want %d; %d were never written: %+v", r.Lost, r.Acknowledged, want, r.Mismatched, r.Losses)
	}
}

// checkOriginalsKept checks that the replaced data dirs are unchanged and recorded in the journal.
// A rollback relies on both.
func (s *fixture) checkOriginalsKept(c casefile.Case, was originals) {
	s.t.Helper()
	noted := map[plan.StepID]action.Moved{}
	for _, e := range c.Journal {
		if e.Event == casefile.EventDone && len(e.Result) > 0 {
			var m action.Moved
			_ = json.Unmarshal(e.Result, &m) // only the results of set-aside steps are used
			noted[e.Step] = m
		}
	}
	for _, name := range demo.Names() {
		aside := s.aside(c, name)
		id := plan.StepID(string(action.KindSetAside) + "@" + name)
		if replaces(*c.Plan, name) && noted[id].NothingThere() != (was[name] == nil) {
			s.t.Errorf("the journal's account of %s is wrong: %+v", id, noted[id])
		}
		if was[name] == nil {
			if exists(aside) {
				s.t.Errorf("%s exists, but the member had no data dir", aside)
			}
			continue
		}
		if diff := cmp.Diff(was[name], tree(s.t, aside)); diff != "" {
			s.t.Errorf("the old data dir of %s is not as it was (-want +got):\n%s", name, diff)
		}
	}
}

// checkNoLeftovers checks that no temporary or partial files remain.
func (s *fixture) checkNoLeftovers(c casefile.Case) {
	s.t.Helper()
	known := map[string]bool{"etcd": true, "etcd.json": true, "pki": true, "state": true, "member.log": true}
	for _, name := range demo.Names() {
		home := filepath.Dir(s.cluster.DataDir(name))
		entries, err := os.ReadDir(home)
		check(s.t, err)
		for _, e := range entries {
			path, aside := filepath.Join(home, e.Name()), s.aside(c, name)
			// Building a member leaves a note, from which a resume can tell that the step is done.
			if !known[e.Name()] && path != aside && path != aside+".new.salvor.json" {
				s.t.Errorf("%s was left behind", path)
			}
		}
		mirror, err := os.ReadDir(filepath.Join(home, "state", "cases", c.Name))
		if err != nil {
			continue // this host has no step
		}
		for _, e := range mirror {
			if strings.HasSuffix(e.Name(), ".part") || strings.HasSuffix(e.Name(), ".work") {
				s.t.Errorf("%s was left behind in the case directory of %s", e.Name(), name)
			}
		}
	}
}

// checkLocksReleased waits until no host's lock is held, which means that all host processes exited.
func (s *fixture) checkLocksReleased() {
	s.t.Helper()
	for _, name := range demo.Names() {
		path := filepath.Join(filepath.Dir(s.cluster.DataDir(name)), "state", "lock")
		f, err := os.OpenFile(path, os.O_RDWR, 0)
		if os.IsNotExist(err) {
			continue
		}
		check(s.t, err)
		for last := range wait.Attempts() {
			if err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err == nil || last {
				break
			}
		}
		if err != nil {
			s.t.Errorf("the lock of %s is still held: %v", name, err)
		}
		check(s.t, f.Close())
	}
}
