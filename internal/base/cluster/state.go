package cluster

import (
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// State is the state of a member.
type State string

// The states of a member.
const (
	// StateServing means that the member responds and is part of a quorum.
	StateServing State = "serving"
	// StateNoQuorum means that the member runs but cannot reach a quorum.
	StateNoQuorum State = "no-quorum"
	// StateStopped means that the member has intact files but is not running.
	StateStopped State = "stopped"
	// StateHeld means that the member has intact files, but cannot start or finish starting until
	// another problem is fixed.
	StateHeld State = "held"
	// StateStuck means that the member's process runs but does not respond.
	StateStuck State = "stuck"
	// StateDamaged means that the member's files are damaged.
	StateDamaged State = "damaged"
	// StateReverted means that the member's files are intact but from an earlier point in time.
	// They lack the writes that the member acknowledged since.
	StateReverted State = "reverted"
	// StateLost means that the member has no data.
	StateLost State = "lost"
	// StateOtherCluster means that the member belongs to another cluster.
	StateOtherCluster State = "impostor"
	// StateLearner means that the member is a learner and waits for promotion.
	StateLearner State = "learner"
	// StateRemoved means that the member was removed from the cluster and must join again.
	StateRemoved State = "removed"
	// StateUnknown means that the member could not be observed.
	StateUnknown State = "unknown"
)

// Text returns the display name of the state.
func (s State) Text() i18n.Text {
	switch s {
	case StateServing:
		return i18n.Textf("serving")
	case StateNoQuorum:
		return i18n.Textf("running, no quorum")
	case StateStopped:
		return i18n.Textf("stopped, files intact")
	case StateHeld:
		return i18n.Textf("files intact, cannot start")
	case StateStuck:
		return i18n.Textf("running, not responding")
	case StateDamaged:
		return i18n.Textf("files damaged")
	case StateReverted:
		return i18n.Textf("reverted to older state")
	case StateLost:
		return i18n.Textf("data lost")
	case StateOtherCluster:
		return i18n.Textf("other cluster")
	case StateLearner:
		return i18n.Textf("learner")
	case StateRemoved:
		return i18n.Textf("removed from the cluster")
	case StateUnknown:
		return i18n.Textf("unknown")
	}
	return i18n.Verbatim(string(s))
}
