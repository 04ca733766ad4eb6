package worklist

import (
	"net/url"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/kube"
)

// Ref identifies an object and its API path.
type Ref struct {
	Group   string `json:"group,omitempty"`
	Version string `json:"version"`
	// Resource is the plural name in API paths, such as "deployments".
	Resource  string `json:"resource"`
	Kind      string `json:"kind"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
}

// String returns the kind, namespace and name, for display.
func (r Ref) String() string {
	kind := r.Kind
	if strings.Contains(r.Group, ".") && !strings.HasSuffix(r.Group, ".k8s.io") {
		kind += "." + r.Group // a custom resource's kind may not be unique
	}
	if r.Namespace == "" {
		return kind + " " + r.Name
	}
	return kind + " " + r.Namespace + "/" + r.Name
}

// Custom reports whether r is a custom resource. The group alone does not show this: volume
// snapshots and gateways are custom resources under k8s.io.
func (r Ref) Custom() bool {
	known, _ := kube.ResourceAt(kube.ResourcePath(r.Group, r.Resource))
	return strings.Contains(r.Group, ".") && (known.Kind == "" || known.Group != r.Group)
}

// APIVersion returns the value of the apiVersion field.
func (r Ref) APIVersion() string {
	if r.Group == "" {
		return r.Version
	}
	return r.Group + "/" + r.Version
}

// Root returns the API path of the group version.
func (r Ref) Root() string {
	if r.Group == "" {
		return "/api/" + r.Version
	}
	return "/apis/" + r.Group + "/" + r.Version
}

// Collection returns the API path that new objects are posted to.
func (r Ref) Collection() string {
	if r.Namespace == "" {
		return r.Root() + "/" + r.Resource
	}
	return r.Root() + "/namespaces/" + url.PathEscape(r.Namespace) + "/" + r.Resource
}

// Path returns the object's API path.
func (r Ref) Path() string { return r.Collection() + "/" + url.PathEscape(r.Name) }

// Is reports whether r has one of the kinds, given as GROUP/KIND: "apps/Deployment", "/Secret".
func (r Ref) Is(kinds ...string) bool { return slices.Contains(kinds, r.Group+"/"+r.Kind) }

// Home returns the namespace that r is in, or that it is.
func (r Ref) Home() string {
	if r.Is("/Namespace") {
		return r.Name
	}
	return r.Namespace
}

// Need identifies an object that another one depends on.
type Need struct{ Group, Kind, Namespace, Name string }

// ID returns the Need that identifies r.
func (r Ref) ID() Need { return Need{r.Group, r.Kind, r.Namespace, r.Name} }

// Ref returns a reference to the object, without its version and resource.
func (n Need) Ref() Ref {
	return Ref{Group: n.Group, Kind: n.Kind, Namespace: n.Namespace, Name: n.Name}
}
