package rpc

import (
	"context"
	"encoding/json"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/heal"
	"github.com/salvor-project/salvor/internal/engine/run/action"
	"github.com/salvor-project/salvor/internal/host/transport"
)

const methodHealer = "heal.status"

// Healers asks all machines for theirs.
func (f *Fleet) Healers(ctx context.Context) map[string]cluster.Known[heal.Status] {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	all := map[string]cluster.Known[heal.Status]{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, h := range f.hosts {
		wg.Go(func() {
			s, err := ask[heal.Status](ctx, h, f.Config, methodHealer, "")
			mu.Lock()
			defer mu.Unlock()
			all[h.Name] = cluster.From(s, err)
		})
	}
	wg.Wait()
	return all
}

func healer(_ context.Context, q question, _ func(transport.Progress)) (any, error) {
	h, err := q.host()
	if err != nil {
		return nil, err
	}
	return heal.FolderOf(h).Status()
}

// ForPeers gives what a machine answers to the healer of another. It goes by its own
// configuration, whichever the question brings: that names files to read and commands to run.
// do is the method that carries actions out.
func ForPeers(all transport.Methods, do string, cfg cluster.Config, me string) transport.Methods {
	some := transport.Methods{}
	for _, name := range []string{methodObserve, methodChanges, methodProbe, methodCertificates, methodValidity, methodService, methodProof, methodHealer, methodDone, do} {
		some[name] = func(ctx context.Context, raw json.RawMessage, progress func(transport.Progress)) (any, error) {
			raw, err := asOwn(raw, cfg, me)
			if err == nil && (name == do || name == methodDone) {
				err = allowed(raw, name == do)
			}
			if err != nil {
				return nil, &transport.Failure{Code: transport.CodeBadRequest, Err: err}
			}
			return all[name](ctx, raw, progress)
		}
	}
	return some
}

func asOwn(raw json.RawMessage, cfg cluster.Config, me string) (json.RawMessage, error) {
	var given map[string]json.RawMessage
	if err := json.Unmarshal(raw, &given); err != nil {
		return nil, err
	}
	own := map[string]any{"config": cfg, "host": me}
	for key, value := range given { // JSON's names are matched in any case
		if !strings.EqualFold(key, "config") && !strings.EqualFold(key, "host") {
			own[key] = value
		}
	}
	return json.Marshal(own)
}

func allowed(raw json.RawMessage, acts bool) error {
	p, err := transport.Params[ActionParams](raw)
	if err != nil {
		return err
	}
	env, a, err := p.Env()
	if err != nil {
		return err
	}
	save, saves := a.(action.SaveSnapshot)
	if !filepath.IsLocal(p.Case) || saves && save.Out != filepath.Join(env.CaseDir, "before.db") ||
		!action.ForPeers(a, p.Config.Heal.May) && (acts || a.Kind() != action.KindEnableComponent) {
		return i18n.Errorf("%s does not do this %s for a healer", p.Host, a.Kind())
	}
	return nil
}
