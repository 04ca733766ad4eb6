package action

import (
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/haproxy"
)

// KindSetPool is the Kind of SetPool.
const KindSetPool Kind = "set-pool"

// SetPool changes the server lines of the load balancer's backend on the step's host, and reloads it.
type SetPool struct {
	From []string `json:"from"`
	To   []string `json:"to"`
}

// Kind implements Action.
func (SetPool) Kind() Kind { return KindSetPool }

// Risk implements Action.
func (SetPool) Risk() Risk { return RiskLow }

// Traits implements Action.
func (SetPool) Traits() Traits { return Traits{NonAtomic: true} }

// Text implements Action.
func (a SetPool) Text() i18n.Text {
	return i18n.New("action.set-pool", "Switch HAProxy's backends from %v to %v", haproxy.Addresses(a.From), haproxy.Addresses(a.To))
}

func (a SetPool) undo() []Action { return []Action{SetPool{From: a.To, To: a.From}} }

// Pool is the current state of the backend, which execute.Done returns for SetPool.
type Pool struct {
	Servers []string `json:"servers"`
	// Refused is HAProxy's error if it rejects the current configuration file.
	Refused string `json:"refused,omitempty"`
	// RefusedText is Refused as a translatable message.
	RefusedText i18n.Text `json:"refusedText,omitzero"`
}

// KindSwitchServer is the Kind of SwitchServer.
const KindSwitchServer Kind = "switch-server"

// SwitchServer enables or disables one server in the load balancer's backend on the step's host. It
// never adds a server, because the pool may point to a standby by now. It refuses to disable a server
// that is reachable from the load balancer.
type SwitchServer struct {
	Address string `json:"address"`
	On      bool   `json:"on"`
}

// Kind implements Action.
func (SwitchServer) Kind() Kind { return KindSwitchServer }

// Risk implements Action.
func (SwitchServer) Risk() Risk { return RiskLow }

// Traits implements Action.
func (SwitchServer) Traits() Traits { return Traits{NonAtomic: true} }

// Text implements Action.
func (a SwitchServer) Text() i18n.Text {
	if a.On {
		return i18n.New("action.switch-server-on", "Re-enable %s in HAProxy's pool", a.Address)
	}
	return i18n.New("action.switch-server", "Disable %s in HAProxy's pool", a.Address)
}

func (a SwitchServer) undo() []Action { return []Action{SwitchServer{a.Address, !a.On}} }
