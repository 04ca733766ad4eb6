package diagnose_test

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// The shipped log beats a survivor only if it has more of the same history.
func TestShippedLogAgainstASurvivor(t *testing.T) {
	const log, disk = "vault:newest@end", "survivor:m1"
	for name, c := range map[string]struct {
		change func(*cluster.BackupFacts)
		want   string
	}{
		"one entry more":                  {func(*cluster.BackupFacts) {}, log},
		"the same index":                  {func(b *cluster.BackupFacts) { b.LastIndex-- }, disk},
		"fewer entries in a later term":   {func(b *cluster.BackupFacts) { b.LastIndex -= 2; b.LastTerm++ }, log},
		"untrusted":                       {func(b *cluster.BackupFacts) { b.Untrusted = true }, disk},
		"superseded timeline":             {func(b *cluster.BackupFacts) { b.Superseded = true }, disk},
		"another cluster ID":              {func(b *cluster.BackupFacts) { b.ClusterID = "abc" }, disk},
		"older than the survivor's files": {func(b *cluster.BackupFacts) { b.Created = b.Created.Add(-time.Hour) }, log},
		"from before a bump":              {func(b *cluster.BackupFacts) { b.Revision -= cluster.RevisionBump }, disk},
	} {
		w := stories.Serving().Dead("m1").Gone("m2", "m3")
		w.Member("m1").Disk.Value.Log.Value.LastIndex += 2 // uncommitted, so a later leader may replace them
		w.Member("m1").Disk.Value.DB.Value.Revision += cluster.RevisionBump
		before := diagnose.Diagnose(w.Facts)
		s, _ := before.Chosen()
		b := cluster.BackupFacts{ID: "newest@end", OnlineTargets: []string{"disk"}, ClusterID: before.ClusterID.Value.String(), Created: s.At,
			Revision: s.Revision.Value, LastTerm: s.LastTerm, LastIndex: s.LastIndex + 1}
		c.change(&b)
		w.Facts.Backups = cluster.Is([]cluster.BackupFacts{b})
		d := diagnose.Diagnose(w.Facts)
		if got, _ := d.Chosen(); got.ID != c.want || got.Loss.Proven || (d.Level.Data == diagnose.D2) != (c.want == log) {
			t.Errorf("%s: %s at %s, loss %+v; want %s", name, got.ID, d.Level, got.Loss, c.want)
		}
	}
}

// m2 and m3 were reverted to old disks, elected each other and shipped their log. Then they were lost.
func TestLogShippedByRevertedMembersIsAFork(t *testing.T) {
	for extraWrites, want := range map[int64]string{-30: "survivor:m1", 0: "survivor:m1", 5: "vault:newest@end"} {
		w := stories.Serving().Dead("m1").Gone("m2", "m3")
		before := diagnose.Diagnose(w.Facts)
		s, _ := before.Chosen()
		w.Facts.Backups = cluster.Is([]cluster.BackupFacts{{
			ID: "newest@end", OnlineTargets: []string{"disk"}, ClusterID: before.ClusterID.Value.String(), Created: s.At,
			Revision: s.Revision.Value + extraWrites, LastTerm: s.LastTerm + 1, LastIndex: s.LastIndex - 30,
		}})
		if _, got := chosen(w); got.ID != want || got.Loss.Revisions.OK {
			t.Errorf("log has %+d writes: chose %s with loss %+v, want %s with an unknown loss", extraWrites, got.ID, got.Loss, want)
		}
	}
}
