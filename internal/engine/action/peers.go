package action

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// AllowedForPeers reports whether a host runs an action for another host's healer, given the repairs
// that its own configuration permits. The allowed actions only wait, check the token, make changes
// in etcd that the healer could make itself, or switch a load balancer's server, which is disabled only if it is down.
func AllowedForPeers(a Action, may []cluster.Repair) bool {
	switch a := a.(type) {
	case AwaitQuorum, Canary, AwaitAPI, AwaitNodes, AwaitBalancer, SaveSnapshot:
		return len(may) > 0
	case CheckToken:
		readsOnlyOwnFiles := a.DB == "" && a.Token.File == ""
		return readsOnlyOwnFiles && slices.Contains(may, cluster.ReplaceMember)
	case RemoveMember, AddLearner, PromoteLearner, ResetRegistration:
		return slices.Contains(may, cluster.ReplaceMember) || slices.Contains(may, cluster.JoinMachine)
	case SwitchServer:
		return slices.Contains(may, cluster.FollowPool)
	case Compact, Defragment, DisarmAlarm:
		return slices.Contains(may, cluster.ClearSpace)
	}
	return false
}
