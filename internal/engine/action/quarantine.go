package action

import (
	"fmt"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/quarantine"
)

// KindAwaitQuarantine is the Kind of AwaitQuarantine.
const KindAwaitQuarantine Kind = "await-quarantine"

// AwaitQuarantine uses dry-run requests to check that the API server on the step's host enforces the
// policies of the given waves. With Lifted, it checks that they are no longer enforced.
type AwaitQuarantine struct {
	Waves  []quarantine.Wave `json:"waves"`
	Lifted bool              `json:"lifted,omitempty"`
}

// Kind implements Action.
func (AwaitQuarantine) Kind() Kind { return KindAwaitQuarantine }

// Risk implements Action.
func (AwaitQuarantine) Risk() Risk { return RiskNone }

// Traits implements Action.
func (AwaitQuarantine) Traits() Traits {
	return Traits{Completes: KindAwaitAPI, Optional: AlwaysOptional}
}

// Text implements Action.
func (a AwaitQuarantine) Text() i18n.Text {
	names := strings.Trim(fmt.Sprint(a.Waves), "[]")
	if a.Lifted {
		return i18n.New("action.await-lifted", "Verify that the API server no longer enforces the quarantine of %s", names)
	}
	return i18n.New("action.await-quarantine", "Verify that the API server enforces the quarantine of: %s", names)
}

// KindRecordPods is the Kind of RecordPods.
const KindRecordPods Kind = "record-pods"

// RecordPods saves what the container runtime knows about pods that the restored data lacks:
// images, commands, environment, mounts and labels. That may include secrets, so the file stays on
// the host and only root can read it.
type RecordPods struct {
	// UIDs identify the pods.
	UIDs []string `json:"uids"`
	// Out is the file that is written.
	Out string `json:"out"`
}

// Kind implements Action.
func (RecordPods) Kind() Kind { return KindRecordPods }

// Risk implements Action.
func (RecordPods) Risk() Risk { return RiskNone }

// Traits implements Action.
func (RecordPods) Traits() Traits { return Traits{Optional: AlwaysOptional, Minor: true} }

// Text implements Action.
func (a RecordPods) Text() i18n.Text {
	return i18n.New("action.record-pods",
		"Record the pods that will be terminated (%d) in %s", len(a.UIDs), a.Out)
}
