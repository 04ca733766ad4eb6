package plan_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// For every rule of Check, there is a plan that violates only that rule.
func TestEachCheckRule(t *testing.T) {
	first := func(p *plan.Plan, id plan.StepID) *plan.Step {
		i := slices.IndexFunc(p.Steps, func(s plan.Step) bool { return s.ID == id })
		if i < 0 {
			t.Fatalf("no step %s", id)
		}
		return &p.Steps[i]
	}
	for _, c := range []struct {
		name, story, want string
		breakIt           func(*plan.Plan)
	}{
		{"a member is removed while another is added", "member-lost", "at the same time", func(p *plan.Plan) {
			setNeeds(p, "add-learner@m3", "set-aside@m3")
			setNeeds(p, "set-aside@m3", "stop-member@m3")
		}},
		{"a learner is promoted while a member is added", "member-lost", "at the same time", func(p *plan.Plan) { setNeeds(p, "promote-learner@m3", "remove-member@m3") }},
		{"revisions are dropped while a db is rewritten", "no-space", "at the same time", func(p *plan.Plan) { setNeeds(p, "defragment@m2", "save-snapshot@m1") }},
		{"two dbs are rewritten at once", "no-space", "at the same time", func(p *plan.Plan) { setNeeds(p, "defragment@m3", "compact@m1") }},
		{"the files of a running member are read", "majority-lost", "salvage@m1 uses a member's files", func(p *plan.Plan) { setNeeds(p, "salvage@m1") }},
		{"the files of a running member are moved", "member-lost", "set-aside@m3 uses a member's files", func(p *plan.Plan) { setNeeds(p, "set-aside@m3", "save-snapshot@m1") }},
		{"data is moved before its replacement is built", "majority-lost", "would move data before", func(p *plan.Plan) { setNeeds(p, "set-aside@m1", "build-member@m1") }},
		{"two directories are moved to one path", "majority-lost", "both move a directory to", func(p *plan.Plan) {
			m1, m2 := first(p, "set-aside@m1"), first(p, "set-aside@m2")
			m2.Host, m2.Action = m1.Host, m1.Action
		}},
		{"the loss is hidden", "all-lost", "does not declare the data loss", func(p *plan.Plan) {
			p.Loss = selection.Loss{Revisions: cluster.Is(int64(0)), Objects: cluster.Is(int64(0)), Proven: true}
		}},
	} {
		p, err := build(t, c.story)
		if err != nil {
			t.Fatal(err)
		}
		if c.breakIt(&p); p.Check() == nil || !strings.Contains(p.Check().Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.name, p.Check(), c.want)
		}
	}
}

// A step that enables an API server must wait for the step that disables it, or it could run first.
func TestEnableMustWaitForDisable(t *testing.T) {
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
		t.Errorf("got %v, want an error about the missing dependency", err)
	}
}

// After a rebuild, a watch from the highest observed revision must fail as compacted.
func TestRebuildExpectsOldWatchesToFail(t *testing.T) {
	for name, want := range map[string]bool{"majority-lost": true, "all-lost": true, "member-lost": false, "stopped": false} {
		p, err := build(t, name)
		if err != nil {
			t.Fatal(err)
		}
		e := p.Expect
		if (e.WatchRefusedFrom > 0) != want || want && (e.WatchRefusedFrom != e.MinRevision || e.BuiltBy == "" || e.ContentFrom == "") {
			t.Errorf("%s: got %+v, want old watches refused: %t", name, e, want)
		}
	}
}

// A cleanup deletes what the case fetched. It keeps existing snapshots, and any path without the
// case name.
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
				t.Errorf("%s: the cleanup would do %+v", path, s)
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
