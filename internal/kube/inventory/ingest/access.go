package ingest

import (
	"encoding/json"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	rbacv1 "k8s.io/api/rbac/v1"

	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

func addHook(w *inventory.Webhooks, name string, c admissionv1.WebhookClientConfig, p *admissionv1.FailurePolicyType, timeout *int32) {
	h := inventory.Hook{Name: name, FailsClosed: valueOrZero(p) == admissionv1.Fail, Timeout: timeout, CABundle: c.CABundle}
	if c.Service != nil {
		h.Service = c.Service.Namespace + "/" + c.Service.Name
	}
	w.Hooks = append(w.Hooks, h)
}

func addBackends(in *inventory.Inventory, o *discoveryv1.EndpointSlice) {
	service := o.Namespace + "/" + o.Labels[discoveryv1.LabelServiceName]
	for _, e := range o.Endpoints {
		if typed.EndpointReady(e) {
			in.Backends[service] = append(in.Backends[service], string(valueOrZero(e.TargetRef).UID))
		}
	}
}

func addBinding(in *inventory.Inventory, m inventory.Meta, to rbacv1.RoleRef, stored []rbacv1.Subject, annotations map[string]string) {
	var subjects []inventory.Subject
	for _, s := range stored {
		subjects = append(subjects, inventory.Subject(s))
	}
	role := edit.Ref{Group: m.Group, Resource: "clusterroles", Name: to.Name}
	if to.Kind == "Role" {
		role.Resource, role.Namespace = "roles", m.Namespace
	}
	in.Bindings = append(in.Bindings, inventory.Binding{Meta: m, Role: role, Subjects: subjects, Annotations: annotations})
}

func addRole(in *inventory.Inventory, m inventory.Meta, rules []rbacv1.PolicyRule) {
	in.AddRole(m.Ref, slices.ContainsFunc(rules, allowsWrites), impersonationOf(rules))
}

// allowsWrites reports whether a rule allows changing anything other than events, Leases, statuses
// and reviews.
func allowsWrites(r rbacv1.PolicyRule) bool {
	changes := func(verb string) bool {
		return slices.Contains([]string{"*", "create", "update", "patch", "delete", "deletecollection"}, verb)
	}
	matters := func(name string) bool {
		return name != "events" && name != "leases" && !strings.HasSuffix(name, "/status") && !strings.HasSuffix(name, "reviews")
	}
	return slices.ContainsFunc(r.Verbs, changes) && slices.ContainsFunc(r.Resources, matters)
}

func addConfigMap(in *inventory.Inventory, m inventory.Meta, data map[string]string) {
	switch {
	case m.Name == "kube-root-ca.crt":
		in.CAConfigMaps = append(in.CAConfigMaps, inventory.CAConfigMap{Meta: m, Field: "ca.crt", Text: data["ca.crt"]})
	case m.ID() == "kube-public/cluster-info":
		in.CAConfigMaps = append(in.CAConfigMaps, inventory.CAConfigMap{Meta: m, Field: "kubeconfig", Text: data["kubeconfig"]})
	case m.ID() == "kube-system/kubeadm-config":
		in.KubeadmConfig = data["ClusterConfiguration"]
	case m.ID() == "kube-system/kubelet-config",
		m.ID() == "kube-system/kubelet-config-1.23" && in.KubeletConfig == "": // its name before 1.24, which an upgrade leaves behind
		in.KubeletConfig = data["kubelet"]
	}
}

func impersonationOf(rules []rbacv1.PolicyRule) inventory.Impersonation {
	covers := func(list []string, name string) bool {
		return slices.Contains(list, name) || slices.Contains(list, "*")
	}
	level := inventory.ImpersonatesNobody
	for _, r := range rules {
		switch {
		case !covers(r.Verbs, "impersonate") || !covers(r.APIGroups, ""):
		case covers(r.Resources, "users"):
			return inventory.ImpersonatesUsers
		case covers(r.Resources, "serviceaccounts"):
			level = inventory.ImpersonatesAccounts
		}
	}
	return level
}

// addDeployAccount records the service account that an object of Flux or kapp-controller names.
func addDeployAccount(in *inventory.Inventory, m inventory.Meta, value []byte) {
	switch m.Group {
	case "kustomize.toolkit.fluxcd.io", "helm.toolkit.fluxcd.io", "kappctrl.k14s.io", "packaging.carvel.dev":
		var o struct {
			Spec struct{ ServiceAccountName string }
		}
		if json.Unmarshal(value, &o) == nil && o.Spec.ServiceAccountName != "" {
			in.DeployAccounts = append(in.DeployAccounts, m.Namespace+"/"+o.Spec.ServiceAccountName)
		}
	}
}
