package recreate

import (
	"fmt"
	"slices"
)

// Need identifies an object that another one depends on.
type Need struct{ Group, Kind, Namespace, Name string }

// ID returns the Need that identifies r.
func (r Ref) ID() Need { return Need{r.Group, r.Kind, r.Namespace, r.Name} }

// Needs returns an object's dependencies: its namespace, its CRD, its volume, what its pods refer
// to, and the role that it grants. They do not all have to exist.
func Needs(o Object) []Need {
	var out []Need
	core := func(kind, name string) {
		if name != "" {
			out = append(out, Need{Kind: kind, Namespace: o.Namespace, Name: name})
		}
	}
	if o.Namespace != "" {
		out = append(out, Need{Kind: "Namespace", Name: o.Namespace})
	}
	if o.Group != "" {
		out = append(out, Need{"apiextensions.k8s.io", "CustomResourceDefinition", "", o.Resource + "." + o.Group})
	}
	if o.is("/PersistentVolumeClaim") && text(o.Body, "spec", "volumeName") != "" {
		out = append(out, Need{Kind: "PersistentVolume", Name: text(o.Body, "spec", "volumeName")})
	}
	spec := field(o.template(), "spec")
	core("ServiceAccount", text(spec, "serviceAccountName"))
	for _, v := range list(spec, "imagePullSecrets") {
		core("Secret", text(v, "name"))
	}
	for _, v := range list(spec, "volumes") {
		core("Secret", text(v, "secret", "secretName"))
		core("ConfigMap", text(v, "configMap", "name"))
		core("PersistentVolumeClaim", text(v, "persistentVolumeClaim", "claimName"))
		for _, s := range list(v, "projected", "sources") {
			core("Secret", text(s, "secret", "name"))
			core("ConfigMap", text(s, "configMap", "name"))
		}
	}
	for _, containers := range []string{"initContainers", "containers"} {
		for _, c := range list(spec, containers) {
			for _, e := range list(c, "envFrom") {
				core("Secret", text(e, "secretRef", "name"))
				core("ConfigMap", text(e, "configMapRef", "name"))
			}
			for _, e := range list(c, "env") {
				core("Secret", text(e, "valueFrom", "secretKeyRef", "name"))
				core("ConfigMap", text(e, "valueFrom", "configMapKeyRef", "name"))
			}
		}
	}
	return slices.Concat(out, templateClaims(o), role(o))
}

// Awaited returns what must not be created after o: its owners, which it would not be linked to, and
// its PVCs and volumes, which would be replaced by empty ones.
func Awaited(o Object) []Need {
	out := templateClaims(o)
	if volume, bound := VolumeOf(o.Ref, o.Body); bound {
		out = append(out, volume.ID())
	}
	for _, w := range owners(o.Body, o.Namespace) {
		out = append(out, w.Need, Need{w.Group, w.Kind, "", w.Name})
	}
	return out
}

// templateClaims returns the PVCs that a StatefulSet creates for its pods.
func templateClaims(o Object) []Need {
	if !o.is("apps/StatefulSet") {
		return nil
	}
	var out []Need
	replicas, first := 1, 0
	if n, ok := number(field(o.Body, "spec", "replicas")); ok {
		replicas = n
	}
	if n, ok := number(field(o.Body, "spec", "ordinals", "start")); ok {
		first = n
	}
	for _, t := range list(o.Body, "spec", "volumeClaimTemplates") {
		for i := range min(replicas, 10000) {
			out = append(out, Need{Kind: "PersistentVolumeClaim", Namespace: o.Namespace, Name: fmt.Sprintf("%s-%s-%d", text(t, "metadata", "name"), o.Name, first+i)})
		}
	}
	return out
}

// Lasting is false for a PersistentVolume whose disk is deleted along with it, and true for every
// other object.
func Lasting(o Object) bool {
	return !o.is("/PersistentVolume") || text(o.Body, "spec", "persistentVolumeReclaimPolicy") == "Retain"
}
