package action

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// KindStartCanary is the Kind of StartCanary.
const KindStartCanary Kind = "start-canary"

// StartCanary creates the canary in kube-system: a Deployment for each of the nodes, a Service and, if
// the cluster has an ingress controller, an Ingress.
type StartCanary struct {
	Name string `json:"name"`
	// Programs maps each node name to the path at which the Salvor binary will be placed.
	Programs map[string]string `json:"programs"`
}

// Kind implements Action.
func (StartCanary) Kind() Kind { return KindStartCanary }

// Risk implements Action.
func (StartCanary) Risk() Risk { return RiskLow }

// Traits implements Action.
func (a StartCanary) Traits() Traits {
	return Traits{Queries: cluster.RoleAPIServer, Optional: AlwaysOptional, NonAtomic: true, Group: a.Name}
}

// Text implements Action.
func (a StartCanary) Text() i18n.Text {
	return i18n.New("action.start-canary", "Start the canary %s in kube-system on %d {node|nodes}", a.Name, len(a.Programs))
}

func (a StartCanary) undo() []Action { return []Action{EndCanary{a.Name}} }

func (a StartCanary) adapt(host string, l Remaining) (Action, string) {
	return a, l.apiHost(host)
}

// KindEndCanary is the Kind of EndCanary.
const KindEndCanary Kind = "end-canary"

// EndCanary deletes each object of a canary directly, because garbage collection may be suspended.
type EndCanary struct {
	Name string `json:"name"`
}

// Kind implements Action.
func (EndCanary) Kind() Kind { return KindEndCanary }

// Risk implements Action.
func (EndCanary) Risk() Risk { return RiskNone }

// Traits implements Action.
func (a EndCanary) Traits() Traits {
	return Traits{Queries: cluster.RoleAPIServer, Optional: AlwaysOptional, Group: a.Name, CleansUp: true}
}

// Text implements Action.
func (a EndCanary) Text() i18n.Text {
	return i18n.New("action.end-canary", "Delete the canary %s", a.Name)
}

func (a EndCanary) adapt(host string, l Remaining) (Action, string) {
	return a, l.apiHost(host)
}
