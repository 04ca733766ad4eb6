package recreate

import (
	"fmt"
	"slices"

	"github.com/salvor-project/salvor/internal/kube/edit"
)

// Need identifies an object that another one depends on.
type Need struct{ Group, Kind, Namespace, Name string }

// ID returns the Need that identifies r.
func (r Ref) ID() Need { return Need{r.Group, r.Kind, r.Namespace, r.Name} }

// Needs returns an object's dependencies: its namespace, its CRD, its volume, what its pods refer
// to, and the role that it grants. They do not all have to exist.
func Needs(o Object) []Need {
	var out []Need
	addCore := func(kind, name string) {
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
	if o.is("/PersistentVolumeClaim") && edit.Text(o.Body, "spec", "volumeName") != "" {
		out = append(out, Need{Kind: "PersistentVolume", Name: edit.Text(o.Body, "spec", "volumeName")})
	}
	spec := edit.Get(o.template(), "spec")
	addCore("ServiceAccount", edit.Text(spec, "serviceAccountName"))
	for _, v := range edit.List(spec, "imagePullSecrets") {
		addCore("Secret", edit.Text(v, "name"))
	}
	for _, v := range edit.List(spec, "volumes") {
		addCore("Secret", edit.Text(v, "secret", "secretName"))
		addCore("ConfigMap", edit.Text(v, "configMap", "name"))
		addCore("PersistentVolumeClaim", edit.Text(v, "persistentVolumeClaim", "claimName"))
		for _, s := range edit.List(v, "projected", "sources") {
			addCore("Secret", edit.Text(s, "secret", "name"))
			addCore("ConfigMap", edit.Text(s, "configMap", "name"))
		}
	}
	for _, containers := range []string{"initContainers", "containers"} {
		for _, c := range edit.List(spec, containers) {
			for _, e := range edit.List(c, "envFrom") {
				addCore("Secret", edit.Text(e, "secretRef", "name"))
				addCore("ConfigMap", edit.Text(e, "configMapRef", "name"))
			}
			for _, e := range edit.List(c, "env") {
				addCore("Secret", edit.Text(e, "valueFrom", "secretKeyRef", "name"))
				addCore("ConfigMap", edit.Text(e, "valueFrom", "configMapKeyRef", "name"))
			}
		}
	}
	return slices.Concat(out, templateClaims(o), grantedRole(o))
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
	if n, ok := number(edit.Get(o.Body, "spec", "replicas")); ok {
		replicas = n
	}
	if n, ok := number(edit.Get(o.Body, "spec", "ordinals", "start")); ok {
		first = n
	}
	for _, t := range edit.List(o.Body, "spec", "volumeClaimTemplates") {
		for i := range min(replicas, 10000) {
			out = append(out, Need{Kind: "PersistentVolumeClaim", Namespace: o.Namespace, Name: fmt.Sprintf("%s-%s-%d", edit.Text(t, "metadata", "name"), o.Name, first+i)})
		}
	}
	return out
}

// SurvivesDeletion is false for a PersistentVolume whose disk is deleted along with it, and true for every
// other object.
func SurvivesDeletion(o Object) bool {
	return !o.is("/PersistentVolume") || edit.Text(o.Body, "spec", "persistentVolumeReclaimPolicy") == "Retain"
}
