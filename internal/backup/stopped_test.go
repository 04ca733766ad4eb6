package backup

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestBlankDBIsASourceOnlyWithAWALThatHasAllWrites(t *testing.T) {
	dir := func(name string, db cluster.Known[cluster.DB], log cluster.Log) source {
		return source{member: cluster.Member{Name: name}, salvage: true,
			disk: cluster.DataDir{ClusterID: cluster.Is(cluster.ID(1)), DB: db, Log: cluster.Is(log)}}
	}
	blank, missing := cluster.Is(cluster.DB{Revision: 1}), cluster.Unknown[cluster.DB]("missing")
	whole, restored := cluster.Log{FirstIndex: 1, LastIndex: 9, FromBootstrap: true}, cluster.Log{FirstIndex: 1, LastIndex: 9, Restored: 3}
	for name, x := range map[string]struct {
		dirs []source
		want int
	}{
		"its own WAL":             {[]source{dir("a", blank, whole)}, 1},
		"another member's WAL":    {[]source{dir("a", blank, cluster.Log{}), dir("b", missing, whole)}, 1},
		"a restored member's WAL": {[]source{dir("a", blank, cluster.Log{}), dir("b", missing, restored)}, 0},
	} {
		if got := len(pairDBsWithWALs(x.dirs)); got != x.want {
			t.Errorf("%s: got %d sources, want %d", name, got, x.want)
		}
	}
}
