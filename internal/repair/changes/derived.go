package changes

import (
	"maps"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

const lastApplied = "kubectl.kubernetes.io/last-applied-configuration"

// essence returns the fields of an object that users set. It does not modify body, and shares values with it.
func essence(r worklist.Ref, body map[string]any) map[string]any {
	out := make(map[string]any, len(body))
	maps.Copy(out, body)
	delete(out, "status")
	delete(out, "apiVersion")
	labels, annotations := edit.Map(out, "metadata", "labels"), maps.Clone(edit.Map(out, "metadata", "annotations"))
	maps.DeleteFunc(annotations, func(name string, _ any) bool { return isDerivedAnnotation(name) })
	metadata := map[string]any{}
	for name, values := range map[string]map[string]any{"labels": labels, "annotations": annotations} {
		if len(values) > 0 {
			metadata[name] = values
		}
	}
	out["metadata"] = metadata
	spec := maps.Clone(edit.Map(out, "spec"))
	if spec != nil {
		out["spec"] = spec
	}
	switch r.Group + "/" + r.Kind {
	case "/Namespace":
		delete(out, "spec")
	case "/Pod":
		delete(spec, "nodeName")
	case "/PersistentVolumeClaim":
		delete(spec, "volumeName")
	case "/PersistentVolume":
		delete(spec, "claimRef")
	case "/ServiceAccount":
		delete(out, "secrets")
	case "/Node":
		dropConditionTaints(spec)
	}
	return out
}

func isDerivedAnnotation(name string) bool {
	return slices.ContainsFunc([]string{lastApplied, "deployment.kubernetes.io/", "deprecated.daemonset.template.generation", "pv.kubernetes.io/",
		"volume.kubernetes.io/", "control-plane.alpha.kubernetes.io/leader", "autoscaling.alpha.kubernetes.io/", "cni.projectcalico.org/"},
		func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// dropConditionTaints removes the taints that the node controller derives from a node's conditions.
func dropConditionTaints(spec map[string]any) {
	taints := slices.DeleteFunc(slices.Clone(edit.List(spec, "taints")), func(t any) bool { return strings.HasPrefix(edit.Text(t, "key"), "node.kubernetes.io/") })
	if delete(spec, "taints"); len(taints) > 0 {
		spec["taints"] = taints
	}
}

// isDerivedKind reports whether only controllers write a resource, or nearly so. It decides if the content is unknown.
func isDerivedKind(r worklist.Ref) bool {
	return slices.Contains([]string{"pods", "replicasets", "controllerrevisions", "endpointslices", "endpoints"}, r.Resource) || isNetworkState(r)
}

// isNetworkState reports whether r is a CNI plugin's record of addresses or pods.
func isNetworkState(r worklist.Ref) bool {
	return slices.Contains([]string{"ipamblocks", "ipamhandles", "blockaffinities", "ciliumendpoints", "ciliumendpointslices", "ciliumidentities", "ciliumnodes"}, r.Resource)
}

// isGenerated reports whether Kubernetes or an add-on maintains an object, whoever wrote it last.
func isGenerated(o recreate.Object) bool {
	switch recreate.SkipReason(o, false) {
	case recreate.WhyEphemeral, recreate.WhyToken, recreate.WhyExpired, recreate.WhyChild, recreate.WhyCanary, recreate.WhyAutomatic, recreate.WhyUploadedKeys:
		return true
	case recreate.WhyNode:
		return o.Kind != "Node"
	default:
		return isNetworkState(o.Ref)
	}
}

// isBookkeeping reports whether the creation or edit of an object follows from another change.
func isBookkeeping(o recreate.Object, action Action) bool {
	_, isHelmRecord := recreate.RecordOf(o.Ref)
	isProvisioned := action == Created && edit.Get(o.Body, "metadata", "annotations", "pv.kubernetes.io/provisioned-by") != nil
	resetsAccount := action == Changed && o.Kind == "ServiceAccount" // a default account seems generated once its last setting is removed
	return isHelmRecord || isProvisioned || isGenerated(o) && !resetsAccount || action == Created && isControllerAccount(o)
}

// isControllerAccount reports whether kube-controller-manager has created a ServiceAccount for one of its controllers.
// Those have no fields, and so no field manager.
func isControllerAccount(o recreate.Object) bool {
	isOwnName := slices.ContainsFunc([]string{"-controller", "-binder", "-cleaner", "-signer", "-collector", "-autoscaler", "-publisher"},
		func(suffix string) bool { return strings.HasSuffix(o.Name, suffix) })
	return o.Group == "" && o.Kind == "ServiceAccount" && o.Namespace == "kube-system" && isOwnName && len(writers(o.Body)) == 0
}

func isDerivedDeletion(o recreate.Object, ignored []string) bool {
	if o.Body == nil {
		return isDerivedKind(o.Ref)
	}
	isReclaimed := o.IsVolume() && !recreate.SurvivesDeletion(o) && edit.Text(o.Body, "status", "phase") == "Released"
	return isReclaimed || isGenerated(o) || recreate.SkipReason(o, false) == recreate.WhyFinished ||
		slices.Contains(ignored, newestWriter(o.Body).manager)
}
