package command

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/demo"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/workflow"
)

func TestInitIgnoresTheCaseOfARetiredCluster(t *testing.T) {
	for name, c := range map[string]struct {
		expected cluster.Identity
		revision int64
		want     bool
	}{
		"a case, and a cluster in use":   {cluster.Identity{KubeSystemUID: "old", Case: "c"}, cluster.YoungClusterLimit, false},
		"a case, and a new cluster":      {cluster.Identity{KubeSystemUID: "old", Case: "c"}, 90, true},
		"a backup, and a cluster in use": {cluster.Identity{KubeSystemUID: "old", Backup: "b"}, cluster.YoungClusterLimit, true},
		"no record":                      {cluster.Identity{}, 90, false},
	} {
		w := stories.Serving()
		w.Facts.Identity = cluster.Is(c.expected)
		for _, n := range demo.Names() {
			w.Member(n).Live.Value.KubeSystemUID, w.Member(n).Live.Value.Revision = cluster.Is("new"), c.revision
		}
		if got := contradictsRecord(workflow.Observation{Facts: w.Facts, Diagnosis: diagnose.Diagnose(w.Facts)}); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
