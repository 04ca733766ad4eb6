package action

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// KindAwaitAPI is the Kind of AwaitAPI.
const KindAwaitAPI Kind = "await-api"

// AwaitAPI waits until the API server on the step's host is ready.
type AwaitAPI struct {
	// Canary, if set, requests a test write: a small ConfigMap in kube-system is created, read back
	// and deleted through this API server. The value is the case name, used in the ConfigMap's name.
	Canary string `json:"canary,omitempty"`
}

// Kind implements Action.
func (AwaitAPI) Kind() Kind { return KindAwaitAPI }

// Risk implements Action.
func (AwaitAPI) Risk() Risk { return RiskNone }

// Traits implements Action.
func (AwaitAPI) Traits() Traits {
	return Traits{Awaits: cluster.RoleAPIServer, Completes: KindEnableComponent, Optional: AlwaysOptional}
}

// Text implements Action.
func (a AwaitAPI) Text() i18n.Text {
	if a.Canary != "" {
		return i18n.New("action.await-api-write", "Wait until the API server on this host is ready and accepts a write")
	}
	return i18n.New("action.await-api", "Wait until the API server on this host is ready")
}

// adapt moves the test write to the first remaining API server, in case the planned one has failed.
func (a AwaitAPI) adapt(host string, l Remaining) (Action, string) {
	if host == l.FirstAPIHost {
		a.Canary = l.Case
	}
	return a, host
}
