package cases

import (
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/standby"
)

const otherClusterID = cluster.ID(0xbeef)

func servingClusterID() cluster.ID { return stories.Serving().Member("m1").Live.Value.ClusterID }

// serving returns a healthy cluster with the given ID.
func serving(id cluster.ID) *stories.World {
	w := stories.Serving()
	for _, m := range w.Facts.Config.Members {
		w.Member(m.Name).Live.Value.ClusterID = id
		w.Member(m.Name).Disk.Value.ClusterID = cluster.Is(id)
	}
	return w
}

// built returns the journal entry of the step that builds the new cluster.
func (f *fixture) built(id cluster.ID) casefile.Entry {
	f.t.Helper()
	return f.done(f.plan.Expect.BuiltBy, map[string]any{"clusterID": id})
}

func checkResumable(f *fixture, target error, refusal string) {
	f.t.Helper()
	err := CheckResumable(f.t.Context(), f.fleet(), f.dir, f.plan)
	if refusal != "" {
		checkRefused(f.t, err, target, refusal)
	} else if err != nil {
		f.t.Errorf("got %v, want a resumable case", err)
	}
}

func TestCheckResumableAfterRollback(t *testing.T) {
	const rollback = caseName + "-rollback-1a2b"
	for name, c := range map[string]struct {
		followUp string
		journal  []casefile.Entry
		refusal  string
	}{
		"finished":        {rollback, []casefile.Entry{ended()}, "rolled back by case " + rollback},
		"interrupted":     {rollback, []casefile.Entry{began()}, ""},
		"failed":          {rollback, []casefile.Entry{failed()}, ""},
		"of another case": {caseName + "0-rollback-1a2b", []casefile.Entry{ended()}, ""},
		"a cleanup":       {caseName + "-cleanup-1a2b", []casefile.Entry{ended()}, ""},
	} {
		for _, where := range []string{"local", "mirrored"} {
			t.Run(name+"/"+where, func(t *testing.T) {
				t.Parallel()
				f := newFixture(t)
				f.disconnect("hm2")
				if where == "local" {
					f.createCase(filepath.Dir(f.dir.Dir), c.followUp, c.journal...)
				} else {
					f.mirror("hm3", c.followUp, c.journal...)
				}
				checkResumable(f, workflow.ErrClosed, c.refusal)
			})
		}
	}
}

func TestCheckResumableRequiresValidPlan(t *testing.T) {
	const noFence = "no record of a fence"
	for name, c := range map[string]struct {
		change  func(*fixture)
		err     error
		refusal string
	}{
		"resumable task":           {change: func(f *fixture) { f.plan.Task = plan.TaskCertificates }},
		"fenced for this takeover": {change: func(f *fixture) { f.takeOver(standby.State{Case: caseName}, "") }},
		"fence was lifted":         {func(f *fixture) { f.takeOver(standby.State{}, "") }, workflow.ErrClosed, noFence},
		"fenced for another case":  {func(f *fixture) { f.takeOver(standby.State{Case: "other"}, "") }, workflow.ErrClosed, noFence},
		"task needs fresh facts":   {func(f *fixture) { f.plan.Task = plan.TaskPowerOff }, workflow.ErrClosed, "salvor cluster power on"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			c.change(f)
			checkResumable(f, c.err, c.refusal)
		})
	}
}
