package recreate

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// API is an API server client with a discovery cache. It is safe for concurrent use.
type API struct {
	*client.Client
	served   cache[string, []client.Served]
	groups   cache[string, []string]
	webhooks cache[string, []map[string]any]
	// dependents has the PVCs of a namespace, or of all, and their owners.
	dependents cache[string, surroundings]
}

// NewAPI returns an API that uses c.
func NewAPI(c *client.Client) *API { return &API{Client: c} }

// Invalidate clears the discovery cache. Call it after creating a CRD.
func (a *API) Invalidate() {
	a.served.clear()
	a.groups.clear()
}

// ForgetClaims makes Destroys read the PVCs again. Call it after deleting one.
func (a *API) ForgetClaims() { a.dependents.clear() }

func (a *API) versions(ctx context.Context, group string) ([]string, error) {
	return a.groups.get(group, func() ([]string, error) { return a.Versions(ctx, group) })
}

// locate completes a reference with the preferred version that serves its kind. It returns false if
// there is none.
func (a *API) locate(ctx context.Context, n worklist.Need) (worklist.Ref, bool, error) {
	versions, err := a.versions(ctx, n.Group)
	for _, v := range versions {
		r := n.Ref()
		_, r.Version = kube.SplitAPIVersion(v)
		if s, served, err := a.find(ctx, r); err != nil || served {
			if r.Resource = s.Name; !s.Namespaced {
				r.Namespace = ""
			}
			return r, served, err
		}
	}
	return n.Ref(), false, err
}

// find returns the resource of a kind in a group version, or false if it is not served.
func (a *API) find(ctx context.Context, r worklist.Ref) (client.Served, bool, error) {
	all, err := a.served.get(r.Root(), func() ([]client.Served, error) { return a.Served(ctx, r.Root()) })
	if err != nil {
		return client.Served{}, false, err
	}
	i := slices.IndexFunc(all, func(s client.Served) bool { return s.Kind == r.Kind && !strings.Contains(s.Name, "/") })
	if i < 0 {
		return client.Served{}, false, nil
	}
	return all[i], true, nil
}

// Live returns the current object with r's name, or false if there is none.
func (a *API) Live(ctx context.Context, r worklist.Ref) (map[string]any, bool, error) {
	return a.Object(ctx, r.Path())
}

// UID returns the UID of an owner from Link, or false if it does not exist or is being deleted.
func (a *API) UID(ctx context.Context, r worklist.Ref) (string, bool, error) {
	s, served, err := a.find(ctx, r)
	if err != nil || !served {
		return "", false, err
	}
	if r.Resource = s.Name; !s.Namespaced {
		r.Namespace = ""
	}
	o, there, err := a.Live(ctx, r)
	if err != nil || !there || Terminating(o) {
		return "", false, err
	}
	return edit.Text(o, "metadata", "uid"), true, nil
}

// Wrote reports whether a field manager appears in an object's managedFields.
func Wrote(o map[string]any, manager string) bool {
	return slices.ContainsFunc(edit.List(o, "metadata", "managedFields"), func(e any) bool { return edit.Text(e, "manager") == manager })
}

// Overwritten reports whether another field manager wrote to an object after the given one. It
// ignores status updates and writes by the control plane.
func Overwritten(o map[string]any, manager string) bool {
	lastOwnWrite := ""
	for _, e := range edit.List(o, "metadata", "managedFields") {
		if edit.Text(e, "manager") == manager {
			lastOwnWrite = max(lastOwnWrite, edit.Text(e, "time")) // RFC 3339 times in one zone sort as strings
		}
	}
	return slices.ContainsFunc(edit.List(o, "metadata", "managedFields"), func(e any) bool {
		writer := edit.Text(e, "manager")
		return writer != manager && edit.Text(e, "subresource") != "status" && !isComponent(writer) && edit.Text(e, "time") > lastOwnWrite
	})
}

// Identity returns an object's UID and resourceVersion.
func Identity(o map[string]any) (uid, version string) {
	return edit.Text(o, "metadata", "uid"), edit.Text(o, "metadata", "resourceVersion")
}

// Terminating reports whether an object is being deleted.
func Terminating(o map[string]any) bool { return edit.Get(o, "metadata", "deletionTimestamp") != nil }

// ForReplace returns a copy of body that can replace the live object. It takes the live object's
// UID, resourceVersion and finalizers, and the immutable fields that were allocated to it.
func ForReplace(r worklist.Ref, body, live map[string]any) map[string]any {
	out := copyOf(body)
	m := edit.Map(out, "metadata")
	delete(m, "managedFields") // the live object keeps its own
	m["uid"], m["resourceVersion"] = Identity(live)
	if f := edit.Get(live, "metadata", "finalizers"); f != nil {
		m["finalizers"] = f
	}
	if r.Is("batch/Job") {
		keepJobFields(out, live)
	}
	if isAccountToken(Object{Ref: r, Body: live}) {
		keepToken(out, live)
	}
	allocated := map[string][]string{
		"Service": {"clusterIP", "clusterIPs", "healthCheckNodePort"},
		"Pod":     {"nodeName", "priority", "preemptionPolicy", "overhead", "ephemeralContainers"},
	}
	if spec := edit.Map(out, "spec"); r.Group == "" && spec != nil {
		for _, name := range allocated[r.Kind] {
			if is := edit.Get(live, "spec", name); is != nil {
				spec[name] = is
			}
		}
	}
	return out
}

// Established reports whether a CRD has the Established condition.
func Established(crd map[string]any) bool {
	return edit.Text(crd, "status", "conditions", "type=Established", "status") == "True"
}

// Contents returns the names of a few objects that would be deleted along with a namespace or CRD.
// It ignores the objects that the control plane creates automatically.
func (a *API) Contents(ctx context.Context, r worklist.Ref, live map[string]any) ([]string, error) {
	switch {
	case r.Is("/Namespace"):
		return a.namespaceContents(ctx, r.Name)
	case r.Is("apiextensions.k8s.io/CustomResourceDefinition"):
		for _, v := range edit.List(live, "spec", "versions") {
			if is, _ := edit.Get(v, "served").(bool); is {
				of := worklist.Ref{Group: edit.Text(live, "spec", "group"), Version: edit.Text(v, "name"), Resource: edit.Text(live, "spec", "names", "plural"), Kind: edit.Text(live, "spec", "names", "kind")}
				return a.sample(ctx, of)
			}
		}
	}
	return nil, nil
}

func (a *API) namespaceContents(ctx context.Context, name string) ([]string, error) {
	all, err := a.Collections(ctx, name, "list")
	for _, r := range all {
		if held, err := a.sample(ctx, r); err != nil || len(held) > 0 {
			return held, err
		}
	}
	return nil, err
}

// Collections returns a reference without a name for each resource of a namespace that supports the verbs.
func (a *API) Collections(ctx context.Context, namespace string, verbs ...string) (all []worklist.Ref, err error) {
	versions, err := a.groupVersions(ctx)
	if err != nil {
		return nil, err
	}
	for _, v := range versions {
		r := worklist.Ref{Namespace: namespace}
		r.Group, r.Version = kube.SplitAPIVersion(v)
		resources, err := a.Served(ctx, r.Root())
		if err != nil && !isUnavailableExtension(r.Group, err) {
			return nil, err
		}
		for _, s := range resources {
			r.Resource, r.Kind = s.Name, s.Kind
			lacksVerb := slices.ContainsFunc(verbs, func(verb string) bool { return !slices.Contains(s.Verbs, verb) })
			isKnown := slices.ContainsFunc(all, func(other worklist.Ref) bool { return other.ID() == r.ID() })
			if s.Namespaced && !strings.Contains(s.Name, "/") && !lacksVerb && !isKnown {
				all = append(all, r)
			}
		}
	}
	return all, nil
}

// isUnavailableExtension reports whether the API server has answered a discovery request with an error. The garbage
// collector leaves such a group out too, and it blocks the deletion of a namespace.
func isUnavailableExtension(group string, err error) bool {
	_, isAnswer := errors.AsType[*client.StatusError](err)
	return isAnswer && strings.Contains(group, ".") // a group such as apps is always built in
}

// groupVersions returns the served versions of all groups. A kind may be missing from its group's preferred one.
func (a *API) groupVersions(ctx context.Context) (all []string, err error) {
	roots, err := a.GroupVersionPaths(ctx)
	for _, root := range roots {
		preferred := strings.TrimPrefix(strings.TrimPrefix(root, "/apis/"), "/api/")
		group, _ := kube.SplitAPIVersion(preferred)
		versions, err := a.versions(ctx, group)
		if err != nil && !isUnavailableExtension(group, err) {
			return nil, err
		}
		all = append(all, versions...)
	}
	return all, err
}

// sample returns the names of up to three objects in a collection that are not created automatically.
func (a *API) sample(ctx context.Context, r worklist.Ref) ([]string, error) {
	all, err := a.Metadata(ctx, r.Collection()) // list everything: the relevant objects may come last
	if err != nil {
		return nil, err
	}
	var out []string
	for _, body := range all {
		r.Name, r.Namespace = edit.Text(body, "metadata", "name"), edit.Text(body, "metadata", "namespace")
		o := Object{Ref: r, Body: body}
		if !Terminating(body) && SkipReason(o, false) == "" && !isDefaultAccount(o) {
			out = append(out, r.String())
		}
	}
	return out[:min(len(out), 3)], nil
}

// keepJobFields copies the fields that the API server set when it created a Job, which cannot be changed.
func keepJobFields(job, live map[string]any) {
	keep := func(path ...string) {
		edit.Edit{Fields: []edit.Field{edit.Force(edit.Get(live, path...), path...)}}.Apply(job)
	}
	keep("metadata", "annotations", "batch.kubernetes.io/job-tracking") // up to Kubernetes 1.26
	if edit.Get(live, "spec", "manualSelector") == true {
		return
	}
	keep("spec", "selector")
	for _, label := range []string{"controller-uid", "job-name", "batch.kubernetes.io/controller-uid", "batch.kubernetes.io/job-name"} {
		keep("metadata", "labels", label)
		keep("spec", "template", "metadata", "labels", label)
	}
}
