package run

import (
	"encoding/json"
	"maps"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/run/execute"
)

// Both hosts restart their kubelet twice. The second restart on b has failed, so its start is unknown.
func TestKubeletStarts(t *testing.T) {
	r := twoHosts(t).runner()
	r.plan.Config.Kubernetes.Nodes = []cluster.Node{{Host: "a"}, {Host: "b"}}
	j, _, err := casefile.OpenJournal(r.Case.Path(casefile.JournalFile))
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	for id, started := range map[plan.StepID]int64{"a-bypass": 100, "a": 200, "b-bypass": 100, "b": 0} {
		r.plan.Steps = append(r.plan.Steps, plan.Step{ID: id, Host: string(id[:1]), Action: action.RestartKubelet{}})
		e := casefile.Entry{Step: id, Event: casefile.EventFailed}
		if started > 0 {
			e.Event = casefile.EventDone
			e.Result, _ = json.Marshal(execute.Running{Since: time.Unix(started, 0)})
		}
		if _, _, err := j.Append(e); err != nil {
			t.Fatal(err)
		}
	}
	r.plan.Steps = append(r.plan.Steps, plan.Step{ID: "a-pods", Host: "a", Action: action.RestartKubelet{OnlyIfPodsStuck: true}})
	if got, want := r.kubeletStarts(), map[string]time.Time{"a": time.Unix(200, 0)}; !maps.EqualFunc(got, want, time.Time.Equal) {
		t.Errorf("got %v, want %v", got, want)
	}
}
