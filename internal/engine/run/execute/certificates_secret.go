package execute

import (
	"cmp"
	"context"
	"encoding/json"
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

type renewServingSecret struct{ action.RenewServingSecret }

// done always returns No, because do waits for the API, and leaves a renewed Secret as it is.
func (renewServingSecret) done(context.Context, Env) (action.State, any, error) {
	return action.No, nil, nil
}

func (a renewServingSecret) do(ctx context.Context, env Env, _ Progress) (any, error) {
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
func (a renewServingSecret) renew(ctx context.Context, shared distro.SharedCertificate) (string, error) {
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
