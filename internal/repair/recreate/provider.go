package recreate

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// DescribesCluster reports whether an object is only valid in the cluster that it came from, because it
// describes that cluster's nodes, addresses or control plane. Another cluster has its own.
func DescribesCluster(o Object) bool {
	switch {
	case o.Is("/Namespace"), o.IsDefinition(), o.IsClass(): // the user's objects may need them
		return false
	case o.Is("karpenter.sh/NodeClaim", "karpenter.sh/Machine", "vpcresources.k8s.aws/CNINode", "networking.k8s.io/ServiceCIDR",
		"cilium.io/CiliumNode", "cilium.io/CiliumEndpoint", "cilium.io/CiliumEndpointSlice", "cilium.io/CiliumIdentity", "k3s.cattle.io/ETCDSnapshotFile"):
		return true
	case o.InDomain(CalicoAPI):
		return slices.Contains([]string{"IPAMBlock", "IPAMHandle", "BlockAffinity", "ClusterInformation"}, o.Kind)
	}
	return isOwnedBy(o, "Node") || isClusterSetting(o.Ref) || isFromProvider(o) || IsBootstrapped(o.Body)
}

func isOwnedBy(o Object, kind string) bool {
	return slices.ContainsFunc(owners(o.Body, o.Namespace), func(w owner) bool { return w.Group == "" && w.Kind == kind })
}

func isClusterSetting(r worklist.Ref) bool {
	if r.Namespace != "kube-system" && r.Namespace != "kube-public" {
		return false
	}
	names := []string{"aws-auth", "aws-node", "cluster-info", "extension-apiserver-authentication", "ingress-uid", "k3s-serving", "rke2-serving",
		"kube-proxy", "kubeadm-certs", "kubeadm-config"}
	return slices.Contains(names, r.Name) || containsAny(r.Name, "kubelet-config", "bootstrap-token-", ".node-password.")
}

// isFromProvider reports whether EKS, GKE, AKS, kubeadm or k3s installed an object.
func isFromProvider(o Object) bool {
	for _, label := range []string{"eks.amazonaws.com/component", "kubernetes.azure.com/managedby"} {
		if edit.Get(o.Body, "metadata", "labels", label) != nil {
			return true
		}
	}
	// Users' manifests often copy this label, so it counts only where add-ons are installed.
	isAddOn := o.InSystemNamespace() && edit.Get(o.Body, "metadata", "labels", "addonmanager.kubernetes.io/mode") != nil
	return isAddOn || strings.HasPrefix(o.Name, "eks:") || Wrote(o.Body, "eks") || Wrote(o.Body, "kubeadm") || o.Is("k3s.cattle.io/Addon")
}

// IsInfrastructure reports whether a cluster that already has such an object must keep its own version.
func IsInfrastructure(o Object) bool {
	isAddOn := edit.Get(o.Body, "metadata", "labels", "addonmanager.kubernetes.io/mode") != nil
	isNetwork := o.Kind == "IPPool" || o.InDomain("operator.tigera.io", "crd.k8s.amazonaws.com")
	return o.InSystemNamespace() || o.IsClass() || isAddOn || isNetwork || isFromProvider(o) || strings.HasPrefix(o.Name, "system:") ||
		o.Is("/PersistentVolume", "storage.k8s.io/CSIDriver", "apiregistration.k8s.io/APIService")
}

// dropDefault keeps a class from becoming the cluster's default, and reports whether it was one.
func dropDefault(o Object) (wasDefault bool) {
	if !o.IsClass() {
		return false
	}
	wasDefault = o.Body["globalDefault"] == true
	delete(o.Body, "globalDefault")
	for name, value := range edit.Map(o.Body, "metadata", "annotations") {
		if strings.HasSuffix(name, "/is-default-class") && value == "true" {
			drop(o.Body, "metadata", "annotations", name)
			wasDefault = true
		}
	}
	return wasDefault
}
