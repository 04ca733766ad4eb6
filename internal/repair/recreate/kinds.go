package recreate

import (
	"cmp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// KindName is a kind as a user types it: "deploy", "Deployment" or "deployments.apps".
type KindName struct {
	name, group string
	grouped     bool
}

// ParseKind accepts any text. A misspelled kind matches nothing.
func ParseKind(text string) KindName {
	name, group, grouped := strings.Cut(strings.ToLower(text), ".")
	return KindName{cmp.Or(shortNames()[name], name), group, grouped}
}

// Matches reports whether an object is of this kind.
func (k KindName) Matches(r worklist.Ref) bool {
	return (!k.grouped || r.Group == k.group) && (k.name == r.Resource || strings.EqualFold(k.name, r.Kind))
}

// plurals returns the names that the kind's resource may have.
func (k KindName) plurals() []string {
	return []string{k.name, k.name + "s", k.name + "es", strings.TrimSuffix(k.name, "y") + "ies"}
}

// Builtin returns the built-in resource of this kind, if there is one.
func (k KindName) Builtin() (kube.Resource, bool) {
	for _, plural := range k.plurals() {
		for _, group := range []string{"", "networking.k8s.io", "apiextensions.k8s.io", "apiregistration.k8s.io"} { // the others do not affect the path
			if r, _ := kube.ResourceAt(kube.ResourcePath(group, plural)); r.Kind != "" && k.Matches(worklist.Ref{Group: r.Group, Resource: r.Name, Kind: r.Kind}) {
				return r, true
			}
		}
	}
	return kube.Resource{}, false
}

// MayBe reports whether the kind may be in RESOURCE.GROUP or *.GROUP.
func (k KindName) MayBe(resource string) bool {
	plural, group, _ := strings.Cut(resource, ".")
	if r, isBuiltin := k.Builtin(); isBuiltin {
		k.group, k.grouped = r.Group, true
	}
	return (!k.grouped || k.group == group) && (plural == "*" || slices.Contains(k.plurals(), plural))
}

func shortNames() map[string]string {
	return map[string]string{
		"cm": "configmaps", "crd": "customresourcedefinitions", "crds": "customresourcedefinitions", "cj": "cronjobs", "deploy": "deployments",
		"ds": "daemonsets", "hpa": "horizontalpodautoscalers", "ing": "ingresses", "limits": "limitranges", "netpol": "networkpolicies",
		"ns": "namespaces", "pc": "priorityclasses", "pdb": "poddisruptionbudgets", "po": "pods", "pv": "persistentvolumes",
		"pvc": "persistentvolumeclaims", "quota": "resourcequotas", "rc": "replicationcontrollers", "rs": "replicasets", "sa": "serviceaccounts",
		"sc": "storageclasses", "sts": "statefulsets", "svc": "services",
	}
}
