package execute

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/kube/api"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

type resetRegistration struct{ action.ResetRegistration }

// done always returns No, because do waits for the API server.
func (resetRegistration) done(context.Context, Env) (action.State, any, error) {
	return action.No, nil, nil
}

func (a resetRegistration) do(ctx context.Context, env Env, progress Progress) (any, error) {
	embedder, ok := distro.EmbedderOf(env.Config.Members...)
	if !ok {
		return nil, i18n.Errorf("salvor.yaml has no embedded member on host %s", env.Host)
	}
	if _, err := (awaitAPI{action.AwaitAPI{}}).do(ctx, env, progress); err != nil {
		return nil, err
	}
	return editObjects{action.EditObjects{Edits: []edit.Edit{embedder.ForgetNodePassword(a.Node), embedder.CancelMemberRemoval(a.Node)}}}.do(ctx, env, progress)
}

// registrationEdits returns the edits that embedded members need in rebuilt data.
func (a buildMember) registrationEdits(cfg cluster.Config) []datadir.Edit {
	embedder, ok := distro.EmbedderOf(cfg.Members...)
	if !ok {
		return nil
	}
	edits := []datadir.Edit{{Key: embedder.APIAddressesKey(), Value: func([]byte) ([]byte, error) { return nil, nil }}}
	for _, name := range a.Reregister {
		e := embedder.ForgetNodePassword(name)
		edits = append(edits, datadir.Edit{Key: e.Object.Key(), Value: api.StoredEdit(e).Apply})
	}
	for _, m := range cfg.Members {
		n, _ := cfg.Node(m.Host)
		e := embedder.CancelMemberRemoval(n.NodeName())
		if a.KeepNodes {
			for _, field := range []string{"deletionTimestamp", "deletionGracePeriodSeconds"} {
				e.Fields = append(e.Fields, edit.Field{Path: []string{"metadata", field}, Forced: true})
			}
		}
		edits = append(edits, datadir.Edit{Key: e.Object.Key(), Value: func(old []byte) ([]byte, error) {
			if edited, err := api.StoredEdit(e).Apply(old); err == nil {
				return edited, nil
			}
			return old, nil // a Node of a newer version must not prevent the recovery
		}})
	}
	return edits
}
