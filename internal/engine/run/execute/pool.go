package execute

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/repair/haproxy"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
)

// poolFile is the load balancer's configuration file, with the backend that it describes.
type poolFile struct {
	action.Pool
	file, text string
}

// pool reads the load balancer's configuration file and the servers of its backend.
func (env Env) pool() (p poolFile, err error) {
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

type setPool struct{ action.SetPool }

// done always returns No, because the file does not show whether HAProxy was reloaded.
func (setPool) done(ctx context.Context, env Env) (action.State, any, error) {
	p, err := env.pool()
	if err != nil {
		return action.No, p.Pool, err
	}
	if err := operate.CheckHAProxy(ctx, p.file); err != nil {
		p.Refused, p.RefusedText = i18n.Record(i18n.ErrorText(err))
	}
	return action.No, p.Pool, nil
}

func (a setPool) do(ctx context.Context, env Env, _ Progress) (any, error) {
	p, err := env.pool()
	changedByOthers := !slices.Equal(p.Servers, a.From) && !slices.Equal(p.Servers, a.To)
	if err != nil || changedByOthers {
		return nil, cmp.Or(err, i18n.Errorf("the servers in %s have changed since the plan was made", p.file))
	}
	return p.setServers(ctx, env, a.To)
}

func (p poolFile) setServers(ctx context.Context, env Env, servers []string) (any, error) {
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

type switchServer struct{ action.SwitchServer }

// done always returns No, because the file does not show whether HAProxy was reloaded.
func (switchServer) done(context.Context, Env) (action.State, any, error) { return action.No, nil, nil }

func (a switchServer) do(ctx context.Context, env Env, _ Progress) (any, error) {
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
