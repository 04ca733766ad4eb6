package run

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/engine/plan"
)

func TestWorkersGetAMirrorOnlyInATask(t *testing.T) {
	for task, want := range map[plan.Task][]string{
		"":              {"hm1", "hm2", "hm3"},
		plan.TaskCanary: {"hm1", "hm2", "hm3", "w1", "w2"},
	} {
		p := rebuild(t).plan
		p.Task = task
		r := (&fixture{T: t, dir: t.TempDir(), cfg: p.Config}).runner()
		r.plan = p
		journal, _, _, err := r.openJournal()
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, m := range journal.mirrors {
			got = append(got, m.Name)
		}
		journal.close()
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("task %q: mirrors on %v, want %v", task, got, want)
		}
	}
}
