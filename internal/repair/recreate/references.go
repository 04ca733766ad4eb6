package recreate

import (
	"cmp"
	"strings"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// finder collects the references in an object. It recognizes them by the field names of Kubernetes' API
// conventions, which custom resources follow too.
type finder struct {
	Object
	found map[worklist.Need]importance
}

func (f finder) add(n worklist.Need, level importance) {
	if n == (worklist.Need{Group: "", Kind: "ServiceAccount", Namespace: n.Namespace, Name: "default"}) || n == (worklist.Need{Group: "", Kind: "ConfigMap", Namespace: n.Namespace, Name: "kube-root-ca.crt"}) {
		level = optional // every namespace gets them
	}
	if n.Name != "" {
		f.found[n] = max(f.found[n], level)
	}
}

func (f finder) searchObject() {
	spec := edit.Map(f.Body, "spec")
	switch {
	case f.IsSnapshot(), f.IsSnapshotContent(): // they no longer need the PVC
		f.add(f.Definition().ID(), optional)
		f.search("volumeSnapshotClassName", spec["volumeSnapshotClassName"], optional)
	case f.Custom():
		f.add(f.Definition().ID(), optional)
		f.search("", f.Body, optional)
	case isAccountToken(f.Object):
		f.add(worklist.Need{Group: "", Kind: "ServiceAccount", Namespace: f.Namespace, Name: accountOf(f.Object)}, expected)
	case f.Is("/ConfigMap", "/Secret", "/Endpoints", "discovery.k8s.io/EndpointSlice", "apps/ControllerRevision"):
	case f.IsDefinition():
		f.search("", spec["conversion"], expected)
	case f.Is("/Service"):
		if spec["selector"] == nil {
			f.add(worklist.Need{Group: "", Kind: "Endpoints", Namespace: f.Namespace, Name: f.Name}, optional)
		}
	case f.Is("/PersistentVolumeClaim") && spec["volumeName"] != nil: // its data source is no longer needed
		for _, field := range []string{"storageClassName", "volumeAttributesClassName"} {
			f.search(field, spec[field], optional)
		}
	case f.Is("/PersistentVolume"):
		f.search("", spec, optional)
		f.search("csi", spec["csi"], expected)
	case f.Is("storage.k8s.io/StorageClass"):
		for key, name := range edit.Map(f.Body, "parameters") {
			if strings.HasSuffix(key, "-secret-name") {
				f.add(worklist.Need{Group: "", Kind: "Secret", Namespace: edit.Text(f.Body, "parameters", key+"space"), Name: edit.Text(name)}, optional)
			}
		}
	case f.Is("networking.k8s.io/Ingress"):
		f.searchIngressAnnotations()
		f.search("", spec, expected)
	case f.Group == "admissionregistration.k8s.io" && spec["policyName"] != nil:
		f.add(worklist.Need{Group: f.Group, Kind: strings.TrimSuffix(f.Kind, "Binding"), Namespace: "", Name: edit.Text(spec, "policyName")}, expected)
		f.search("configMapRef", spec["paramRef"], optional) // only the policy knows the kind
	default:
		f.search("", f.Body, expected)
	}
}

// searchIngressAnnotations finds annotations such as ingress-nginx's auth-secret: [NAMESPACE/]NAME.
func (f finder) searchIngressAnnotations() {
	for key, value := range edit.Map(f.Body, "metadata", "annotations") {
		if strings.HasSuffix(key, "-secret") {
			parts := strings.Split(f.Namespace+"/"+edit.Text(value), "/")
			f.add(worklist.Need{Group: "", Kind: "Secret", Namespace: parts[len(parts)-2], Name: parts[len(parts)-1]}, optional)
		}
	}
}

// search finds the references in the value of a field.
func (f finder) search(field string, value any, level importance) {
	switch field {
	case "metadata", "status", "claimRef", "selector", "nodeSelector", "matchLabels", "volumeAttributes", "options":
		return
	case "imagePullSecrets", "storageClassName": // an image may be public, and a volume may be provisioned by hand
		level = min(level, expected)
	case "claimName":
		field = "persistentVolumeClaimName"
	case "subjects", "secrets", "serviceName":
		level = optional
	}
	switch v := value.(type) {
	case string:
		if noun, isName := strings.CutSuffix(field, "Name"); isName {
			f.addByNoun(noun, f.Namespace, v, level)
		} else if f.Custom() { // such as existingSecret
			f.addByNoun(field, f.Namespace, v, optional)
		}
	case []any:
		for _, item := range v {
			f.search(field, item, level)
		}
	case map[string]any:
		switch {
		case v["optional"] == true:
			level = optional
		case v["containers"] != nil && f.template() != nil:
			level = required
		case v["containers"] != nil:
			level = expected
		}
		f.addReference(field, v, level)
		for name, below := range v {
			f.search(name, below, level)
		}
	}
}

// addReference adds the object that a field such as secretKeyRef or scaleTargetRef names, if any.
func (f finder) addReference(field string, ref map[string]any, level importance) {
	name, kind := edit.Text(ref, "name"), edit.Text(ref, "kind")
	namespace := cmp.Or(edit.Text(ref, "namespace"), f.Namespace)
	group, _ := kube.SplitAPIVersion(edit.Text(ref, "apiVersion"))
	group = cmp.Or(edit.Text(ref, "apiGroup"), edit.Text(ref, "group"), group)
	switch {
	case field == "csi":
		f.add(worklist.Need{Group: "storage.k8s.io", Kind: "CSIDriver", Namespace: "", Name: edit.Text(ref, "driver")}, optional)
	case name == "", field == "resourceClaims": // those have a name that is local to the pod
	case field == "subjects" && f.Namespace != "" && namespace != f.Namespace: // it must not bring back another namespace
	case kind == "":
		f.addByNoun(field, namespace, name, level)
	case kind == "ClusterRole":
		f.add(worklist.Need{Group: worklist.RBACGroup, Kind: kind, Namespace: "", Name: name}, level)
	case field == "roleRef", field == "scaleTargetRef":
		f.add(worklist.Need{Group: cmp.Or(group, f.Group), Kind: kind, Namespace: namespace, Name: name}, level)
	default: // the kind's scope and the default group are unknown
		for _, g := range []string{group, cmp.Or(group, f.Group)} {
			f.add(worklist.Need{Group: g, Kind: kind, Namespace: namespace, Name: name}, optional)
			f.add(worklist.Need{Group: g, Kind: kind, Namespace: "", Name: name}, optional)
		}
	}
}

// addByNoun adds an object whose kind follows from the end of a field's name.
func (f finder) addByNoun(field, namespace, name string, level importance) {
	const gateways, devices, storage = "gateway.networking.k8s.io", "resource.k8s.io", "storage.k8s.io"
	noun := strings.ToLower(field)
	for _, suffix := range []string{"refs", "ref", "key"} {
		noun = strings.TrimSuffix(noun, suffix)
	}
	for _, k := range [...]struct {
		noun, group, kind string
		namespaced        bool
	}{
		{"secret", "", "Secret", true},
		{"certificate", "", "Secret", true},
		{"configmap", "", "ConfigMap", true},
		{"serviceaccount", "", "ServiceAccount", true},
		{"service", "", "Service", true},
		{"backend", "", "Service", true},
		{"resourceclaim", devices, "ResourceClaim", true},
		{"resourceclaimtemplate", devices, "ResourceClaimTemplate", true},
		{"volumeclaim", "", "PersistentVolumeClaim", true},
		{"parent", gateways, "Gateway", true},
		{"issuer", "cert-manager.io", "Issuer", true},
		{"priorityclass", "scheduling.k8s.io", "PriorityClass", false},
		{"runtimeclass", "node.k8s.io", "RuntimeClass", false},
		{"storageclass", storage, "StorageClass", false},
		{"volumeattributesclass", storage, "VolumeAttributesClass", false},
		{"volumesnapshotclass", "snapshot.storage.k8s.io", "VolumeSnapshotClass", false},
		{"ingressclass", "networking.k8s.io", "IngressClass", false},
		{"gatewayclass", gateways, "GatewayClass", false},
		{"deviceclass", devices, "DeviceClass", false},
		{"clustertrustbundle", "certificates.k8s.io", "ClusterTrustBundle", false},
		{"prioritylevelconfiguration", "flowcontrol.apiserver.k8s.io", "PriorityLevelConfiguration", false},
	} {
		switch {
		case !strings.HasSuffix(noun, k.noun) && !strings.HasSuffix(strings.TrimSuffix(noun, "s"), k.noun):
		case !k.namespaced:
			f.add(worklist.Need{Group: k.group, Kind: k.kind, Namespace: "", Name: name}, level)
		case namespace != "":
			f.add(worklist.Need{Group: k.group, Kind: k.kind, Namespace: namespace, Name: name}, level)
		}
	}
}
