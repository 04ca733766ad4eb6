package inventory

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	rbacv1 "k8s.io/api/rbac/v1"

	"github.com/salvor-project/salvor/internal/kube/edit"
)

// Webhooks is a configuration of admission webhooks.
type Webhooks struct {
	Meta
	Hooks []Hook
}

// Hook is one webhook.
type Hook struct {
	Name string
	// Service is the ID of its backend; empty where that is a URL.
	Service string
	// Closed tells that it refuses what it cannot be asked about.
	Closed   bool
	Timeout  *int32
	CABundle []byte
}

func (w *Webhooks) add(name string, c admissionv1.WebhookClientConfig, p *admissionv1.FailurePolicyType, timeout *int32) {
	h := Hook{Name: name, Closed: value(p) == admissionv1.Fail, Timeout: timeout, CABundle: c.CABundle}
	if c.Service != nil {
		h.Service = c.Service.Namespace + "/" + c.Service.Name
	}
	w.Hooks = append(w.Hooks, h)
}

func (in *Inventory) backends(o *discoveryv1.EndpointSlice) {
	service := o.Namespace + "/" + o.Labels[discoveryv1.LabelServiceName]
	for _, e := range o.Endpoints {
		if e.Conditions.Ready == nil || *e.Conditions.Ready {
			in.Backends[service] = append(in.Backends[service], string(value(e.TargetRef).UID))
		}
	}
}

// Subject is who a binding gives its role to.
type Subject = rbacv1.Subject

// AutoUpdate is the annotation without which an API server repairs its own bindings when
// it starts.
const AutoUpdate = rbacv1.AutoUpdateAnnotationKey

// Binding gives a role to subjects.
type Binding struct {
	Meta
	Role        edit.Ref
	Subjects    []Subject
	Annotations map[string]string
}

// Account gives the ID of a subject that is a service account, and else nothing.
func (b Binding) Account(s Subject) string {
	if s.Kind == rbacv1.ServiceAccountKind {
		return cmp.Or(s.Namespace, b.Namespace) + "/" + s.Name
	}
	if name, is := strings.CutPrefix(s.Name, "system:serviceaccount:"); is && s.Kind == rbacv1.UserKind {
		return strings.Replace(name, ":", "/", 1)
	}
	return ""
}

func (in *Inventory) bind(m Meta, to rbacv1.RoleRef, subjects []Subject, annotations map[string]string) {
	role := edit.Ref{Group: m.Group, Resource: "clusterroles", Name: to.Name}
	if to.Kind == "Role" {
		role.Resource, role.Namespace = "roles", m.Namespace
	}
	in.Bindings = append(in.Bindings, Binding{m, role, subjects, annotations})
}

// writing tells a rule that lets change more than signs of life.
func writing(r rbacv1.PolicyRule) bool {
	changes := func(verb string) bool {
		return slices.Contains([]string{"*", "create", "update", "patch", "delete", "deletecollection"}, verb)
	}
	matters := func(name string) bool {
		return name != "events" && name != "leases" && !strings.HasSuffix(name, "/status") && !strings.HasSuffix(name, "reviews")
	}
	return slices.ContainsFunc(r.Verbs, changes) && slices.ContainsFunc(r.Resources, matters)
}

// Writers are the IDs of the service accounts that may change objects, in order.
func (in *Inventory) Writers() []string {
	out, groups := map[string]bool{}, map[string]bool{}
	for _, b := range in.Bindings {
		for _, s := range b.Subjects {
			switch {
			case !in.writes[b.Role]:
			case b.Account(s) != "":
				out[b.Account(s)] = true
			case s.Kind == rbacv1.GroupKind:
				groups[s.Name] = true
			}
		}
	}
	for _, p := range in.Pods {
		if groups["system:authenticated"] || groups["system:serviceaccounts"] || groups["system:serviceaccounts:"+p.Namespace] {
			out[p.Account] = true
		}
	}
	return slices.Sorted(maps.Keys(out))
}

// Published is the field of a ConfigMap that holds the cluster's CA.
type Published struct {
	Meta
	Field, Text string
}

func (in *Inventory) configMap(m Meta, data map[string]string) {
	switch {
	case m.Name == "kube-root-ca.crt":
		in.Trust = append(in.Trust, Published{m, "ca.crt", data["ca.crt"]})
	case m.ID() == "kube-public/cluster-info":
		in.Trust = append(in.Trust, Published{m, "kubeconfig", data["kubeconfig"]})
	case m.ID() == "kube-system/kubeadm-config" || m.ID() == "kube-system/kubelet-config":
		in.Kubeadm = append(in.Kubeadm, data["ClusterConfiguration"]+data["kubelet"])
	}
}
