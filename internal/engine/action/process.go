package action

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Stopped is the result of StopMember.
type Stopped struct {
	Note string `json:"note"`
	// Idle is true if the systemd unit was not running when the step began, so a rollback has nothing
	// to restart.
	Idle bool `json:"idle,omitempty"`
	// At is a time by the host's clock at which the member was down. A resume compares its files with it.
	At time.Time `json:"at,omitzero"`
}

// KindStopMember is the Kind of StopMember.
const KindStopMember Kind = "stop-member"

// StopMember stops a member and keeps it down, by disabling its manifest or unit until the member is
// started. It also succeeds if the member is not running.
type StopMember struct {
	Member string `json:"member"`
	// Enabled leaves the unit enabled, so that the operator can start it.
	Enabled bool `json:"loose,omitempty"`
}

// Kind implements Action.
func (StopMember) Kind() Kind { return KindStopMember }

// Risk implements Action.
func (StopMember) Risk() Risk { return RiskLow }

// Traits implements Action.
func (a StopMember) Traits() Traits {
	if a.Enabled {
		return Traits{Enables: memberProcess(a.Member), Optional: OptionalWithQuorum}
	}
	return Traits{Stops: memberProcess(a.Member), Optional: OptionalWithQuorum}
}

// Text implements Action.
func (a StopMember) Text() i18n.Text {
	if a.Enabled {
		return i18n.New("action.stop-member-loose", "Re-enable the unit of %s without starting it", a.Member)
	}
	return i18n.New("action.stop-member", "Stop %s and make sure that it stays stopped", a.Member)
}

// KindStartMember is the Kind of StartMember.
const KindStartMember Kind = "start-member"

// StartMember starts a member and waits until its process runs and its client port accepts connections.
type StartMember struct {
	Member string `json:"member"`
	// InitialCluster, if set, overrides the member's flags for this start, together with the initial
	// cluster state "existing". A learner needs this. etcd ignores both flags once it has data. A
	// static pod's manifest keeps them.
	InitialCluster string `json:"initialCluster,omitempty"`
	// Clients is an alternative to InitialCluster: client URLs of the live cluster, from which the
	// member list is read when the step runs.
	Clients []string `json:"clients,omitempty"`
	// Original is a case that may have rewritten the static pod's manifest. The manifest from before
	// that case is restored.
	Original string `json:"original,omitempty"`
	// Back lists the address changes that a rollback has made in the member's files.
	Back cluster.Moves `json:"back,omitempty"`
}

// Kind implements Action.
func (StartMember) Kind() Kind { return KindStartMember }

// Risk implements Action.
func (StartMember) Risk() Risk { return RiskLow }

// Traits implements Action.
func (a StartMember) Traits() Traits {
	return Traits{Enables: memberProcess(a.Member), Starts: true, Completes: KindRestartKubelet, Optional: OptionalWithQuorum,
		WritesSetup: a.InitialCluster != "" || len(a.Clients) > 0 || a.Original != ""}
}

// Text implements Action.
func (a StartMember) Text() i18n.Text { return i18n.New("action.start-member", "Start %s", a.Member) }
