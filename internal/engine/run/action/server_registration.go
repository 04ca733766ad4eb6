package action

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/kube/api"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// KindResetRegistration is the Kind of ResetRegistration.
const KindResetRegistration Kind = "reset-registration"

// ResetRegistration lets the server of an embedded member join under its old node name. It deletes the
// stored hash of the node's password, which the server stores again, and any request to remove its
// member. It uses the API server on the step's host.
type ResetRegistration struct {
	Node string `json:"node"`
}

// Kind implements Action.
func (ResetRegistration) Kind() Kind { return KindResetRegistration }

// Risk implements Action.
func (ResetRegistration) Risk() Risk { return RiskHigh }

// Traits implements Action.
func (ResetRegistration) Traits() Traits {
	return Traits{ChangesCluster: true, Optional: AlwaysOptional}
}

// Text implements Action.
func (a ResetRegistration) Text() i18n.Text {
	return i18n.New("action.reset-registration", "Reset the node password of %s", a.Node)
}

// done always returns No, because do waits for the API server.
func (ResetRegistration) done(context.Context, Env) (State, any, error) { return No, nil, nil }

func (a ResetRegistration) do(ctx context.Context, env Env, progress Progress) (any, error) {
	embedder, ok := distro.EmbedderOf(env.Config.Members...)
	if !ok {
		return nil, i18n.Errorf("salvor.yaml has no embedded member on host %s", env.Host)
	}
	if _, err := (AwaitAPI{}).do(ctx, env, progress); err != nil {
		return nil, err
	}
	return EditObjects{[]edit.Edit{embedder.ForgetNodePassword(a.Node), embedder.CancelMemberRemoval(a.Node)}}.do(ctx, env, progress)
}

// registrationEdits returns the edits that embedded members need in rebuilt data.
func (a BuildMember) registrationEdits(cfg cluster.Config) []datadir.Edit {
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
