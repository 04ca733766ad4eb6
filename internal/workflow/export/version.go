package export

import (
	"context"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/api"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// decode returns an object in the version that a recent API server prefers, unless the source's own
// release is too old or too new to serve that one. Of an object that is skipped, it may return only the metadata.
func (w *writer) decode(o objects.Object) (map[string]any, error) {
	// These kinds are most of a cluster. No other field overrides the reason that their metadata gives.
	if o.Is("/Pod", "/Event", "apps/ReplicaSet", "discovery.k8s.io/EndpointSlice") {
		if head, err := o.Head(); err == nil && skipReason(o, head) != "" {
			return head, nil
		}
	}
	body, err := o.Current()
	_, preferred := kube.SplitAPIVersion(edit.Text(body, "apiVersion"))
	switch {
	case err != nil || w.served(o.Group, preferred):
	case w.served(o.Group, o.Version):
		return o.Map()
	case w.served(o.Group, "v1"): // the release that promotes a kind still stores it as a beta
		body, _ = api.ConvertMap(body, "v1")
	}
	return body, err
}

// served reports whether the source has the APIService of a group version.
func (w *writer) served(group, version string) (found bool) {
	want := kube.CustomKey("apiregistration.k8s.io", "apiservices", "", version+"."+group)
	w.source.Keys(want, func(key []byte) bool {
		found = string(key) == want
		return false
	})
	return found
}

// followDefinition sets a custom resource's version to one that its CRD serves, and omits a status
// that cannot be applied.
func (w *writer) followDefinition(ctx context.Context, o recreate.Object) error {
	if !o.Custom() {
		return nil
	}
	if r := o.Definition(); r != w.crd.Ref {
		stored, _, err := w.source.Get(ctx, kube.CustomKey(r.Group, r.Resource, "", r.Name))
		if err != nil {
			return err
		}
		w.crd.Ref = r
		w.crd.Body, _ = stored.Map() // without its CRD, the object stays as it is
	}
	o.UseVersionOf(w.crd.Body)
	if o.Body["status"] != nil && edit.Get(w.crd.Body, "spec", "versions", "name="+o.Version, "subresources", "status") != nil {
		delete(o.Body, "status")
		w.WithoutStatus++
	}
	return nil
}
