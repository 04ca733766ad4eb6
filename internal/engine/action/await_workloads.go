package action

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// KindAwaitWorkloads is the Kind of AwaitWorkloads.
const KindAwaitWorkloads Kind = "await-workloads"

// AwaitWorkloads waits until all pods of the given workloads are ready.
type AwaitWorkloads struct {
	Workloads []worklist.Ref `json:"workloads"`
	// Timeout is how long to wait.
	Timeout cluster.Duration `json:"timeout"`
	// ReplacesPods also deletes the pods of a StatefulSet's former template that are not ready, which its controller waits for.
	ReplacesPods bool `json:"replacesPods,omitempty"`
	// Restarted lists the workloads whose pods are all replaced, one at a time, even under the strategy OnDelete.
	Restarted []worklist.Ref `json:"restarted,omitempty"`
}

// Kind implements Action.
func (AwaitWorkloads) Kind() Kind { return KindAwaitWorkloads }

// Risk implements Action.
func (a AwaitWorkloads) Risk() Risk {
	if a.ReplacesPods {
		return RiskLow
	}
	return RiskNone
}

// Traits implements Action.
func (AwaitWorkloads) Traits() Traits { return Traits{Persists: true, Optional: AlwaysOptional} }

// Text implements Action.
func (a AwaitWorkloads) Text() i18n.Text {
	if a.ReplacesPods {
		return i18n.New("action.settle-workloads",
			"Replace stuck pods, and wait up to %[2]s until the workloads (%[1]d) are ready", len(a.Workloads), time.Duration(a.Timeout).String())
	}
	return i18n.New("action.await-workloads",
		"Wait up to %[2]s until the workloads (%[1]d) are ready", len(a.Workloads), time.Duration(a.Timeout).String())
}
