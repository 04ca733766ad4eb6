package cli

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/test/sample"
)

// killScenarios returns the scenarios whose recovery is killed at every step. A normal run uses one
// rebuild and one repair of a live cluster. `make exhaustive` uses all of them.
func killScenarios() []string {
	return sample.First(2, "majority-lost", "member-lost", servingFirst, "no-space", "stopped", "power-cut", "all-lost", "all-lost --rebuild=one", "impostor")
}

// TestIntegrationKilledCoordinator kills the coordinator at every step boundary, and once in the
// middle of every action, with or without its host processes. It resumes each time, from the case
// directory or from a host's mirror. The result must equal that of an uninterrupted run.
func TestIntegrationKilledCoordinator(t *testing.T) {
	for _, scenario := range killScenarios() {
		t.Run(scenario, func(t *testing.T) {
			s := newFixture(t, scenario)
			o := faults{Marks: s.path("marks")}
			e := s.salvor(o, s.recoverArgs()...)
			o.Early = 6
			var was originals
			var next []string
			n := 0
			// If its host processes die first, the coordinator may exit before it is killed.
			for ; e.killed || len(marks(o.Marks)) > n; n++ {
				// It may have died before it restored the case directory from a mirror.
				if n == 0 || exists(s.path("cases", next[1])) {
					c := s.load()
					if was == nil {
						was = s.originals(c)
					}
					next = s.resume(c, n)
				}
				e = s.salvor(o, next...)
			}
			e.must(t, exit.OK)
			s.checkRecovered(was)
			s.checkKilledEverywhere(n)
			s.checkNothingRepeated()
		})
	}
}

// resume returns the command line for the n-th resume. In every second pair of resumes, it removes
// the case directory and uses a host's mirror, rotating through the hosts.
func (s *fixture) resume(c casefile.Case, n int) []string {
	s.t.Helper()
	directory := casefile.Directory{Dir: s.path("cases", c.Name)}
	if n/2%2 == 0 {
		return []string{"resume", c.Name}
	}
	hosts := c.Plan.Hosts()
	from := hosts[n/4%len(hosts)]
	s.checkMirror(directory, from)
	check(s.t, os.MkdirAll(s.path("gone"), 0o700))
	check(s.t, os.Rename(directory.Dir, s.path("gone", time.Now().Format("150405.000000"))))
	return []string{"resume", c.Name, "--mirror", from}
}

// checkMirror checks that a host's mirror equals the journal. Either may be ahead by the one line
// that was being written when the coordinator died.
func (s *fixture) checkMirror(directory casefile.Directory, host string) {
	s.t.Helper()
	h, _ := s.cluster.Config().Host(host)
	own, err := os.ReadFile(directory.Path(casefile.JournalFile))
	check(s.t, err)
	mirror, err := os.ReadFile(filepath.Join(h.StatePath(), "cases", directory.Name(), casefile.JournalFile))
	check(s.t, err)
	long, short := own, mirror
	if len(long) < len(short) {
		long, short = short, long
	}
	if rest, ok := bytes.CutPrefix(long, short); !ok || bytes.Count(rest, []byte("\n")) > 1 {
		s.t.Errorf("the mirror on %s differs from the journal (-journal +mirror):\n%s", host,
			cmp.Diff(strings.Split(string(own), "\n"), strings.Split(string(mirror), "\n")))
	}
}

// checkKilledEverywhere checks that the coordinator was killed at every possible point.
func (s *fixture) checkKilledEverywhere(deaths int) {
	s.t.Helper()
	died := map[string]bool{}
	hits := 0
	for _, m := range marks(s.path("marks")) {
		if died[m] {
			s.t.Errorf("killed twice at %s", m)
		}
		died[m] = true
		if strings.HasPrefix(m, inside+":") {
			hits++
		}
	}
	began := 0
	for _, step := range s.load().Plan.Steps {
		points := []run.Point{run.BeforeDone, run.AfterDone}
		if died[mark(string(run.BeforeStarted), step.ID)] || died[mark(string(run.AfterStarted), step.ID)] || neverFound(step.Action.Kind()) {
			points = append(points, sample.First(1, run.AfterStarted, run.BeforeStarted)...)
			began++
		}
		for _, p := range points {
			if !died[mark(string(p), step.ID)] {
				s.t.Errorf("never killed at %s of %s", p, step.ID)
			}
		}
	}
	if !killedBeforeAStep(s.path("marks")) {
		s.t.Error("never killed before the first step")
	}
	if len(died) != deaths {
		s.t.Errorf("%d deaths, but %d marks", deaths, len(died))
	}
	if hits < began/3 {
		s.t.Errorf("only %d of %d actions were hit in the middle", hits, began)
	}
	s.t.Logf("%d deaths, %d of them in the middle of %d actions", deaths, hits, began)
}

// checkNothingRepeated checks that completed actions were detected and not repeated. Each action
// was killed once after it finished but before the journal recorded that.
func (s *fixture) checkNothingRepeated() {
	s.t.Helper()
	c := s.load()
	for _, e := range c.Journal {
		if e.Event != casefile.EventDone || e.Found {
			continue
		}
		step, _ := c.Plan.Step(e.Step)
		switch step.Action.Kind() {
		case action.KindCopyFiles, action.KindCheckImage, action.KindCheckHash, action.KindCanary: // their results are valid only at the time
		case action.KindDefragment: // repeated if the db is near its quota
		default:
			s.t.Errorf("%s was repeated after it had finished", e.Step)
		}
	}
}

// neverFound reports whether an action of this kind can never be found done before it starts.
func neverFound(kind action.Kind) bool {
	switch kind {
	case action.KindStopMember, action.KindSetAside, action.KindAwaitQuorum, action.KindDefragment:
		return false
	}
	return true
}

// TestIntegrationKilledHost kills the host process in the middle of every action. The run must reconnect,
// check what was done, and finish without a resume.
func TestIntegrationKilledHost(t *testing.T) {
	for _, scenario := range killScenarios() {
		t.Run(scenario, func(t *testing.T) {
			s := newFixture(t, scenario)
			o := faults{HostMarks: s.path("marks"), WaitAt: string(action.KindSetAside), Waiting: s.path("waiting")}
			_, finish := s.start(o, s.recoverArgs()...)
			ends := make(chan processResult, 1)
			go func() { ends <- finish() }()
			var was originals
			var e processResult
			for over := false; !over; {
				select {
				case e = <-ends:
					over = true
				case <-time.After(5 * time.Millisecond):
					if exists(o.Waiting) {
						was = s.originals(s.load())
						check(t, os.Remove(o.Waiting))
					}
				}
			}
			e.must(t, exit.OK)
			s.checkRecovered(was)
			s.checkHostsKilled()
			if scenario == "member-lost" || scenario == "majority-lost" {
				s.resumeFromStaleMirror()
			}
		})
	}
}

// checkHostsKilled checks that a host process was killed during every action that started, and
// that every mirror is still intact.
func (s *fixture) checkHostsKilled() {
	s.t.Helper()
	c := s.load()
	died := map[string]bool{}
	for _, m := range marks(s.path("marks")) {
		died[m] = true
	}
	for _, e := range c.Journal {
		if e.Event != casefile.EventStarted {
			continue
		}
		step, _ := c.Plan.Step(e.Step)
		for _, m := range hostMarks(s.t, step) {
			if !died[m] {
				s.t.Errorf("no host process was killed during %s: %s is missing", step.ID, m)
			}
		}
	}
	for _, host := range c.Plan.Hosts() {
		s.checkMirror(s.newestCase(), host)
	}
	s.t.Logf("%d host processes were killed", len(died))
}

// hostMarks returns the marks of all processes that take part in a step.
func hostMarks(t testing.TB, step plan.Step) []string {
	t.Helper()
	if a, ok := step.Action.(action.CopyFiles); ok {
		return []string{transferMark("send", a.From), transferMark("receive", a.To)}
	}
	do, err := json.Marshal(step.Action)
	check(t, err)
	return []string{actionMark(step.Host, step.Action.Kind(), do)}
}

// resumeFromStaleMirror resumes from a mirror that lacks almost the whole journal. Every step must
// be repeated or found done, without losing any result of the recovery.
func (s *fixture) resumeFromStaleMirror() {
	s.t.Helper()
	c := s.load()
	was := s.originals(c)
	host := c.Plan.Hosts()[0]
	h, _ := s.cluster.Config().Host(host)
	mirror := filepath.Join(h.StatePath(), "cases", c.Name, casefile.JournalFile)
	b, err := os.ReadFile(mirror)
	check(s.t, err)
	lines := bytes.SplitAfter(b, []byte("\n"))
	check(s.t, os.WriteFile(mirror, bytes.Join(lines[:2], nil), 0o600))
	check(s.t, os.Rename(s.newestCase().Dir, s.path("gone")))
	s.must(exit.OK, "resume", c.Name, "--mirror", host)
	s.checkRecovered(was)
}
