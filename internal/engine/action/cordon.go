package action

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// KindCordon is the Kind of Cordon.
const KindCordon Kind = "cordon"

// Cordon cordons the nodes that are schedulable. With Lift, it uncordons the nodes that it cordoned.
type Cordon struct {
	Nodes []string `json:"nodes"`
	Lift  bool     `json:"lift,omitempty"`
}

// Kind implements Action.
func (Cordon) Kind() Kind { return KindCordon }

// Risk implements Action.
func (Cordon) Risk() Risk { return RiskLow }

// Traits implements Action.
func (Cordon) Traits() Traits {
	return Traits{Queries: cluster.RoleAPIServer, Optional: AlwaysOptional}
}

// Text implements Action.
func (a Cordon) Text() i18n.Text {
	if a.Lift {
		return i18n.New("action.uncordon", "Uncordon the nodes that Salvor cordoned, among %s", strings.Join(a.Nodes, ", "))
	}
	return i18n.New("action.cordon", "Cordon %s", strings.Join(a.Nodes, ", "))
}

func (a Cordon) adapt(host string, l Remaining) (Action, string) {
	return a, l.apiHost(host)
}
