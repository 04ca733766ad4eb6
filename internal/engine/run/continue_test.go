package run

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

func TestStageFiles(t *testing.T) {
	h, err := twoHosts(t).runner().Fleet.Host("a")
	if err != nil {
		t.Fatal(err)
	}
	files := []bundle.File{{Data: []byte("a")}, {Data: make([]byte, maxBatchBytes+1)}, {Data: []byte("b")}, {Data: []byte("c")}}
	if err := StageFiles(t.Context(), h, "not/a-name", files[:1]); err == nil {
		t.Fatal("a path was accepted as a case name")
	}
	err = StageFiles(t.Context(), h, "case-1", files)
	if kept, _ := filepath.Glob(plan.FetchedDir(h.Host, "case-1") + "/[^.]*"); err != nil || len(kept) != len(files) {
		t.Errorf("%d of %d files were staged, %v", len(kept), len(files), err)
	}
}

func TestBatchLen(t *testing.T) {
	one, most, all := bundle.File{Data: []byte("a")}, bundle.File{Data: make([]byte, maxBatchBytes-1)}, bundle.File{Data: make([]byte, maxBatchBytes+1)}
	for want, files := range map[int][]bundle.File{1: {all, one}, 2: {most, one, one}, 3: {one, one, one}} {
		if got := batchLen(files); got != want {
			t.Errorf("batchLen = %d, want %d", got, want)
		}
	}
}

// The step fails, or its host is unreachable. A rollback then ends with an error, because no
// verification follows it.
func TestRunContinuesAfterOptionalStep(t *testing.T) {
	for _, c := range []struct {
		undoes string
		away   bool
	}{{"", false}, {"", true}, {"case-0", false}} {
		x := twoHosts(t)
		x.p.Undoes, x.dead["a"] = c.undoes, c.away
		x.p.Steps[0].Action, x.p.Steps[0].Optional = action.RestartKubelet{}, true // fails, because a is not a node
		r := x.runner()
		err := r.Run(t.Context(), x.p)
		var stopped *Stopped
		if x.moved() != "b" || (err == nil) != (c.undoes == "") || errors.As(err, &stopped) && (stopped.Host != "a" || strings.Contains(stopped.Hint().String(), "rollback")) {
			t.Errorf("%+v: got moved %q and error %v, want b, and an error only for a rollback", c, x.moved(), err)
		}
		if entries, err := casefile.ReadJournal(r.Case.Path(casefile.JournalFile)); err != nil || !casefile.Accepted(entries) {
			t.Errorf("%+v: the journal lacks the operator's approval (%v)", c, err)
		}
	}
}

func TestEveryHostGetsThePlan(t *testing.T) {
	x, want := twoHosts(t), []byte("{}\n")
	r := x.runner()
	if err := errors.Join(os.WriteFile(r.Case.Path(casefile.PlanFile), want, 0o600), r.Run(t.Context(), x.p)); err != nil {
		t.Fatal(err)
	}
	for i, h := range x.cfg.Hosts {
		if got, err := os.ReadFile(filepath.Join(h.StatePath(), "cases", "case-1", casefile.PlanFile)); !bytes.Equal(got, want) || r.journal.mirrors[i].behind {
			t.Errorf("%s has %q (%v), or its journal is behind", h.Name, got, err)
		}
	}
	x.dead["b"] = true
	if errs := x.runner().connectAll(t.Context(), []string{"a", "b"}); errs[0] != nil || errs[1] == nil {
		t.Errorf("got %v, want an error only for b", errs)
	}
}

func TestResumeRechecksUntouchedPlan(t *testing.T) {
	x, stale := twoHosts(t), errors.New("stale")
	r := x.runner()
	x.asResume(r)
	r.Recheck = func(context.Context, bool) error { return stale }
	if err := r.Run(t.Context(), x.p); !errors.Is(err, stale) {
		t.Errorf("got %v and moved %q, want the error of Recheck", err, x.moved())
	}
}

// A single member may have accepted writes until the rebuilt cluster is started. After that, only a
// quorum can.
func TestResumeRefusesMembersWithPossibleWrites(t *testing.T) {
	for _, c := range []struct {
		back                   int
		read, started, refused bool
	}{{1, true, false, true}, {1, false, false, false}, {1, true, true, false}, {2, true, true, true}} {
		x := twoHosts(t)
		done, begun := map[plan.StepID]bool{"read": c.read}, map[plan.StepID]bool{"read": true, "start": c.started}
		var steps []plan.Step
		for i, name := range []string{"m1", "m2", "m3"} {
			manifest := filepath.Join(t.TempDir(), "etcd.yaml") // back in the kubelet's directory
			if err := os.WriteFile(manifest, nil, 0o600); err != nil {
				t.Fatal(err)
			}
			x.cfg.Members = append(x.cfg.Members, cluster.Member{Name: name, Host: "a", DataDir: x.at("a", name), Run: cluster.Supervisor{StaticPod: manifest}})
			steps = append(steps, plan.Step{ID: plan.StepID(name), Host: "a", Action: action.StopMember{Member: name}})
			done[plan.StepID(name)] = i < c.back
		}
		x.cfg.Kubernetes.Nodes = []cluster.Node{{Host: "a", CRI: x.at("a", "none.sock")}}
		r := x.runner()
		r.plan = plan.Plan{Case: "case-1", Config: x.cfg, Steps: append(steps,
			plan.Step{ID: "read", Host: "a", Action: action.Salvage{}, Needs: []plan.StepID{"m1", "m2"}},
			plan.Step{ID: "start", Host: "a", Action: action.StartMember{Member: "m3"}})}
		err := r.recheckDoneSteps(t.Context(), begun, done)
		if errors.Is(err, errRanAgain) != c.refused || done["m1"] != c.refused || done["read"] != c.read {
			t.Errorf("%+v: got error %v and done steps %v", c, err, done)
		}
	}
}

func TestStepIsAdaptedAfterAnyLoss(t *testing.T) {
	away, failed := rebuild(t), rebuild(t)
	away.unreachable["hm1"], failed.skipped["await-api@hm1"] = errTest, errTest
	for _, r := range []*Runner{away, failed} {
		if s := r.adapted(plan.Step{Host: "hm1", Action: action.AwaitNodes{}}); s.Host != "hm2" || !s.Optional || r.remaining().FirstAPIHost != "hm2" {
			t.Errorf("got step %+v and first API server %s, want an optional step and hm2 for both", s, r.remaining().FirstAPIHost)
		}
	}
	if s := failed.adapted(plan.Step{Action: action.AwaitQuorum{Member: "m1", Voters: 3}}); s.Optional || s.Action != (action.AwaitQuorum{Member: "m1", Voters: 3}) {
		t.Errorf("no member is missing: got %+v, want the step unchanged", s)
	}
	away.recheckStarted(t.Context(), nil, map[plan.StepID]bool{"start-member@m1": true}) // there is no fleet, so this panics if it queries a host
}

// The step is retried, and the host is locked again.
func TestStepSurvivesBrokenConnection(t *testing.T) {
	x := twoHosts(t)
	x.p.Steps = slices.Insert(x.p.Steps, 0, plan.Step{ID: "hook", Host: "a", Action: action.RunHook{Command: []string{"sh", "-c",
		`test -e "$0" || { touch "$0"; exec sleep 60; }`, x.at("a", "began")}}})
	x.p.Steps[1].Needs = []plan.StepID{"hook"}
	go func() {
		for ; t.Context().Err() == nil; time.Sleep(10 * time.Millisecond) {
			if _, err := os.Stat(x.at("a", "began")); err == nil {
				s, _ := x.streams.Load("a")
				_ = s.(transport.Stream).Close()
				return
			}
		}
	}()
	if err := x.runner().Run(t.Context(), x.p); err != nil || x.moved() != "ab" {
		t.Errorf("got %v and moved %q, want success and ab", err, x.moved())
	}
}
