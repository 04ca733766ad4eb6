package client

import (
	"context"
	"net/url"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

const rbacPath = "/apis/rbac.authorization.k8s.io/v1/"

// neededBindings returns the bindings that a cluster needs, as their installers create them.
func neededBindings(withKubeadm bool, host cluster.KubernetesFacts) []cluster.Binding {
	all := []cluster.Binding{
		{Name: "system:kube-controller-manager", Role: "system:kube-controller-manager"},
		{Name: "system:kube-scheduler", Role: "system:kube-scheduler"},
		{Name: "system:coredns", Role: "system:coredns", Namespace: "kube-system", Subject: "coredns"},
		{Name: "flannel", Role: "flannel", Namespace: "kube-flannel", Subject: "flannel"},
		{Name: "flannel", Role: "flannel", Namespace: "kube-system", Subject: "flannel"},
		{Name: "calico-node", Role: "calico-node", Namespace: "kube-system", Subject: "calico-node"},
		{Name: "cilium", Role: "cilium", Namespace: "kube-system", Subject: "cilium"},
		{Name: "weave-net", Role: "weave-net", Namespace: "kube-system", Subject: "weave-net"},
	}
	if !withKubeadm {
		return all
	}
	if b := cluster.KubeletClientBinding(); host.DependsOn(b) {
		all = append(all, b)
	}
	const joiningNodes = "system:bootstrappers:kubeadm:default-node-token"
	return append(all,
		cluster.Binding{Name: "kubeadm:node-proxier", Role: "system:node-proxier", Namespace: "kube-system", Subject: "kube-proxy"},
		cluster.Binding{Name: "kubeadm:get-nodes", Role: "kubeadm:get-nodes", Subject: joiningNodes, ForJoins: true},
		cluster.Binding{Name: "kubeadm:kubelet-bootstrap", Role: "system:node-bootstrapper", Subject: joiningNodes, ForJoins: true},
		cluster.Binding{Name: "kubeadm:node-autoapprove-certificate-rotation", Role: "system:certificates.k8s.io:certificatesigningrequests:selfnodeclient", Subject: "system:nodes", ForJoins: true})
}

// roleBinding is the part of a ClusterRoleBinding that LostBindings needs.
type roleBinding struct {
	Metadata struct{ Name string }
	RoleRef  struct{ Name string }
	Subjects []struct{ Name, Namespace string }
}

// replaces reports whether b takes the place of a needed binding: it has its name, its role or its account. A user's
// role does not count, because monitoring is often bound to it too.
func (b roleBinding) replaces(needed cluster.Binding) bool {
	const ofOtherProxies = "system:node-proxier" // a default binding of kube-proxy's role, which kubeadm's does not use
	if b.Metadata.Name == needed.Name || !needed.User && b.RoleRef.Name == needed.Role && b.Metadata.Name != ofOtherProxies {
		return true
	}
	return (needed.User || needed.Namespace != "") && slices.ContainsFunc(b.Subjects, func(s struct{ Name, Namespace string }) bool {
		return s.Name == needed.Subject && s.Namespace == needed.Namespace
	})
}

// LostBindings returns the missing ClusterRoleBindings that Kubernetes or a running add-on needs, and with
// withKubeadm those that kubeadm and its certificates on the host need.
func (c *Client) LostBindings(ctx context.Context, withKubeadm bool, host cluster.KubernetesFacts) ([]cluster.Binding, error) {
	var existing struct{ Items []roleBinding }
	if err := c.get(ctx, rbacPath+"clusterrolebindings", "application/json", &existing); err != nil {
		return nil, err
	}
	lost := []cluster.Binding{}
	for _, b := range neededBindings(withKubeadm, host) {
		if slices.ContainsFunc(existing.Items, func(x roleBinding) bool { return x.replaces(b) }) {
			continue
		}
		used, err := c.isInUse(ctx, b)
		if err != nil {
			return nil, err
		}
		if used {
			lost = append(lost, b)
		}
	}
	return lost, nil
}

// isInUse reports whether a binding's role exists, and a pod has its service account, if it names one.
func (c *Client) isInUse(ctx context.Context, b cluster.Binding) (bool, error) {
	found, err := c.find(ctx, rbacPath+"clusterroles/"+b.Role, nil)
	if !found || b.Namespace == "" {
		return found, err
	}
	var pods struct{ Items []struct{} }
	query := url.Values{"fieldSelector": {"spec.serviceAccountName=" + b.Subject}, "limit": {"1"}}
	err = c.get(ctx, "/api/v1/namespaces/"+b.Namespace+"/pods?"+query.Encode(), "application/json", &pods)
	return len(pods.Items) > 0, err
}
