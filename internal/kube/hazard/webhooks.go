package hazard

import (
	"maps"
	"slices"
	"sort"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

type hook struct {
	object string
	typed.Hook
}

// pod holds the parts of a Pod that a webhook's selectors use.
type pod struct {
	namespace string
	labels    map[string]string
}

func (s *Scan) recordWebhooks(p kube.ObjectKey, value []byte, o kube.Metadata) error {
	hooks, err := typed.ReadHooks(value, p.Resource == "mutatingwebhookconfigurations")
	for _, h := range hooks {
		if h.Service != "" {
			s.hooks = append(s.hooks, hook{o.Kind + "/" + p.Name, h})
		}
	}
	return err
}

// evaluateHook matches a webhook against the namespaces and Pods in the data. blocks is false if
// its selectors exclude everything critical.
func (s *Scan) evaluateHook(h hook) (w cluster.Webhook, blocks bool) {
	backend := h.Namespace + "/" + h.Service
	w = cluster.Webhook{Object: h.object, Name: h.Name, Service: backend, Intercepts: h.Hits, Conditions: h.HasMatchConditions,
		BackendReady: s.services[backend] && s.readyServices[backend]}
	var matchedNamespaces []string
	for name, labels := range s.namespaces {
		if h.MatchesNamespace(withNameLabel(name, labels)) {
			matchedNamespaces = append(matchedNamespaces, name)
		}
	}
	sort.Strings(matchedNamespaces)
	for _, name := range matchedNamespaces {
		w.Namespaces.Add(name)
	}
	for _, p := range s.pods {
		if slices.Contains(matchedNamespaces, p.namespace) && h.MatchesObject(p.labels) {
			w.Pods++
		}
	}
	if h.HasObjectSelector() && w.Pods == 0 {
		w.Intercepts = slices.DeleteFunc(slices.Clone(w.Intercepts), func(hit string) bool { return hit == "pods" })
	}
	if len(matchedNamespaces) == 0 && len(s.namespaces) > 0 {
		// The namespace selector does not apply to cluster-scoped objects.
		w.Intercepts = slices.DeleteFunc(slices.Clone(w.Intercepts), func(hit string) bool { return !mayBeClusterScoped(hit) })
	}
	w.BlocksOwnBackend = slices.Contains(matchedNamespaces, h.Namespace)
	return w, len(w.Intercepts) > 0
}

// withNameLabel adds the name label that every namespace has had since Kubernetes 1.21.
func withNameLabel(name string, labels map[string]string) map[string]string {
	const label = "kubernetes.io/metadata.name"
	if labels[label] != "" {
		return labels
	}
	out := map[string]string{label: name}
	maps.Copy(out, labels)
	return out
}

// mayBeClusterScoped reports whether an entry of Hits can match cluster-scoped objects.
func mayBeClusterScoped(hit string) bool {
	return hit == "nodes" || hit == "customresourcedefinitions" || hit == "everything"
}
