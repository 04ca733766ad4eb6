package recreate

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// Hazard is the way in which a copy of an object could harm its source, or itself.
type Hazard string

// The hazards. Their values are stable.
const (
	// HazardVolume is for objects that refer to a disk or a share.
	HazardVolume Hazard = "volume"
	// HazardAddress is for objects that claim an IP address, a load balancer or a DNS name.
	HazardAddress Hazard = "address"
	// HazardJob is for Jobs and CronJobs.
	HazardJob Hazard = "job"
	// HazardCloud is for cloud identities, and for the objects and controllers that manage external resources.
	HazardCloud Hazard = "cloud"
	// HazardFinalizer is for other custom resources with a finalizer.
	HazardFinalizer Hazard = "finalizer"
	// HazardBackend is for webhooks and APIServices whose server is held back.
	HazardBackend Hazard = "backend"
)

// Text explains the hazard.
func (h Hazard) Text() i18n.Text {
	return map[Hazard]i18n.Text{
		HazardVolume:    i18n.Textf("could write to the source's volumes"),
		HazardAddress:   i18n.Textf("could take over the source's addresses or DNS records"),
		HazardJob:       i18n.Textf("would repeat the source's jobs"),
		HazardCloud:     i18n.Textf("could change the source's external resources"),
		HazardFinalizer: i18n.Textf("may manage external resources, as a finalizer suggests"),
		HazardBackend:   i18n.Textf("would call a server that is held back"),
	}[h]
}

// HazardOf returns how a copy of an object could harm its source, or "" if no way is known.
func HazardOf(o Object) Hazard {
	_, isBound := worklist.VolumeOf(o.Ref, o.Body)
	switch {
	case o.IsSnapshot(), o.IsSnapshotContent(): // they are imported with the policy Retain
		return ""
	case o.IsVolume(), isBound, mountsSharedStorage(o), reusesDirectories(o):
		return HazardVolume
	case o.Is("batch/CronJob", "batch/Job", "argoproj.io/CronWorkflow"):
		return HazardJob
	case claimsAddress(o):
		return HazardAddress
	case hasCloudIdentity(o), runsExternalController(o), isExternalResource(o.Ref):
		return HazardCloud
	case o.Custom() && len(edit.List(o.Body, "metadata", "finalizers")) > 0:
		return HazardFinalizer
	}
	return ""
}

// mountsSharedStorage reports whether a pod names a disk or a share itself, without a PVC.
func mountsSharedStorage(o Object) bool {
	for _, volume := range edit.List(o.PodSpec(), "volumes") {
		for field, source := range edit.Map(volume) {
			switch field {
			case "name", "configMap", "secret", "projected", "downwardAPI", "emptyDir", "hostPath", "image", "gitRepo",
				"persistentVolumeClaim", "ephemeral":
			case "csi", "nfs": // unlike a disk, these need no exclusive attachment
				if edit.Get(source, "readOnly") != true {
					return true
				}
			default:
				return true
			}
		}
	}
	return false
}

// reusesDirectories reports whether a StorageClass derives a volume's directory from its PVC's name. A
// "new" volume would then be the source's.
func reusesDirectories(o Object) bool {
	if !o.Is("storage.k8s.io/StorageClass") {
		return false
	}
	for name, value := range edit.Map(o.Body, "parameters") {
		isDirectory := slices.Contains([]string{"subdir", "pathpattern", "subpathpattern", "sharename"}, strings.ToLower(name))
		if isDirectory && !containsAny(strings.ToLower(edit.Text(value)), "pv.", "pvname") {
			return true
		}
	}
	return false
}

func claimsAddress(o Object) bool {
	spec := edit.Map(o.Body, "spec")
	switch {
	case o.Is("/Service"):
		isConfiguredBalancer := spec["type"] == "LoadBalancer" && hasAnnotation(o, mayClaimAddress)
		return isConfiguredBalancer || spec["loadBalancerIP"] != nil || spec["externalIPs"] != nil || hasAnnotation(o, publishesName)
	case o.Is("networking.k8s.io/Ingress"):
		hasHost := slices.ContainsFunc(edit.List(spec, "rules"), func(rule any) bool { return edit.Text(rule, "host") != "" })
		return hasHost || spec["tls"] != nil || hasAnnotation(o, mayClaimAddress)
	case o.Custom():
		isRoute := o.Kind == "Gateway" || o.Kind == "HTTPProxy" || strings.HasSuffix(o.Kind, "Route")
		isBinding := o.Kind == "TargetGroupBinding" || o.Kind == "CiliumLoadBalancerIPPool"
		return isRoute || isBinding || o.InDomain("externaldns.k8s.io", "metallb.io") || hasAnnotation(o, publishesName)
	}
	return false
}

// mayClaimAddress is true for every annotation that is not known to be harmless, because each provider
// has its own for selecting an address or a load balancer.
func mayClaimAddress(annotation string) bool {
	return !containsAny(annotation, "kubectl.kubernetes.io/", "helm.sh/", "argocd.argoproj.io/", "prometheus.io/", pausedAnnotation)
}

func publishesName(annotation string) bool {
	return containsAny(annotation, "external-dns.", "tailscale.com/")
}

func hasCloudIdentity(o Object) bool {
	return o.Is("/ServiceAccount") && hasAnnotation(o, grantsCloudIdentity)
}

func grantsCloudIdentity(annotation string) bool {
	return containsAny(annotation, "eks.amazonaws.com/role-arn", "iam.gke.io/gcp-service-account", "azure.workload.identity/client-id")
}

// runsExternalController recognizes the programs that act outside their cluster even without custom
// resources. For example, external-dns deletes the records that its cluster has no object for.
func runsExternalController(o Object) bool {
	return slices.ContainsFunc(edit.List(o.PodSpec(), "containers"), func(container any) bool {
		return containsAny(edit.Text(container, "image"), "external-dns", "cluster-autoscaler", "karpenter", "cloud-controller-manager",
			"load-balancer-controller", "kube-vip", "cloudflared", "velero", "/salvor:", "/salvor@")
	})
}

// isExternalResource recognizes the kinds that act outside their cluster, with or without a finalizer.
// A GitOps tool would also recreate what is held back.
func isExternalResource(r worklist.Ref) bool {
	return r.Is("argoproj.io/Application", "argoproj.io/ApplicationSet", "external-secrets.io/PushSecret") ||
		r.InDomain("k8s.aws", "karpenter.sh", "cnrm.cloud.google.com", "azure.com", "crossplane.io", "upbound.io", "cluster.x-k8s.io",
			"velero.io", "toolkit.fluxcd.io", "fleet.cattle.io", "acme.cert-manager.io", "postgresql.cnpg.io")
}

func hasAnnotation(o Object, matches func(name string) bool) bool {
	for name := range edit.Map(o.Body, "metadata", "annotations") {
		if matches(name) {
			return true
		}
	}
	return false
}

func containsAny(text string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}

// WritesHostPath reports whether a pod mounts a path of its node without readOnly.
func WritesHostPath(o Object) bool {
	spec := o.PodSpec()
	for _, container := range slices.Concat(edit.List(spec, "initContainers"), edit.List(spec, "containers")) {
		for _, mount := range edit.List(container, "volumeMounts") {
			isHostPath := edit.Get(spec, "volumes", "name="+edit.Text(mount, "name"), "hostPath") != nil
			if isHostPath && edit.Get(mount, "readOnly") != true {
				return true
			}
		}
	}
	return false
}
