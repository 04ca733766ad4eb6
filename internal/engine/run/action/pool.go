package action

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/repair/haproxy"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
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

// Pool is the current state of the backend, which Done returns for SetPool.
type Pool struct {
	Servers []string `json:"servers"`
	// Refused is HAProxy's error if it rejects the current configuration file.
	Refused string `json:"refused,omitempty"`
	// RefusedText is Refused as a translatable message.
	RefusedText i18n.Text `json:"refusedText,omitzero"`
	file, text  string
}

// pool reads the load balancer's configuration file and the servers of its backend.
func (env Env) pool() (p Pool, err error) {
	p.file = cmp.Or(env.Config.Balancer.File, "/etc/haproxy/haproxy.cfg")
	b, err := os.ReadFile(p.file)
	if err != nil {
		return p, err
	}
	p.text = string(b)
	if p.Servers, err = haproxy.Pool(p.text, env.Config.Balancer.Backend); err != nil {
		return p, i18n.Errorf("%s: %w", p.file, err)
	}
	return p, nil
}

// done always returns No, because the file does not show whether HAProxy was reloaded.
func (SetPool) done(ctx context.Context, env Env) (State, any, error) {
	p, err := env.pool()
	if err != nil {
		return No, p, err
	}
	if err := operate.CheckHAProxy(ctx, p.file); err != nil {
		p.Refused, p.RefusedText = i18n.Record(i18n.ErrorText(err))
	}
	return No, p, nil
}

func (a SetPool) do(ctx context.Context, env Env, _ Progress) (any, error) {
	p, err := env.pool()
	changedByOthers := !slices.Equal(p.Servers, a.From) && !slices.Equal(p.Servers, a.To)
	if err != nil || changedByOthers {
		return nil, cmp.Or(err, i18n.Errorf("the servers in %s have changed since the plan was made", p.file))
	}
	return p.setServers(ctx, env, a.To)
}

func (p Pool) setServers(ctx context.Context, env Env, servers []string) (any, error) {
	next, err := haproxy.ReplacePool(p.text, env.Config.Balancer.Backend, servers)
	if err != nil {
		return nil, err
	}
	if err := operate.ConfigureHAProxy(ctx, p.file, next); err != nil {
		return nil, err
	}
	reload := env.Config.Balancer.Reload
	if len(reload) == 0 {
		reload = []string{"systemctl", "reload", "haproxy"}
	}
	output, err := operate.RunHook(ctx, reload)
	if err != nil { // restore the file, so that it matches the running configuration
		err = errors.Join(err, operate.ConfigureHAProxy(context.WithoutCancel(ctx), p.file, p.text))
	}
	return note{output}, err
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

// done always returns No, because the file does not show whether HAProxy was reloaded.
func (SwitchServer) done(context.Context, Env) (State, any, error) { return No, nil, nil }

func (a SwitchServer) do(ctx context.Context, env Env, _ Progress) (any, error) {
	p, err := env.pool()
	if err != nil {
		return nil, err
	}
	if !slices.Contains(haproxy.Addresses(p.Servers), a.Address) {
		return nil, i18n.Errorf("%s has no server %s: the backend must list it by the address in salvor.yaml, not by another name", p.file, a.Address)
	}
	if !a.On && nodehealth.Probe(ctx, map[string]string{a.Address: a.Address})[a.Address] {
		return nil, i18n.Errorf("%s is reachable from the load balancer, so it stays in the pool", a.Address)
	}
	return p.setServers(ctx, env, haproxy.SetEnabled(p.Servers, a.Address, a.On))
}
