package kube

import (
	"strings"
	"sync"
)

// Resource is an API resource, with its names in API paths and in etcd keys.
type Resource struct {
	Group, Name, Kind string
	Namespaced        bool
	// Path is the key prefix of its objects, relative to /registry/.
	Path string
}

// ResourceAt returns the resource that is stored under a path relative to /registry/. For a custom
// resource, Kind and Namespaced are not set, because only its CRD has them. It returns false for
// data that no API serves, and for built-in kinds that are newer than this version of Salvor or
// were removed long ago.
func ResourceAt(path string) (Resource, bool) {
	if r, ok := builtinResources()[path]; ok {
		return r, true
	}
	group, name, ok := strings.Cut(path, "/")
	return Resource{Group: group, Name: name, Path: path}, ok && strings.Contains(group, ".")
}

// builtinResources returns the resources that Kubernetes stores, by path. The map must not be modified.
var builtinResources = sync.OnceValue(func() map[string]Resource {
	all := map[string]Resource{}
	add := func(group string, namespaced bool, kinds ...string) {
		for _, k := range kinds {
			name, kind, _ := strings.Cut(k, " ")
			path := ResourcePath(group, name)
			all[path] = Resource{group, name, kind, namespaced, path}
		}
	}
	add("", true,
		"configmaps ConfigMap", "endpoints Endpoints", "events Event", "limitranges LimitRange",
		"persistentvolumeclaims PersistentVolumeClaim", "pods Pod", "podtemplates PodTemplate", "replicationcontrollers ReplicationController",
		"resourcequotas ResourceQuota", "secrets Secret", "serviceaccounts ServiceAccount", "services Service",
	)
	add("", false,
		"namespaces Namespace", "nodes Node", "persistentvolumes PersistentVolume",
	)
	add("admissionregistration.k8s.io", false,
		"mutatingadmissionpolicies MutatingAdmissionPolicy", "mutatingadmissionpolicybindings MutatingAdmissionPolicyBinding", "mutatingwebhookconfigurations MutatingWebhookConfiguration", "validatingadmissionpolicies ValidatingAdmissionPolicy",
		"validatingadmissionpolicybindings ValidatingAdmissionPolicyBinding", "validatingwebhookconfigurations ValidatingWebhookConfiguration",
	)
	add("apiextensions.k8s.io", false,
		"customresourcedefinitions CustomResourceDefinition",
	)
	add("apiregistration.k8s.io", false,
		"apiservices APIService",
	)
	add("apps", true,
		"controllerrevisions ControllerRevision", "daemonsets DaemonSet", "deployments Deployment", "replicasets ReplicaSet",
		"statefulsets StatefulSet",
	)
	add("autoscaling", true,
		"horizontalpodautoscalers HorizontalPodAutoscaler",
	)
	add("batch", true,
		"cronjobs CronJob", "jobs Job",
	)
	add("certificates.k8s.io", false,
		"certificatesigningrequests CertificateSigningRequest", "clustertrustbundles ClusterTrustBundle",
	)
	add("certificates.k8s.io", true,
		"podcertificaterequests PodCertificateRequest",
	)
	add("coordination.k8s.io", true,
		"leasecandidates LeaseCandidate", "leases Lease",
	)
	add("discovery.k8s.io", true,
		"endpointslices EndpointSlice",
	)
	add("flowcontrol.apiserver.k8s.io", false,
		"flowschemas FlowSchema", "prioritylevelconfigurations PriorityLevelConfiguration",
	)
	add("internal.apiserver.k8s.io", false,
		"storageversions StorageVersion",
	)
	add("networking.k8s.io", false,
		"ingressclasses IngressClass", "ipaddresses IPAddress", "servicecidrs ServiceCIDR",
	)
	add("networking.k8s.io", true,
		"ingresses Ingress", "networkpolicies NetworkPolicy",
	)
	add("node.k8s.io", false,
		"runtimeclasses RuntimeClass",
	)
	add("policy", true,
		"poddisruptionbudgets PodDisruptionBudget",
	)
	add("policy", false, "podsecuritypolicies PodSecurityPolicy") // up to Kubernetes 1.24
	add("rbac.authorization.k8s.io", false,
		"clusterrolebindings ClusterRoleBinding", "clusterroles ClusterRole",
	)
	add("rbac.authorization.k8s.io", true,
		"rolebindings RoleBinding", "roles Role",
	)
	add("resource.k8s.io", false,
		"deviceclasses DeviceClass", "devicetaintrules DeviceTaintRule", "resourcepoolstatusrequests ResourcePoolStatusRequest", "resourceslices ResourceSlice",
	)
	add("resource.k8s.io", true,
		"resourceclaims ResourceClaim", "resourceclaimtemplates ResourceClaimTemplate",
	)
	add("scheduling.k8s.io", true,
		"podgroups PodGroup", "workloads Workload",
	)
	add("scheduling.k8s.io", false,
		"priorityclasses PriorityClass",
	)
	add("storage.k8s.io", false,
		"csidrivers CSIDriver", "csinodes CSINode", "storageclasses StorageClass", "volumeattachments VolumeAttachment",
		"volumeattributesclasses VolumeAttributesClass",
	)
	add("storage.k8s.io", true,
		"csistoragecapacities CSIStorageCapacity",
	)
	add("storagemigration.k8s.io", false,
		"storageversionmigrations StorageVersionMigration",
	)
	return all
})
