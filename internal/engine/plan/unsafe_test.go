package plan_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/run/action"
)

// TestEachRuleRefusesItsOwnPlan: every rule of Check has a plan in which nothing
// else is wrong.
func TestEachRuleRefusesItsOwnPlan(t *testing.T) {
	first := func(p *plan.Plan, id plan.StepID) *plan.Step {
		i := slices.IndexFunc(p.Steps, func(s plan.Step) bool { return s.ID == id })
		if i < 0 {
			t.Fatalf("no step %s", id)
		}
		return &p.Steps[i]
	}
	for _, c := range []struct {
		name, story, want string
		wreck             func(*plan.Plan)
	}{
		{"a member is removed while another is added", "member-lost", "at the same time", func(p *plan.Plan) {
			needs(p, "add-learner@m3", "set-aside@m3")
			needs(p, "set-aside@m3", "stop-member@m3")
		}},
		{"a vote is given while a member is added", "member-lost", "at the same time", func(p *plan.Plan) { needs(p, "promote-learner@m3", "remove-member@m3") }},
		{"revisions are dropped while a db is rewritten", "no-space", "at the same time", func(p *plan.Plan) { needs(p, "defragment@m2", "save-snapshot@m1") }},
		{"two dbs are rewritten at once", "no-space", "at the same time", func(p *plan.Plan) { needs(p, "defragment@m3", "compact@m1") }},
		{"the files of a running member are read", "majority-lost", "salvage@m1 works on files", func(p *plan.Plan) { needs(p, "salvage@m1") }},
		{"the files of a running member are moved", "member-lost", "set-aside@m3 works on files", func(p *plan.Plan) { needs(p, "set-aside@m3", "save-snapshot@m1") }},
		{"data is moved before its successor is there", "majority-lost", "would move data before", func(p *plan.Plan) { needs(p, "set-aside@m1", "build-member@m1") }},
		{"one folder is set aside over another", "majority-lost", "set two folders aside as", func(p *plan.Plan) {
			m1, m2 := first(p, "set-aside@m1"), first(p, "set-aside@m2")
			m2.Host, m2.Action = m1.Host, m1.Action
		}},
		{"the loss is hidden", "all-lost", "hides the loss", func(p *plan.Plan) {
			p.Loss = diagnose.Loss{Revisions: cluster.Is(int64(0)), Objects: cluster.Is(int64(0)), Proven: true}
		}},
	} {
		p, err := build(t, c.story)
		if err != nil {
			t.Fatal(err)
		}
		if c.wreck(&p); p.Check() == nil || !strings.Contains(p.Check().Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.name, p.Check(), c.want)
		}
	}
}

// TestAnAPIServerReturnsAfterItWasHeldBack: a step that lets one go and does not
// wait for the one that holds it back might come first.
func TestAnAPIServerReturnsAfterItWasHeldBack(t *testing.T) {
	pod := cluster.Component{StaticPod: "/etc/kubernetes/manifests/kube-apiserver.yaml"}
	p := plan.Plan{
		Config: cluster.Config{Hosts: []cluster.Host{{Name: "h"}}, Kubernetes: cluster.ControlPlane{Nodes: []cluster.Node{{Host: "h", APIServer: pod}}}},
		Steps: []plan.Step{
			{ID: "fence", Host: "h", Action: action.DisableComponent{Role: cluster.RoleAPIServer}},
			{ID: "place", Host: "h", Action: action.PutInPlace{}, Needs: []plan.StepID{"fence"}},
			{ID: "canary", Host: "h", Action: action.Canary{}, Needs: []plan.StepID{"place"}},
			{ID: "release", Host: "h", Action: action.EnableComponent{Role: cluster.RoleAPIServer}, Needs: []plan.StepID{"canary"}},
		},
	}
	if err := p.Check(); err != nil {
		t.Fatal(err)
	}
	p.Steps[2].Needs = nil
	if err := p.Check(); err == nil || !strings.Contains(err.Error(), "release does not wait for fence") {
		t.Errorf("got %v", err)
	}
}

// TestARebuildIsProvenByOldWatches: whatever watched before must be told so, from
// the highest revision that anybody has seen.
func TestARebuildIsProvenByOldWatches(t *testing.T) {
	for name, want := range map[string]bool{"majority-lost": true, "all-lost": true, "member-lost": false, "stopped": false} {
		p, err := build(t, name)
		if err != nil {
			t.Fatal(err)
		}
		e := p.Expect
		if (e.WatchRefusedFrom > 0) != want || want && (e.WatchRefusedFrom != e.MinRevision || e.BuiltBy == "" || e.ContentFrom == "") {
			t.Errorf("%s: expects %+v", name, e)
		}
	}
}

// TestCleanupLeavesTheOperatorsFiles: what a case has fetched goes, a snapshot that
// was there before stays, and so does everything without the case's name.
func TestCleanupLeavesTheOperatorsFiles(t *testing.T) {
	for path, gone := range map[string]bool{"/backups/s.db": false, "/case-1/s.db": false, "/state/fetched/case-1/snapshot.db": true, "/state/fetched/case-2/snapshot.db": false} {
		w := stories.Serving().Gone("m1", "m2", "m3").Snapshot(80)
		w.Facts.Hosts[0].Snapshots[0].Path = path
		p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), choices())
		if err != nil {
			t.Fatal(err)
		}
		clean, err := plan.Cleanup(p, plan.Choices{Case: "case-9"})
		if err != nil {
			t.Fatal(err)
		}
		found := false
		for _, s := range clean.Steps {
			d, ok := s.Action.(action.Discard)
			if !ok || d.Case != "case-1" || !strings.Contains(d.Path, "case-1") {
				t.Errorf("%s: the clean-up would do %+v", path, s)
			}
			found = found || d.Path == filepath.Dir(path) || d.Path == path
		}
		if found != gone {
			t.Errorf("%s: removed %v, want %v", path, found, gone)
		}
	}
}

func TestCleanupRemovesTheFetchedBaseOfAWAL(t *testing.T) {
	for path, steps := range map[string]int{"/backups/s.db": 0, "/state/fetched/case-1/b.db": 1} {
		w := stories.Serving().Gone("m1", "m2").Dead("m3")
		p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), choices())
		if err != nil {
			t.Fatal(err)
		}
		without, _ := plan.Cleanup(p, plan.Choices{Case: "case-9"})
		p.Source.Base = &cluster.SnapshotPlace{Host: "hm3", Path: path}
		with, err := plan.Cleanup(p, plan.Choices{Case: "case-9"})
		if got := len(with.Steps) - len(without.Steps); err != nil || got != steps {
			t.Errorf("%s: %d more steps, want %d; error: %v", path, got, steps, err)
		}
	}
}
