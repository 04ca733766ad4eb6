package cluster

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
