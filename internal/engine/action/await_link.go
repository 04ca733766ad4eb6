package action

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// KindAwaitLink is the Kind of AwaitLink.
const KindAwaitLink Kind = "await-link"

// AwaitLink fails if a link of the step's host stays broken after its pods have started.
type AwaitLink struct {
	Link cluster.LinkName `json:"link"`
}

// Kind implements Action.
func (AwaitLink) Kind() Kind { return KindAwaitLink }

// Risk implements Action.
func (AwaitLink) Risk() Risk { return RiskNone }

// Traits implements Action.
func (AwaitLink) Traits() Traits { return Traits{} }

// Text implements Action.
func (a AwaitLink) Text() i18n.Text {
	return i18n.New("action.await-link", "Check that this has repaired the link %s", string(a.Link))
}
