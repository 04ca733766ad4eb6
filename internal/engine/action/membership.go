package action

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// KindRemoveMember is the Kind of RemoveMember.
const KindRemoveMember Kind = "remove-member"

// RemoveMember removes a member from a live cluster, by its ID.
type RemoveMember struct {
	// Through is the member that the request is sent to.
	Through string     `json:"through"`
	ID      cluster.ID `json:"id"`
	Name    string     `json:"name"`
	// OnlyUnstarted makes the step fail if the member has started since the plan was made.
	OnlyUnstarted bool `json:"onlyUnstarted,omitempty"`
}

// Kind implements Action.
func (RemoveMember) Kind() Kind { return KindRemoveMember }

// Risk implements Action.
func (RemoveMember) Risk() Risk { return RiskHigh }

// Traits implements Action.
func (RemoveMember) Traits() Traits { return Traits{ChangesCluster: true} }

// Text implements Action.
func (a RemoveMember) Text() i18n.Text {
	return i18n.New("action.remove-member",
		"Remove %s (member ID %s) from the member list of the running cluster", a.Name, a.ID)
}

// KindAddLearner is the Kind of AddLearner.
const KindAddLearner Kind = "add-learner"

// AddLearner adds a non-voting member to a live cluster.
type AddLearner struct {
	// Through is the member that the request is sent to.
	Through  string   `json:"through"`
	Name     string   `json:"name"`
	PeerURLs []string `json:"peerURLs"`
	// NotID is the ID of the removed member. An entry with this ID is not the new learner.
	NotID cluster.ID `json:"notID"`
	// Rebuilt is true if this plan has created the cluster.
	Rebuilt bool `json:"rebuilt,omitempty"`
}

// Kind implements Action.
func (AddLearner) Kind() Kind { return KindAddLearner }

// Risk implements Action.
func (a AddLearner) Risk() Risk { return joinRisk(a.Rebuilt) }

// Traits implements Action.
func (a AddLearner) Traits() Traits { return joinTraits(a.Rebuilt) }

// Text implements Action.
func (a AddLearner) Text() i18n.Text {
	return i18n.New("action.add-learner",
		"Add %s to the running cluster as a learner (non-voting)", a.Name)
}

// KindPromoteLearner is the Kind of PromoteLearner.
const KindPromoteLearner Kind = "promote-learner"

// PromoteLearner promotes the learner with these peer URLs to a voter once it has caught up.
//
// It runs on the learner's host, the only one that sees the leader's snapshot arrive.
type PromoteLearner struct {
	// Through is the member that the request is sent to.
	Through  string   `json:"through"`
	Name     string   `json:"name"`
	PeerURLs []string `json:"peerURLs"`
	// Rebuilt is true if this plan has created the cluster.
	Rebuilt bool `json:"rebuilt,omitempty"`
}

// Kind implements Action.
func (PromoteLearner) Kind() Kind { return KindPromoteLearner }

// Risk implements Action.
func (a PromoteLearner) Risk() Risk { return joinRisk(a.Rebuilt) }

// Traits implements Action.
func (a PromoteLearner) Traits() Traits { return joinTraits(a.Rebuilt) }

// Text implements Action.
func (a PromoteLearner) Text() i18n.Text {
	return i18n.New("action.promote-learner",
		"Promote %s to a voting member as soon as it has caught up", a.Name)
}

// joinRisk is low in a rebuilt cluster, because a rollback replaces that as a whole.
func joinRisk(rebuilt bool) Risk {
	if rebuilt {
		return RiskLow
	}
	return RiskHigh
}

// joinTraits lets a rebuild go on without a member whose host has died.
func joinTraits(rebuilt bool) Traits {
	if rebuilt {
		return Traits{ChangesCluster: true, Optional: OptionalWithQuorum}
	}
	return Traits{ChangesCluster: true}
}
