package undelete

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/spelling"
	"github.com/salvor-project/salvor/internal/repair/recreate"
)

// kindName is a kind as a user types it: "deploy", "Deployment" or "deployments.apps".
type kindName string

// matches reports whether an object is of this kind.
func (w kindName) matches(r recreate.Ref) bool {
	name, group, grouped := strings.Cut(strings.ToLower(string(w)), ".")
	if long := shortNames()[name]; long != "" {
		name = long
	}
	return (!grouped || r.Group == group) && (name == strings.ToLower(r.Resource) || name == strings.ToLower(r.Kind))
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

// nearest returns up to three names that are similar to name, the closest first.
func nearest(name string, all []string) []string {
	type near struct {
		name string
		far  int
	}
	var found []near
	for _, n := range all {
		if n == "" || name == "" {
			continue
		}
		distance := spelling.Distance(name, n)
		if strings.Contains(n, name) || strings.Contains(name, n) {
			distance = min(distance, 1)
		}
		if distance <= max(2, len(name)/3) {
			found = append(found, near{n, distance})
		}
	}
	slices.SortStableFunc(found, func(a, b near) int { return a.far - b.far })
	var out []string
	for _, f := range found {
		if !slices.Contains(out, f.name) && len(out) < 3 {
			out = append(out, f.name)
		}
	}
	return out
}
