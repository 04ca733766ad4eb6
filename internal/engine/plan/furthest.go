package plan

import (
	"cmp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// furthestFirst orders members that are started together by how far their logs go, as
// raft compares them. The first quorum then has the furthest among it and takes over
// all that it holds, also where the disk of another was put back in time: that one
// would help somebody who has less to win an election.
func (b *builder) furthestFirst(members []cluster.Member) {
	end := func(m cluster.Member) cluster.Log {
		f, _ := b.facts.Member(m.Name)
		return f.Disk.Value.Log.Value
	}
	slices.SortStableFunc(members, func(x, y cluster.Member) int {
		return cmp.Or(cmp.Compare(end(y).LastTerm, end(x).LastTerm), cmp.Compare(end(y).LastIndex, end(x).LastIndex))
	})
}
