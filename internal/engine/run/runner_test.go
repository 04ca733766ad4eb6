package run

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run/execute"
	"github.com/salvor-project/salvor/internal/engine/run/internal/permit"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/wait"
)

// fixture has two hosts, each with a directory, and a plan that moves the directories aside one
// after the other.
type fixture struct {
	*testing.T
	dir string
	cfg cluster.Config
	p   plan.Plan
	// dead are hosts that cannot be reached.
	dead map[string]bool
	// streams has the last connection to each host.
	streams sync.Map
}

var errNoRoute = errors.New("no route to host")

// asResume makes the runner resume a plan that an operator has already approved.
func (x *fixture) asResume(r *Runner) {
	x.Helper()
	r.Accepted = ""
	j, entries, err := casefile.OpenJournal(r.Case.Path(casefile.JournalFile))
	if err != nil {
		x.Fatal(err)
	}
	defer j.Close()
	if !casefile.Accepted(entries) {
		if _, _, err := j.Append(casefile.Entry{Plan: x.p.ID, Event: casefile.EventAccepted}); err != nil {
			x.Fatal(err)
		}
	}
}

func twoHosts(t *testing.T) *fixture {
	t.Helper()
	x := &fixture{T: t, dir: t.TempDir(), dead: map[string]bool{}}
	for _, name := range []string{"a", "b"} {
		x.cfg.Hosts = append(x.cfg.Hosts, cluster.Host{Name: name, Via: cluster.ViaLocal, StateDir: filepath.Join(x.dir, name, "state")})
		x.makeDir(name, "data")
	}
	x.p = plan.Plan{ID: "plan-1", Case: "case-1", Config: x.cfg, Steps: []plan.Step{
		{ID: "set-aside@a", Host: "a", Action: action.SetAside{From: x.at("a", "data"), To: x.at("a", "aside")}},
		{ID: "set-aside@b", Host: "b", Action: action.SetAside{From: x.at("b", "data"), To: x.at("b", "aside")}, Needs: []plan.StepID{"set-aside@a"}},
	}}
	return x
}

func (x *fixture) at(host, name string) string { return filepath.Join(x.dir, host, name) }

// makeDir creates a directory with a file in it.
func (x *fixture) makeDir(host, name string) {
	x.Helper()
	if err := errors.Join(os.MkdirAll(x.at(host, name), 0o700), os.WriteFile(filepath.Join(x.at(host, name), "db"), []byte(host), 0o600)); err != nil {
		x.Fatal(err)
	}
}

// runner returns a new Runner, as a new Salvor process would create it. The case is on the
// coordinator.
func (x *fixture) runner() *Runner {
	x.Helper()
	side := transport.Command{Version: "test", Methods: func(string) transport.Methods { return Methods("test") }}
	fleet, err := rpc.NewFleet(x.cfg, "test", func(h cluster.Host) (transport.Transport, error) {
		return switchableTransport{x, h.Name, transport.Local{Name: h.Name, Run: side.Run}}, nil
	})
	if err != nil {
		x.Fatal(err)
	}
	x.Cleanup(func() { _ = fleet.Close() })
	dir := filepath.Join(x.dir, "cases", "case-1")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		x.Fatal(err)
	}
	return &Runner{Fleet: fleet, Case: casefile.Directory{Dir: dir}, By: "test", Accepted: "everything"}
}

// switchableTransport connects to a host that the test can make unreachable.
type switchableTransport struct {
	*fixture
	to string
	transport.Local
}

func (w switchableTransport) String() string { return w.Local.String() }

func (w switchableTransport) Start(ctx context.Context, args ...string) (transport.Stream, error) {
	if w.dead[w.to] {
		return nil, errNoRoute
	}
	s, err := w.Local.Start(ctx, args...)
	w.streams.Store(w.to, s)
	return s, err
}

// moved returns the names of the hosts whose directory was moved aside.
func (x *fixture) moved() string {
	out := ""
	for _, h := range []string{"a", "b"} {
		if _, err := os.Stat(x.at(h, "aside")); err == nil {
			out += h
		}
	}
	return out
}

// Recheck runs with all locks held. If it fails, nothing is changed or journaled. Once a step has
// changed something, Recheck is told so.
func TestAStalePlanTouchesNothing(t *testing.T) {
	x := twoHosts(t)
	stale := errors.New("stale")
	r := x.runner()
	r.Recheck = func(ctx context.Context, _ bool) error {
		if err := x.runner().Fleet.Lock(ctx, transport.NewOwner("somebody-else")); !errors.Is(err, transport.ErrLocked) {
			t.Errorf("Recheck ran without the locks: %v", err)
		}
		return stale
	}
	if err := r.Run(t.Context(), x.p); !errors.Is(err, stale) || x.moved() != "" {
		t.Fatalf("got %v, moved %q; want the stale error and no change", err, x.moved())
	}
	if entries, err := casefile.ReadJournal(r.Case.Path(casefile.JournalFile)); err != nil || len(entries) > 0 {
		t.Errorf("the journal has %d lines, %v; want none", len(entries), err)
	}
	_ = r.Fleet.Close()

	ctx, cancel := context.WithCancel(t.Context())
	r = x.runner()
	r.OnPoint = func(p Point, id plan.StepID) {
		if p == AfterDone && id == "set-aside@a" {
			cancel()
		}
	}
	if err := r.Run(ctx, x.p); err == nil || x.moved() != "a" {
		t.Fatalf("interrupted after a: got %v, moved %q", err, x.moved())
	}
	_ = r.Fleet.Close()
	r = x.runner()
	x.asResume(r)
	r.Recheck = func(_ context.Context, begun bool) error {
		if !begun {
			return stale
		}
		return nil
	}
	if err := r.Run(t.Context(), x.p); err != nil || x.moved() != "ab" {
		t.Errorf("a resume was rechecked although the plan had already changed something: %v, moved %q", err, x.moved())
	}
}

// A resume continues until it needs the unreachable host. A lock held by another case stops both.
func TestNewRunRequiresAllHosts(t *testing.T) {
	x := twoHosts(t)
	x.dead["b"] = true
	r := x.runner()
	if err := r.Run(t.Context(), x.p); !errors.Is(err, errNoRoute) || !strings.Contains(err.Error(), "lock b") || x.moved() != "" {
		t.Fatalf("got %v, moved %q", err, x.moved())
	}
	_ = r.Fleet.Close()
	r = x.runner()
	if r.Accepted = ""; !errors.Is(r.Run(t.Context(), x.p), ErrNotAccepted) || x.moved() != "" {
		t.Errorf("an unapproved plan was started: moved %q", x.moved())
	}
	x.asResume(r)
	var stopped *Stopped
	if err := r.Run(t.Context(), x.p); !errors.As(err, &stopped) || stopped.Host != "b" || x.moved() != "a" {
		t.Errorf("a resume: got %v, moved %q", err, x.moved())
	}
	_ = r.Fleet.Close()

	x = twoHosts(t)
	other, err := x.runner().Fleet.Host("b")
	if err == nil {
		err = other.Lock(t.Context(), transport.NewOwner("case-2"))
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, accepted := range []string{"everything", ""} {
		r := x.runner()
		if r.Accepted = accepted; accepted == "" {
			x.asResume(r)
		}
		if err := r.Run(t.Context(), x.p); !errors.Is(err, transport.ErrLocked) || x.moved() != "" {
			t.Errorf("accepted %q: got %v, moved %q", accepted, err, x.moved())
		}
		_ = r.Fleet.Close()
	}
}

// The steps of another plan can have the same IDs.
func TestJournalOfAnotherPlanIsRefused(t *testing.T) {
	x := twoHosts(t)
	r := x.runner()
	j, _, err := casefile.OpenJournal(r.Case.Path(casefile.JournalFile))
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := j.Append(casefile.Entry{Plan: "plan-2", Event: casefile.EventDone, Step: "set-aside@a"}); err != nil {
		t.Fatal(err)
	}
	_ = j.Close()
	if err := r.Run(t.Context(), x.p); err == nil || !strings.Contains(err.Error(), "belongs to plan plan-2") || x.moved() != "" {
		t.Errorf("got %v, moved %q; want a refusal", err, x.moved())
	}
}

// Both directories exist, so the step is neither done nor safe to run.
func TestUnsureStepStopsRun(t *testing.T) {
	x := twoHosts(t)
	x.makeDir("b", "built")
	x.p.Steps[1].Action = action.PutInPlace{From: x.at("b", "built"), To: x.at("b", "data")}
	r := x.runner()
	if err := r.Run(t.Context(), x.p); !errors.Is(err, ErrUnsure) || !strings.Contains(err.Error(), "both") {
		t.Fatalf("got %v, want ErrUnsure", err)
	}
	entries, err := casefile.ReadJournal(r.Case.Path(casefile.JournalFile))
	if err != nil {
		t.Fatal(err)
	}
	if slices.ContainsFunc(entries, func(e casefile.Entry) bool {
		return e.Step == "set-aside@b" && (e.Event == casefile.EventStarted || e.Event == casefile.EventDone)
	}) {
		t.Errorf("the step was started: %+v", entries)
	}
	for _, name := range []string{"built", "data"} {
		if _, err := os.Stat(x.at("b", name)); err != nil {
			t.Error(err)
		}
	}
}

// A host that missed a line gets the whole journal with the next one. Otherwise a resume from its
// mirror would treat the missing step as not done.
func TestMirrorHasNoGaps(t *testing.T) {
	x := twoHosts(t)
	r := x.runner()
	r.plan, r.unreachable = x.p, map[string]error{}
	l, _, _, err := r.openJournal()
	if err != nil {
		t.Fatal(err)
	}
	defer l.close()
	mirror := filepath.Join(transport.CasesDir(x.cfg.Hosts[1].StatePath()), "case-1")
	note := func(step plan.StepID) {
		t.Helper()
		if err := l.write(t.Context(), casefile.Entry{Plan: "plan-1", Event: casefile.EventDone, Step: step}); err != nil {
			t.Fatal(err)
		}
	}
	same := func(step plan.StepID) {
		t.Helper()
		note(step)
		want, err1 := os.ReadFile(r.Case.Path(casefile.JournalFile))
		got, err2 := os.ReadFile(filepath.Join(mirror, casefile.JournalFile))
		if err := errors.Join(err1, err2); err != nil || !bytes.Equal(want, got) {
			t.Errorf("after %s the mirror holds\n%s\nand the journal\n%s%v", step, got, want, err)
		}
	}
	same("one")
	if err := errors.Join(os.Rename(mirror, mirror+".away"), os.WriteFile(mirror, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	note("two")
	if err := errors.Join(os.Remove(mirror), os.Rename(mirror+".away", mirror)); err != nil {
		t.Fatal(err)
	}
	same("three")
	same("four")
	if err := l.mirrors[1].Close(); err != nil {
		t.Fatal(err)
	}
	x.dead["b"] = true
	note("five")
	x.dead["b"] = false
	same("six")
}

// This holds even if all steps between the two are already done.
func TestSuccessorsWaitForRepeatedStep(t *testing.T) {
	r := &Runner{schedule: schedule{plan: plan.Plan{Steps: []plan.Step{{ID: "stop"}, {ID: "read", Needs: []plan.StepID{"stop"}}, {ID: "build", Needs: []plan.StepID{"read"}}}}}}
	for done, want := range map[plan.StepID]string{"read": "stop", "stop": "read", "": "stop"} {
		got := r.ready(map[plan.StepID]bool{done: true}, map[plan.StepID]bool{})
		if len(got) != 1 || string(got[0].ID) != want {
			t.Errorf("with %q done: %+v, want %s", done, got, want)
		}
	}
}

// serves starts a real etcd as m1 on host a, and returns its data dir.
func (x *fixture) serves() string {
	x.Helper()
	dir, at := x.at("a", "etcd"), func() string { return "http://127.0.0.1:" + strconv.Itoa(ports.Free(x)) }
	client, peer := at(), at()
	command := []string{etcds.Path(x, etcds.V3_7), "--name=m1", "--data-dir=" + dir, "--listen-client-urls=" + client, "--advertise-client-urls=" + client,
		"--listen-peer-urls=" + peer, "--initial-advertise-peer-urls=" + peer, "--initial-cluster=m1=" + peer, "--log-outputs=" + x.at("a", "etcd.log")}
	x.cfg.Members = []cluster.Member{{Name: "m1", Host: "a", DataDir: dir, ClientURLs: []string{client}, PeerURLs: []string{peer},
		Run: cluster.Supervisor{Process: &cluster.Process{Command: command}}}}
	cmd := exec.Command(command[0], command[1:]...)
	if err := cmd.Start(); err != nil {
		x.Fatal(err)
	}
	ended := make(chan struct{})
	go func() { _ = cmd.Wait(); close(ended) }()
	x.Cleanup(func() { _ = cmd.Process.Kill(); <-ended })
	wait.Until(x, "etcd to serve", func() error {
		if log, err := os.ReadFile(x.at("a", "etcd.log")); !bytes.Contains(log, []byte("ready to serve client requests")) {
			return errors.Join(err, errors.New(string(log)))
		}
		return nil
	})
	return dir
}

// If its files were already read, the resume fails instead, because the image would lack its newer
// writes.
func TestIntegrationAMemberThatCameBackIsStoppedAgain(t *testing.T) {
	for _, read := range []bool{true, false} {
		x := twoHosts(t)
		dir := x.serves()
		x.p.Config = x.cfg
		x.p.Steps = []plan.Step{
			{ID: "stop-member@m1", Host: "a", Action: action.StopMember{Member: "m1"}},
			{ID: "salvage@m1", Host: "a", Action: action.Salvage{DB: filepath.Join(dir, "member", "snap", "db"), WALDir: filepath.Join(dir, "member", "wal"), Out: x.at("a", "image.db")}, Needs: []plan.StepID{"stop-member@m1"}},
			{ID: "set-aside@m1", Host: "a", Action: action.SetAside{From: dir, To: x.at("a", "aside")}, Needs: []plan.StepID{"salvage@m1"}},
		}
		r := x.runner()
		j, _, err := casefile.OpenJournal(r.Case.Path(casefile.JournalFile))
		if err != nil {
			t.Fatal(err)
		}
		for i, s := range x.p.Steps {
			if i == 0 || i == 1 && read {
				if _, _, err := j.Append(casefile.Entry{Plan: x.p.ID, Event: casefile.EventDone, Step: s.ID}); err != nil {
					t.Fatal(err)
				}
			}
		}
		_ = j.Close()
		x.asResume(r)
		err = r.Run(t.Context(), x.p)
		if read {
			var stopped *Stopped
			if !errors.Is(err, errRanAgain) || !errors.As(err, &stopped) || !strings.Contains(stopped.Hint().String(), "salvor case rollback") || x.moved() != "" {
				t.Errorf("its files were read: got %v, moved %q", err, x.moved())
			}
		} else if err != nil || x.moved() != "a" {
			t.Errorf("its files were not read: got %v, moved %q", err, x.moved())
		}
		_ = r.Fleet.Close()
	}
}

// A resume starts the member again, and waits for it again.
func TestIntegrationAMemberThatDiedSinceIsStartedAgain(t *testing.T) {
	x := twoHosts(t)
	x.cfg.Members = nil
	x.serves()
	x.p.Config = x.cfg
	x.p.Steps = []plan.Step{
		{ID: "start-member@m1", Host: "a", Action: action.StartMember{Member: "m1", InitialCluster: cluster.InitialCluster(x.cfg.Members)}},
		{ID: "await-quorum@m1", Host: "a", Action: action.AwaitQuorum{Member: "m1", Voters: 1}, Needs: []plan.StepID{"start-member@m1"}},
		{ID: "set-aside@b", Host: "b", Action: action.SetAside{From: x.at("b", "data"), To: x.at("b", "aside")}, Needs: []plan.StepID{"await-quorum@m1"}},
	}
	stop := func() {
		t.Helper()
		env := execute.Env{Config: x.cfg, Host: "a", CaseDir: x.at("a", "case")}
		if _, err := execute.Do(context.WithoutCancel(t.Context()), permit.Grant(), env, action.StopMember{Member: "m1"}, nil); err != nil {
			t.Error(err)
		}
	}
	again := func() (out []string) {
		t.Helper()
		r := x.runner()
		defer r.Fleet.Close()
		x.asResume(r)
		r.OnUpdate = func(u Update) {
			if u.Event == casefile.EventDone {
				out = append(out, string(u.Step.ID))
			}
		}
		if err := r.Run(t.Context(), x.p); err != nil {
			t.Fatal(err)
		}
		return out
	}
	defer stop()
	if got := again(); len(got) != 3 {
		t.Fatalf("the first run did %v, want 3 steps", got)
	}
	if got := again(); len(got) != 0 {
		t.Errorf("nothing has changed, and a resume did %v", got)
	}
	stop()
	if got := strings.Join(again(), " "); got != "start-member@m1 await-quorum@m1" {
		t.Errorf("after the member exited, a resume did %q, want the start and the wait", got)
	}
}

// The journal records the digest of the copy.
func TestFilesAreCopiedFromHostToHost(t *testing.T) {
	x := twoHosts(t)
	x.p.Steps = []plan.Step{{ID: "copy-files@b", Host: "b", Action: action.CopyFiles{FromHost: "a", From: filepath.Join(x.at("a", "data"), "db"), To: x.at("b", "copy.db")}}}
	r := x.runner()
	if err := r.Run(t.Context(), x.p); err != nil {
		t.Fatal(err)
	}
	if b, err := os.ReadFile(x.at("b", "copy.db")); err != nil || string(b) != "a" {
		t.Errorf("the copy has %q, %v; want a", b, err)
	}
	entries, err := casefile.ReadJournal(r.Case.Path(casefile.JournalFile))
	if err != nil || !slices.ContainsFunc(entries, func(e casefile.Entry) bool {
		return e.Event == casefile.EventDone && strings.Contains(string(e.Result), `"bytes":1,"sha256":"ca978112ca1bbdcafac231b39a23dc4da786eff8147c4e72b9807785afee48bb"`)
	}) {
		t.Errorf("got journal %+v, %v; want the size and digest", entries, err)
	}
}

// A canceled step is journaled as interrupted.
func TestInterruptionIsNotAFailure(t *testing.T) {
	x := twoHosts(t)
	ctx, stop := context.WithCancel(t.Context())
	r := x.runner()
	r.OnPoint = func(p Point, _ plan.StepID) {
		if p == AfterStarted {
			stop()
		}
	}
	if err := r.Run(ctx, x.p); !errors.Is(err, context.Canceled) {
		t.Fatalf("it was not interrupted: %v", err)
	}
	_ = r.Fleet.Close()
	entries, err := casefile.ReadJournal(r.Case.Path(casefile.JournalFile))
	if err != nil {
		t.Fatal(err)
	}
	failed := 0
	for _, e := range entries {
		if e.Event == casefile.EventFailed {
			failed++
			if !strings.HasPrefix(e.Error, "interrupted: ") {
				t.Errorf("%s: got %s, want an interruption", e.Step, e.Error)
			}
		}
	}
	if failed == 0 {
		t.Error("no step was interrupted")
	}
	x = twoHosts(t)
	x.p.Steps[0].Action = action.Salvage{DB: x.at("a", "no-such-db"), Out: x.at("a", "image.db")}
	if err := x.runner().Run(t.Context(), x.p); err == nil || strings.Contains(err.Error(), "interrupted") {
		t.Errorf("a failure is reported as an interruption: %v", err)
	}
}

// A killed run of the same case still holds a lock for a while.
func TestRunWaitsForOrphanedLock(t *testing.T) {
	x := twoHosts(t)
	r, left := x.runner(), x.runner()
	defer r.Fleet.Close()
	h, err := left.Fleet.Host("b")
	if err == nil {
		err = h.Lock(t.Context(), transport.NewOwner(r.Case.Name()))
	}
	if err != nil {
		t.Fatal(err)
	}
	const held = 700 * time.Millisecond
	time.AfterFunc(held, func() { _ = left.Fleet.Close() })
	begin := time.Now()
	if err := r.Run(t.Context(), x.p); err != nil || x.moved() != "ab" {
		t.Errorf("got %v and moved %q, want success and ab", err, x.moved())
	}
	if took := time.Since(begin); took < held {
		t.Errorf("the run began after %s, while the lock was held", took)
	}
}
