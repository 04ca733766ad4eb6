package worklist

import (
	"slices"
	"strings"
)

// The API groups whose objects need special treatment.
const (
	AdmissionGroup = "admissionregistration.k8s.io"
	RBACGroup      = "rbac.authorization.k8s.io"
	SnapshotGroup  = "snapshot.storage.k8s.io"
)

// IsWorkload reports whether r is a pod, or a built-in kind that creates pods.
func (r Ref) IsWorkload() bool { return r.HasReplicas() || r.IsJob() || r.Is("/Pod", "apps/DaemonSet") }

// IsQuota reports whether r is a ResourceQuota.
func (r Ref) IsQuota() bool { return r.Is("/ResourceQuota") }

// IsAdmission reports whether r is a webhook configuration, an admission policy or a binding of one.
func (r Ref) IsAdmission() bool { return r.Group == AdmissionGroup }

// IsClaim reports whether r is a PersistentVolumeClaim.
func (r Ref) IsClaim() bool { return r.Is("/PersistentVolumeClaim") }

// IsVolume reports whether r is a PersistentVolume.
func (r Ref) IsVolume() bool { return r.Is("/PersistentVolume") }

// HoldsData reports whether the deletion of an object destroys data that its content does not have.
func (r Ref) HoldsData() bool {
	return r.IsClaim() || r.IsVolume() || r.IsDefinition() || r.IsSnapshot() || r.IsSnapshotContent() || r.Is("/Namespace")
}

// InDomain reports whether r's API group is one of the domains or is below one.
func (r Ref) InDomain(domains ...string) bool {
	return slices.ContainsFunc(domains, func(domain string) bool { return strings.HasSuffix("."+r.Group, "."+domain) })
}

// HasReplicas reports whether r is a built-in kind with a replica count.
func (r Ref) HasReplicas() bool {
	return r.Is("apps/Deployment", "apps/StatefulSet", "apps/ReplicaSet", "/ReplicationController")
}

// IsAutoscaler reports whether r is a HorizontalPodAutoscaler.
func (r Ref) IsAutoscaler() bool { return r.Is("autoscaling/HorizontalPodAutoscaler") }

// IsJob reports whether r is a Job or a CronJob.
func (r Ref) IsJob() bool { return r.Is("batch/Job", "batch/CronJob") }

// InSystemNamespace reports whether r is, or is in, a namespace of Kubernetes, its network or its provider.
func (r Ref) InSystemNamespace() bool {
	name := r.Home()
	return strings.HasPrefix(name, "gke-") ||
		slices.Contains([]string{"kube-system", "kube-public", "kube-node-lease", "kube-flannel", "calico-system", "tigera-operator", "gmp-system"}, name)
}

// IsClass reports whether r is a cluster-scoped class, such as a StorageClass.
func (r Ref) IsClass() bool { return r.Namespace == "" && strings.HasSuffix(r.Kind, "Class") }

// IsClusterBinding reports whether r is a ClusterRoleBinding.
func (r Ref) IsClusterBinding() bool { return r.Is(RBACGroup + "/ClusterRoleBinding") }

// IsBinding reports whether r is a RoleBinding or a ClusterRoleBinding.
func (r Ref) IsBinding() bool { return r.IsClusterBinding() || r.Is(RBACGroup+"/RoleBinding") }

// BecomesReady reports whether recreate.Unready can judge r's kind.
func (r Ref) BecomesReady() bool { return r.IsWorkload() && !r.IsJob() }

// IsSnapshot reports whether r is a VolumeSnapshot.
func (r Ref) IsSnapshot() bool { return r.Is(SnapshotGroup + "/VolumeSnapshot") }

// IsSnapshotContent reports whether r is a VolumeSnapshotContent.
func (r Ref) IsSnapshotContent() bool { return r.Is(SnapshotGroup + "/VolumeSnapshotContent") }

// Definition returns the CRD that r's kind has if it is a custom resource.
func (r Ref) Definition() Ref {
	return Ref{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions", Kind: "CustomResourceDefinition", Name: r.Resource + "." + r.Group}
}

// IsDefinition reports whether r is a CRD.
func (r Ref) IsDefinition() bool { return r.Is("apiextensions.k8s.io/CustomResourceDefinition") }
