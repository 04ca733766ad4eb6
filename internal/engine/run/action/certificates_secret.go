package action

import (
	"cmp"
	"context"
	"encoding/json"
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

// KindRenewServingSecret is the Kind of RenewServingSecret.
const KindRenewServingSecret Kind = "renew-serving-secret"

// RenewServingSecret replaces an invalid or outdated certificate in the Secret from which all servers with
// embedded members serve the API. Deleting the Secret would not do, because a running server writes it back.
type RenewServingSecret struct {
	// Due is the SHA-256 of a certificate that is replaced even if it is valid.
	Due string `json:"due,omitempty"`
	// Moves are the changed addresses, which are added if the Secret is marked as static.
	Moves cluster.Moves `json:"moves,omitempty"`
	// Aside is the directory in which the old Secret is kept.
	Aside string `json:"aside"`
}

// Kind implements Action.
func (RenewServingSecret) Kind() Kind { return KindRenewServingSecret }

// Risk implements Action.
func (RenewServingSecret) Risk() Risk { return RiskLow }

// Traits implements Action.
func (RenewServingSecret) Traits() Traits {
	return Traits{Completes: KindStartMember, Optional: AlwaysOptional}
}

// Text implements Action.
func (a RenewServingSecret) Text() i18n.Text {
	if len(a.Moves) > 0 {
		return i18n.Textf("Renew the API's certificate if it is invalid, or if its Secret is static and lacks a new address (%s); a replaced Secret is kept in %s", a.Moves, a.Aside)
	}
	return i18n.New("action.renew-serving-secret",
		"Renew the API's certificate in its Secret, unless the server has done so; the old Secret is kept in %s", a.Aside)
}

// done always returns No, because do waits for the API, and leaves a renewed Secret as it is.
func (RenewServingSecret) done(context.Context, Env) (State, any, error) { return No, nil, nil }

func (a RenewServingSecret) do(ctx context.Context, env Env, _ Progress) (any, error) {
	n, _ := env.Config.Node(env.Host)
	found, err := distro.OfNode(n).Certificates("", n)
	if err != nil {
		return nil, err
	}
	var out note
	err = retry(ctx, apiTimeout+env.localLoadTime(), func(ctx context.Context) (err error) {
		out.Note, err = a.renew(ctx, found.Shared)
		return err
	})
	if err != nil {
		return nil, i18n.Errorf("renew %s: %w", found.Shared.Secret, err)
	}
	return out, nil
}

// renew returns a note for the journal. The write fails if the Secret has changed since it was read.
func (a RenewServingSecret) renew(ctx context.Context, shared distro.SharedCertificate) (string, error) {
	c, err := client.Open(shared.Kubeconfig, "")
	if err != nil {
		return "", err
	}
	defer c.Close()
	path := edit.Ref{Resource: "secrets", Namespace: "kube-system", Name: shared.Secret}.Path()
	secret, found, err := c.Object(ctx, path)
	if err != nil || !found {
		return "the server creates the Secret", err
	}
	old, _ := json.Marshal(secret) // it was decoded from JSON
	renewed, err := certs.RenewSecret(shared, old, a.Due, a.Moves, time.Now())
	if err != nil || renewed == nil {
		return "the certificate is valid", err
	}
	kept := filepath.Join(a.Aside, shared.Secret+"-"+edit.Text(secret, "metadata", "resourceVersion")+".json")
	if err := cmp.Or(durable.MakeDir(a.Aside), durable.WriteFile(kept, old, 0o600)); err != nil {
		return "", err
	}
	_, _, err = c.Replace(ctx, path, renewed, client.WriteOptions{Manager: "salvor"})
	return "renewed", err
}
