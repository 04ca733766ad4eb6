package typed

import (
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/salvor-project/salvor/internal/kube"
)

// Hook is an admission webhook that fails closed: requests are rejected while it is unreachable.
type Hook struct {
	Name string
	// Namespace and Service identify the backend. They are empty if it is a URL.
	Namespace, Service string
	// Hits lists the critical resources that it can block: pods, nodes, leases, namespaces, configmaps,
	// secrets, serviceaccounts, endpointslices, workloads (Deployments and similar) and
	// customresourcedefinitions, or "everything" for a rule that matches all resources.
	Hits []string
	// HasMatchConditions is true if it has matchConditions, which may exempt some requests. They are not
	// evaluated.
	HasMatchConditions bool

	namespaces, objects *metav1.LabelSelector
}

// HasObjectSelector reports whether an object selector may exempt some objects.
func (h Hook) HasObjectSelector() bool { return narrows(h.objects) }

// narrows reports whether a selector excludes anything. A nil or empty one matches all objects.
func narrows(s *metav1.LabelSelector) bool {
	return s != nil && len(s.MatchLabels)+len(s.MatchExpressions) > 0
}

// MatchesNamespace reports whether the webhook applies to a namespace with these labels. An invalid
// selector matches everything.
func (h Hook) MatchesNamespace(set map[string]string) bool { return selectorMatches(h.namespaces, set) }

// MatchesObject is like MatchesNamespace, for an object's own labels.
func (h Hook) MatchesObject(set map[string]string) bool { return selectorMatches(h.objects, set) }

func selectorMatches(s *metav1.LabelSelector, set map[string]string) bool {
	if !narrows(s) {
		return true
	}
	selector, err := metav1.LabelSelectorAsSelector(s)
	return err != nil || selector.Matches(labels.Set(set))
}

// ReadHooks returns the webhooks in a stored ValidatingWebhookConfiguration or
// MutatingWebhookConfiguration that fail closed and match a critical resource.
func ReadHooks(value []byte, mutating bool) ([]Hook, error) {
	var out []Hook
	add := func(w admissionv1.ValidatingWebhook) {
		if w.FailurePolicy != nil && *w.FailurePolicy == admissionv1.Ignore {
			return // the default in v1 is Fail
		}
		h := Hook{Name: w.Name, Hits: criticalHits(w.Rules), HasMatchConditions: len(w.MatchConditions) > 0, namespaces: w.NamespaceSelector, objects: w.ObjectSelector}
		if s := w.ClientConfig.Service; s != nil {
			h.Namespace, h.Service = s.Namespace, s.Name
		}
		if len(h.Hits) > 0 {
			out = append(out, h)
		}
	}
	if mutating {
		var m admissionv1.MutatingWebhookConfiguration
		if err := kube.Unmarshal(value, &m); err != nil {
			return nil, err
		}
		for _, w := range m.Webhooks {
			add(admissionv1.ValidatingWebhook{Name: w.Name, FailurePolicy: w.FailurePolicy, ClientConfig: w.ClientConfig, Rules: w.Rules,
				NamespaceSelector: w.NamespaceSelector, ObjectSelector: w.ObjectSelector, MatchConditions: w.MatchConditions})
		}
		return out, nil
	}
	var v admissionv1.ValidatingWebhookConfiguration
	if err := kube.Unmarshal(value, &v); err != nil {
		return nil, err
	}
	for _, w := range v.Webhooks {
		add(w)
	}
	return out, nil
}

// criticalResource returns the API group and the name in Hook.Hits of a resource that a cluster
// needs in order to start. It returns empty strings for other resources.
func criticalResource(resource string) (group, name string) {
	switch resource {
	case "pods", "nodes", "namespaces", "configmaps", "secrets", "serviceaccounts":
		return "", resource
	case "leases":
		return "coordination.k8s.io", resource
	case "endpointslices":
		return "discovery.k8s.io", resource
	case "deployments", "replicasets", "daemonsets", "statefulsets":
		return "apps", "workloads"
	case "customresourcedefinitions":
		return "apiextensions.k8s.io", resource
	}
	return "", ""
}

// criticalHits returns the critical resources whose creation or update the rules match.
func criticalHits(rules []admissionv1.RuleWithOperations) []string {
	var hits []string
	for _, r := range rules {
		if !slices.ContainsFunc(r.Operations, createsOrUpdates) {
			continue
		}
		for _, res := range r.Resources {
			base, sub, _ := strings.Cut(res, "/")
			group, name := criticalResource(base)
			// The only subresources that matter are those of pods and nodes.
			criticalSubresource := sub == "" || base == "pods" || base == "nodes"
			switch {
			case base == "*" && (sub == "" || sub == "*") && inGroups(r.APIGroups, ""):
				name = "everything"
			case base == "*" && sub == "" && inGroups(r.APIGroups, "apps"):
				name = "workloads"
			case name == "" || !inGroups(r.APIGroups, group) || !criticalSubresource:
				continue
			}
			if !slices.Contains(hits, name) {
				hits = append(hits, name)
			}
		}
	}
	return hits
}

func inGroups(groups []string, group string) bool {
	return slices.Contains(groups, "*") || slices.Contains(groups, group)
}

func createsOrUpdates(o admissionv1.OperationType) bool {
	return o == admissionv1.OperationAll || o == admissionv1.Create || o == admissionv1.Update
}

// Policy is the parameter kind of a ValidatingAdmissionPolicy. It is empty if the policy takes no
// parameters.
type Policy struct{ Group, Kind string }

// ReadPolicy decodes a stored ValidatingAdmissionPolicy. failsClosed reports whether its failure policy
// is Fail.
func ReadPolicy(value []byte) (p Policy, failsClosed bool, err error) {
	var v admissionv1.ValidatingAdmissionPolicy
	if err := kube.Unmarshal(value, &v); err != nil {
		return p, false, err
	}
	if k := v.Spec.ParamKind; k != nil {
		p = Policy{schema.FromAPIVersionAndKind(k.APIVersion, k.Kind).Group, k.Kind}
	}
	return p, v.Spec.FailurePolicy == nil || *v.Spec.FailurePolicy == admissionv1.Fail, nil
}

// PolicyBinding returns the policy that a stored ValidatingAdmissionPolicyBinding refers to, and
// whether its validation actions include Deny.
func PolicyBinding(value []byte) (policy string, denies bool, err error) {
	var b admissionv1.ValidatingAdmissionPolicyBinding
	if err := kube.Unmarshal(value, &b); err != nil {
		return "", false, err
	}
	return b.Spec.PolicyName, slices.Contains(b.Spec.ValidationActions, admissionv1.Deny), nil
}
