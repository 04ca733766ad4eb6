package gather

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

func TestTheLogEndsWhereItsReplayStopped(t *testing.T) {
	now := time.Now()
	l := listedVault{logEnds: map[logKey][]cluster.BackupFacts{{}: {{ID: pitr.Newest, Created: now, Revision: 90, LastTerm: 3, LastIndex: 100}}}}
	img := pitr.Image{At: now.Add(-time.Hour), Report: datadir.Report{Revision: 40, LastTerm: 2, LastIndex: 50}}
	l.endLogAt(img)
	got := l.logEnds[logKey{}][0]
	if !got.Created.Equal(img.At) || got.Revision != 40 || got.LastTerm != 2 || got.LastIndex != 50 {
		t.Errorf("the log ends at %+v, want the end of the replay", got)
	}
}
