package recreate

import (
	"context"

	"github.com/salvor-project/salvor/internal/kube/api"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// UseVersionOf switches a custom resource to a version that a CRD serves, if its own is not served. The
// API server does the same with stored objects, unless a conversion webhook is configured.
func (o *Object) UseVersionOf(crd map[string]any) {
	if edit.Get(crd, "spec", "versions", "name="+o.Version, "served") == true || edit.Text(crd, "spec", "conversion", "strategy") == "Webhook" {
		return
	}
	for _, v := range edit.List(crd, "spec", "versions") {
		if edit.Get(v, "served") == true {
			o.Version = edit.Text(v, "name")
			o.Body["apiVersion"] = o.APIVersion()
			return
		}
	}
}

// useServedVersion converts an object whose version the API server does not serve, if that is possible.
func (t *dryRun) useServedVersion(ctx context.Context, o *Object) error {
	if _, known, err := t.find(ctx, o.Ref); err != nil || known {
		return err
	}
	served, known, err := t.locate(ctx, o.ID())
	if err != nil || !known {
		return err
	}
	if !o.Custom() {
		if body, ok := api.ConvertMap(o.Body, served.Version); ok {
			delete(body, "status")
			o.Version, o.Body = served.Version, body
		}
		return nil
	}
	crd, err := t.definitions.get(o.Definition(), func() (map[string]any, error) {
		crd, _, err := t.Live(ctx, o.Definition())
		return crd, err
	})
	o.UseVersionOf(crd)
	return err
}
