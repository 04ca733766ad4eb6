package gather

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/needs"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
)

func TestUnreadCaseHasAnUnknownLoss(t *testing.T) {
	for _, finished := range []bool{false, true} {
		record := cluster.CaseRecord{Name: "earlier", Began: time.Now(), Finished: finished, BuiltRevision: 1000}
		facts := cluster.Facts{At: record.Began, Hosts: []cluster.HostFacts{{Name: "gone", Cases: []cluster.CaseRecord{record}}}}
		g := planning(&workflow.Workflow{Cases: t.TempDir()}, &rpc.Fleet{}, "next", needs.State{Goal: needs.ForRecovery, Facts: facts})
		if finished {
			g.addRecentLosses(t.Context())
		} else {
			g.addUnfinished(t.Context())
		}
		if got := g.choices.Attempts; len(got) != 1 || got[0].Loss.Revisions.OK || got[0].BuiltRevision != 1000 {
			t.Errorf("finished = %v: got the attempts %+v, want one with an unknown loss", finished, got)
		}
	}
}
