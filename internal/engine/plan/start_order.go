package plan

import (
	"cmp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// sortByLogPosition sorts members so that the most up-to-date raft log, by term and then by index,
// comes first. That member is then part of the first quorum, which adopts all of its entries. In
// another order, a member whose disk was reverted could help a member with fewer entries get elected.
func (in *inputs) sortByLogPosition(members []cluster.Member) {
	logOf := func(m cluster.Member) cluster.Log { return in.memberFacts(m.Name).Disk.Value.Log.Value }
	slices.SortStableFunc(members, func(x, y cluster.Member) int {
		return cmp.Or(cmp.Compare(logOf(y).LastTerm, logOf(x).LastTerm), cmp.Compare(logOf(y).LastIndex, logOf(x).LastIndex))
	})
}
