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
