package selection

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// The lender's own WAL is replayed for the comparison, so it stands for the borrower only if that reaches as far.
func TestBorrowedDBIsComparedOnlyIfItsMemberIsNotAhead(t *testing.T) {
	lender := view.Member{Config: cluster.Member{Name: "m2"}}
	lender.Facts.Disk = cluster.Is(cluster.DataDir{Log: cluster.Is(cluster.Log{LastTerm: 2, LastIndex: 50})})
	v := view.Cluster{Members: []view.Member{lender}}
	for lastIndex, want := range map[uint64]string{49: "", 50: "survivor:m2", 51: "survivor:m2"} {
		own, atLeast := comparedAs(v, Candidate{Kind: FromSurvivor, Member: "m1", DB: "m2", LastIndex: lastIndex})
		if own != "" || atLeast != want {
			t.Errorf("a WAL that ends at %d: got %q and %q, want only the base %q", lastIndex, own, atLeast, want)
		}
	}
}

func TestOnlyAStoppedSourceWithoutARevisionNeedsMeasuring(t *testing.T) {
	setup := func(s *scene) { s.y.ownContents, s.y.DB, s.y.Revision.OK = "y", "m1", false }
	checkVariants(t, setup, func(s *scene) bool { return s.needsMeasuring(s.y) }, map[bool]variants{
		true: {
			"an unknown revision":    unchanged,
			"a db at the size limit": func(s *scene) { dirOf(s.y).DB.Value.Size = cluster.LargeDB },
			"a WAL without a db":     func(s *scene) { s.y.DB, s.y.Revision.OK = "", true },
		},
		false: {
			"a known revision":    func(s *scene) { s.y.Revision.OK = true },
			"a large db":          func(s *scene) { dirOf(s.y).DB.Value.Size = cluster.LargeDB + 1 },
			"a quorum":            func(s *scene) { s.y.Kind = FromQuorum },
			"a running member":    func(s *scene) { s.y.wal.Facts.Process.Value.Running = true },
			"no files of its own": func(s *scene) { s.y.ownContents = "" },
		},
	})
}
