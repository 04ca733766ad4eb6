package action

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// KindUpdateMember is the Kind of UpdateMember.
const KindUpdateMember Kind = "update-member"

// UpdateMember changes the peer URLs of a member in the member list of a running cluster.
type UpdateMember struct {
	ID       cluster.ID `json:"id"`
	Name     string     `json:"name"`
	PeerURLs []string   `json:"peerURLs"`
	// Before are the member's previous peer URLs.
	Before []string `json:"before"`
}

// Kind implements Action.
func (UpdateMember) Kind() Kind { return KindUpdateMember }

// Risk implements Action.
func (UpdateMember) Risk() Risk { return RiskLow }

// Traits implements Action.
func (UpdateMember) Traits() Traits { return Traits{ChangesCluster: true} }

// Text implements Action.
func (a UpdateMember) Text() i18n.Text {
	return i18n.New("action.update-member",
		"Change the peer URL of %s in the member list from %s to %s", a.Name, strings.Join(a.Before, ","), strings.Join(a.PeerURLs, ","))
}

func (a UpdateMember) undo() []Action {
	return []Action{UpdateMember{ID: a.ID, Name: a.Name, PeerURLs: a.Before, Before: a.PeerURLs}}
}
