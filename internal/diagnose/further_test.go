package diagnose_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/diagnose"
	"github.com/salvor-project/salvor/internal/diagnose/stories"
)

// TestLogsWithoutADBPromiseNothingForWhoIsBehindThem: two whole logs would prove that nothing
// is lost, but no db reaches up to them, and the only member with a db was down for long.
func TestLogsWithoutADBPromiseNothingForWhoIsBehindThem(t *testing.T) {
	w := stories.Serving().Dead("m1", "m2", "m3")
	for _, name := range []string{"m2", "m3"} {
		log := &w.Damaged(name, cluster.DamageDB).M(name).Disk.Value.Log.Value
		log.FirstIndex, log.LastIndex, log.ReachIndex, log.Commit = 500, 900, 900, 900
		w.M(name).Disk.Value.DB = cluster.Unknown[cluster.DB]("damaged")
	}
	c, _ := diagnose.Diagnose(w.Facts).Chosen()
	if c.ID != "survivor:m1" || c.Loss.Proven || c.Loss.NoneKnown() || c.Loss.Doubt == nil || c.Loss.Doubt.Key != "candidate.behind-log" {
		t.Errorf("from %s: %+v", c.ID, c.Loss)
	}
}
