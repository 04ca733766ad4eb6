package action

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// KindAwaitQuorum is the Kind of AwaitQuorum.
const KindAwaitQuorum Kind = "await-quorum"

// AwaitQuorum waits until a linearizable read through the member succeeds, and the member list has at
// least Voters started voters.
type AwaitQuorum struct {
	Member string `json:"member"`
	Voters int    `json:"voters"`
}

// Kind implements Action.
func (AwaitQuorum) Kind() Kind { return KindAwaitQuorum }

// Risk implements Action.
func (AwaitQuorum) Risk() Risk { return RiskNone }

// Traits implements Action.
func (AwaitQuorum) Traits() Traits { return Traits{Awaits: RoleEtcd} }

// Text implements Action.
func (a AwaitQuorum) Text() i18n.Text {
	return i18n.New("action.await-quorum",
		"Wait until %s serves reads with a quorum of %d voting {member|members}", a.Member, a.Voters)
}

func (a AwaitQuorum) adapt(host string, l Remaining) (Action, string) {
	if len(l.Members) > 0 {
		a.Voters = min(a.Voters, l.Quorum)
		host, a.Member = l.memberOrFirst(host, a.Member)
	}
	return a, host
}

// KindCanary is the Kind of Canary.
const KindCanary Kind = "canary"

// Canary verifies that the cluster is serving. It writes a key under /salvor/canary/, observes the
// write in a watch, and reads the key back linearizably through every member.
type Canary struct {
	// Through is the member that receives the write.
	Through string   `json:"through"`
	Members []string `json:"members"`
	Case    string   `json:"case"`
}

// Kind implements Action.
func (Canary) Kind() Kind { return KindCanary }

// Risk implements Action.
func (Canary) Risk() Risk { return RiskNone }

// Traits implements Action.
func (Canary) Traits() Traits { return Traits{} }

// Text implements Action.
func (a Canary) Text() i18n.Text {
	return i18n.New("action.canary",
		"Test the cluster: write a key through %s, read it from every member and receive it in a watch", a.Through)
}

func (a Canary) adapt(host string, l Remaining) (Action, string) {
	if len(l.Members) > 0 {
		a.Members = slices.DeleteFunc(slices.Clone(a.Members), func(name string) bool {
			return !slices.ContainsFunc(l.Members, func(m cluster.Member) bool { return m.Name == name })
		})
		host, a.Through = l.memberOrFirst(host, a.Through)
	}
	return a, host
}
