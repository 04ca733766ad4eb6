package gather

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/needs"
	"github.com/salvor-project/salvor/internal/workflow"
)

func TestStagingKeepsAnEarlierOriginAndLeavesTheConfigurationAlone(t *testing.T) {
	w := &workflow.Workflow{Cases: t.TempDir()}
	empty, err := w.Fleet(cluster.Config{})
	if err != nil {
		t.Fatal(err)
	}
	file := cluster.StagedFile{Host: "cp", Path: "/fetched/earlier/s.db", Origin: cluster.SnapshotOrigin{Source: "vault:newest@end", Replayed: true}}
	fleet, _ := withHost(t, empty, cluster.HostFacts{Name: "cp", Snapshots: []cluster.SnapshotFacts{{Path: file.Path}}})
	if _, err := w.SaveObservation("earlier", Diagnose(t.Context(), w, fleet, file)); err != nil {
		t.Fatal(err)
	}
	g := planning(w, fleet, "later", needs.State{})
	if err := g.fetch(t.Context(), needs.Need{Kind: needs.Read, Source: file.Source()}); err != nil {
		t.Fatal(err)
	}
	if got := g.Facts.StagedFiles(); !slices.Equal(got, []cluster.StagedFile{file}) {
		t.Errorf("got the staged files %+v, want %+v", got, file)
	}
	if len(fleet.Config.Snapshots) != 0 || len(g.Facts.Config.Snapshots) != 1 {
		t.Errorf("the fleet lists %v and the facts %v, want the file only in the facts", fleet.Config.Snapshots, g.Facts.Config.Snapshots)
	}
}
