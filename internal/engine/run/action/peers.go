package action

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// ForPeers tells whether a machine does an action for the healer of another, under its own
// approval of some repairs. They only wait, ask of etcd what that healer could ask itself, or
// keep a load balancer from a server that is silent.
func ForPeers(a Action, may []cluster.Repair) bool {
	switch a.(type) {
	case AwaitQuorum, Canary, AwaitAPI, AwaitNodes, AwaitBalancer, SaveSnapshot:
		return len(may) > 0
	case RemoveMember, AddLearner, PromoteLearner:
		return slices.Contains(may, cluster.ReplaceMember) || slices.Contains(may, cluster.JoinMachine)
	case SwitchServer:
		return slices.Contains(may, cluster.FollowPool)
	case Compact, Defragment, DisarmAlarm:
		return slices.Contains(may, cluster.ClearSpace)
	}
	return false
}
