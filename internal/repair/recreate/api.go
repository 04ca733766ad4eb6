package recreate

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/kube"
)

// API is an API server, with what it has said of itself.
type API struct {
	*kube.Client
	served map[string][]kube.Served
}

// Ask makes an API of a client.
func Ask(c *kube.Client) *API { return &API{Client: c, served: map[string][]kube.Served{}} }

// Forget has the API server asked again what it serves: a definition has come.
func (a *API) Forget() { a.served = map[string][]kube.Served{} }

// find gives the resource of a kind in a group's version; false where it is not served.
func (a *API) find(ctx context.Context, r Ref) (kube.Served, bool, error) {
	root := r.Root()
	all, known := a.served[root]
	if !known {
		var err error
		if all, err = a.Served(ctx, root); err != nil {
			return kube.Served{}, false, err
		}
		a.served[root] = all
	}
	i := slices.IndexFunc(all, func(s kube.Served) bool { return s.Kind == r.Kind && !strings.Contains(s.Name, "/") })
	if i < 0 {
		return kube.Served{}, false, nil
	}
	return all[i], true, nil
}

// Living gives the object of that name as it is now; false: there is none.
func (a *API) Living(ctx context.Context, r Ref) (map[string]any, bool, error) {
	return a.Object(ctx, r.Path())
}

// UID gives the uid of an owner that lives and is not about to go; false: there is none.
func (a *API) UID(ctx context.Context, w Owned) (string, bool, error) {
	r := Ref{Group: w.Group, Version: w.Version, Kind: w.Kind, Name: w.Name}
	s, served, err := a.find(ctx, r)
	if err != nil || !served {
		return "", false, err
	}
	if r.Resource = s.Name; s.Namespaced {
		r.Namespace = w.Namespace
	}
	o, there, err := a.Living(ctx, r)
	if err != nil || !there || field(o, "metadata", "deletionTimestamp") != nil {
		return "", false, err
	}
	return text(o, "metadata", "uid"), true, nil
}

// Wrote tells whether a manager has written any field of an object, by the API server's
// own record.
func Wrote(o map[string]any, manager string) bool {
	return slices.ContainsFunc(list(o, "metadata", "managedFields"), func(e any) bool { return text(e, "manager") == manager })
}

// Overwritten tells whether somebody else has written an object after a manager has, by the
// same record. Of what the control plane itself does nothing counts.
func Overwritten(o map[string]any, manager string) bool {
	own := ""
	for _, e := range list(o, "metadata", "managedFields") {
		if text(e, "manager") == manager {
			own = max(own, text(e, "time")) // RFC 3339 of one time zone
		}
	}
	return slices.ContainsFunc(list(o, "metadata", "managedFields"), func(e any) bool {
		by := text(e, "manager")
		return by != manager && text(e, "subresource") != "status" && !strings.HasPrefix(by, "kube-") && text(e, "time") > own
	})
}

// Identity gives an object's uid and resourceVersion.
func Identity(o map[string]any) (uid, version string) {
	return text(o, "metadata", "uid"), text(o, "metadata", "resourceVersion")
}

// Ending tells whether an object is being deleted.
func Ending(o map[string]any) bool { return field(o, "metadata", "deletionTimestamp") != nil }

// Onto prepares a body for the place of a living object: it must be that one, and what
// cannot be changed of it stays.
func Onto(r Ref, body, living map[string]any) map[string]any {
	out := copyOf(body)
	m := object(out, "metadata")
	delete(m, "managedFields") // those are the living one's
	m["uid"], m["resourceVersion"] = Identity(living)
	if f := field(living, "metadata", "finalizers"); f != nil {
		m["finalizers"] = f
	}
	if spec := object(out, "spec"); r.is("/Service") && spec != nil {
		for _, name := range []string{"clusterIP", "clusterIPs"} {
			if is := field(living, "spec", name); is != nil {
				spec[name] = is
			}
		}
	}
	return out
}

// Yield removes what somebody else has now from a service, which gets others for it: the
// addresses and ports that an API server names in its refusal. It gives their fields; none
// where the refusal is about something else.
func Yield(body map[string]any, err error) []string {
	var status *kube.StatusError
	if !kube.Answered(err, http.StatusUnprocessableEntity) || !errors.As(err, &status) {
		return nil
	}
	var out []string
	for _, f := range status.Fields {
		switch {
		case strings.HasPrefix(f, "spec.clusterIP") && text(body, "spec", "clusterIP") != "None":
			drop(body, "spec", "clusterIP")
			drop(body, "spec", "clusterIPs")
		case strings.HasPrefix(f, "spec.ports") && strings.HasSuffix(f, "nodePort"):
			for _, p := range list(body, "spec", "ports") {
				drop(object(p), "nodePort")
			}
		case f == "spec.healthCheckNodePort":
			drop(body, "spec", "healthCheckNodePort")
		default:
			return nil
		}
		out = append(out, f)
	}
	return out
}

// Established tells whether a definition's kind is served.
func Established(definition map[string]any) bool {
	return slices.ContainsFunc(list(definition, "status", "conditions"), func(c any) bool {
		return text(c, "type") == "Established" && text(c, "status") == "True"
	})
}

// Holds names what lies in a namespace, or is of a definition's kind, and would be deleted
// with it: a few of them. What the control plane makes by itself is not counted.
func (a *API) Holds(ctx context.Context, r Ref, living map[string]any) ([]string, error) {
	switch {
	case r.is("/Namespace"):
		return a.holdsNamespace(ctx, r.Name)
	case r.is("apiextensions.k8s.io/CustomResourceDefinition"):
		for _, v := range list(living, "spec", "versions") {
			if is, _ := field(v, "served").(bool); is {
				of := Ref{Group: text(living, "spec", "group"), Version: text(v, "name"), Resource: text(living, "spec", "names", "plural"), Kind: text(living, "spec", "names", "kind")}
				return a.few(ctx, of)
			}
		}
	}
	return nil, nil
}

func (a *API) holdsNamespace(ctx context.Context, name string) ([]string, error) {
	roots, err := a.Roots(ctx)
	if err != nil {
		return nil, err
	}
	for _, root := range roots {
		all, err := a.Served(ctx, root)
		if err != nil {
			continue //nolint:nilerr // an extension that does not answer cannot be asked; a namespace's end waits for it, too
		}
		group, version := split(strings.TrimPrefix(strings.TrimPrefix(root, "/apis/"), "/api/"))
		for _, s := range all {
			if !s.Namespaced || strings.Contains(s.Name, "/") || !slices.Contains(s.Verbs, "list") {
				continue
			}
			held, err := a.few(ctx, Ref{Group: group, Version: version, Resource: s.Name, Kind: s.Kind, Namespace: name})
			if err != nil || len(held) > 0 {
				return held, err
			}
		}
	}
	return nil, nil
}

// few names some objects of a collection that nobody makes by himself.
func (a *API) few(ctx context.Context, r Ref) ([]string, error) {
	all, err := a.Metadata(ctx, r.Collection()) // whole: what counts may come last
	if err != nil {
		return nil, err
	}
	var out []string
	for _, body := range all {
		r.Name, r.Namespace = text(body, "metadata", "name"), text(body, "metadata", "namespace")
		o := Object{Ref: r, Body: body}
		if !Ending(body) && Left(o, false) == "" && !givenAccount(o) {
			out = append(out, r.String())
		}
	}
	return out[:min(len(out), 3)], nil
}
