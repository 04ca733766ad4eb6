package plan_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func TestDataInProcessesIsSavedFirst(t *testing.T) {
	withoutDB := func(w *stories.World) *stories.World {
		return w.Damaged("m1", cluster.DamageDBMissing).Damaged("m2", cluster.DamageDBMissing)
	}
	const rebuild = "save-open-files@m1 stop-member@m2 stop-member@m3 save-open-files@m1-last stop-member@m1 salvage@m1"
	for name, c := range map[string]struct {
		world *stories.World
		named bool
		want  string
	}{
		"two dbs":                   {withoutDB(stories.Serving()), false, "rewrite-db@m1 rewrite-db@m2 await-quorum@m1"},
		"two dbs and a lost member": {withoutDB(stories.Serving().Gone("m3")), false, "rewrite-db@m1 rewrite-db@m2 save-snapshot@m1"},
		"two data dirs":             {withDeletedFiles(stories.Serving(), "m1", "m2"), false, "save-snapshot@m3"},
		"all data dirs":             {withDeletedFiles(stories.Serving(), "m1", "m2", "m3"), false, rebuild},
		"the last process":          {withDeletedFiles(stories.Serving().Gone("m2", "m3").NoQuorum("m1"), "m1"), false, rebuild},
		"a named snapshot":          {withDeletedFiles(stories.Serving(), "m2"), true, "save-open-files@m2 check-image@hm1"},
	} {
		f, chosen := c.world.Snapshot(50).Facts, choices()
		if c.named {
			chosen.Source = "snapshot:hm1:" + f.Hosts[0].Snapshots[0].Path
		}
		d := diagnose.Diagnose(f)
		p, err := plan.Build(f, d, chosen)
		var ids []string
		for i, s := range p.Steps {
			if ids = append(ids, string(s.ID)); i > 0 && len(s.Needs) == 0 {
				t.Errorf("%s: %s does not wait for the data to be saved", name, s.ID)
			}
		}
		if got := strings.Join(ids, " "); !strings.HasPrefix(got, c.want) || d.Next != "salvor recover" {
			t.Errorf("%s: got %q, %v after `%s`; want a recovery that begins with %q", name, got, err, d.Next, c.want)
		}
		if !p.HasStep(action.KindBuildMember) {
			continue
		}
		if p.Loss.None() {
			t.Errorf("%s: got loss %+v, want no proof", name, p.Loss)
		}
		checkRollbackOfDeletedFiles(t, name, p, f, c.named)
	}
}

func checkRollbackOfDeletedFiles(t *testing.T, name string, p plan.Plan, f cluster.Facts, quorumHasFiles bool) {
	t.Helper()
	early, err := plan.Rollback(p, f, nil, choices())
	if err != nil {
		t.Errorf("%s: before any stop: got %v, want a rollback", name, err)
	}
	effects := map[plan.StepID]plan.Effect{}
	for _, s := range p.Steps {
		effects[s.ID] = plan.EffectApplied
		if save, ok := s.Action.(action.SaveOpenFiles); ok {
			if _, stops := early.Step(plan.StepID("stop-member@" + save.Member)); stops {
				t.Errorf("%s: the rollback stops %s, which runs on deleted files", name, save.Member)
			}
		}
	}
	late, err := plan.Rollback(p, f, effects, choices())
	_, startsIntact := late.Step("start-member@m1")
	_, startsDeleted := late.Step("start-member@m2")
	if errors.Is(err, plan.ErrIrreversible) == quorumHasFiles || startsIntact != quorumHasFiles || startsDeleted {
		t.Errorf("%s: got %v, %v; want a rollback without m2 = %t", name, late.Steps, err, quorumHasFiles)
	}
}
