package recreate

import (
	"maps"
	"reflect"

	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// pausedAnnotation marks an object that was restored in an inactive form. A later restore activates it.
const pausedAnnotation = "salvor/paused"

// pause converts an object to its inactive form. It returns false if the kind has none.
func pause(o Object) bool {
	spec, annotations := edit.Map(o.Body, "spec"), edit.Map(o.Body, "metadata", "annotations")
	switch {
	case o.Is("/ServiceAccount"):
		maps.DeleteFunc(annotations, func(name string, _ any) bool { return grantsCloudIdentity(name) })
	case spec == nil:
		return false
	case o.HasReplicas():
		spec["replicas"] = int64(0)
	case o.IsJob():
		spec["suspend"] = true
	case o.Is("/Service"):
		maps.DeleteFunc(annotations, func(name string, _ any) bool { return mayClaimAddress(name) })
		makeInternal(spec)
		drop(o.Body, "metadata", "finalizers") // they would make the cloud's controller delete a load balancer
	default:
		return false
	}
	setField(o.Body, "true", "metadata", "annotations", pausedAnnotation)
	return true
}

// externalFields are the fields of a Service's spec that only matter outside the cluster.
func externalFields() []string {
	return []string{"externalIPs", "externalTrafficPolicy", "loadBalancerIP", "loadBalancerClass", "loadBalancerSourceRanges",
		"allocateLoadBalancerNodePorts"}
}

func makeInternal(spec map[string]any) {
	if spec["type"] != "ExternalName" {
		spec["type"] = "ClusterIP"
	}
	for _, name := range append(externalFields(), "healthCheckNodePort") {
		delete(spec, name)
	}
	for _, port := range edit.List(spec, "ports") {
		delete(edit.Map(port), "nodePort")
	}
}

// isPaused reports whether a restore has paused an object, and it is still inactive.
func isPaused(r worklist.Ref, live map[string]any) bool {
	if edit.Get(live, "metadata", "annotations", pausedAnnotation) == nil {
		return false
	}
	again := Object{Ref: r, Body: copyOf(live)}
	return pause(again) && reflect.DeepEqual(again.Body["spec"], live["spec"])
}

// activated returns a paused live object with the fields that pause took from o. Other changes are kept.
func activated(o Object, live map[string]any) map[string]any {
	out := Object{Ref: o.Ref, Body: copyOf(live)}
	Prepare(out)
	var fields []string
	switch {
	case o.HasReplicas():
		fields = []string{"replicas"}
	case o.IsJob():
		fields = []string{"suspend"}
	case o.Is("/Service"):
		fields = append(externalFields(), "type")
	}
	for _, name := range fields {
		setField(out.Body, edit.Get(o.Body, "spec", name), "spec", name)
	}
	annotations := edit.Map(out.Body, "metadata", "annotations")
	for name, value := range edit.Map(o.Body, "metadata", "annotations") {
		if annotations[name] == nil {
			annotations[name] = value
		}
	}
	drop(out.Body, "metadata", "annotations", pausedAnnotation)
	return out.Body
}

// setField sets a field and creates its parents. A nil value removes it.
func setField(body map[string]any, value any, path ...string) {
	edit.Edit{Fields: []edit.Field{edit.Force(value, path...)}}.Apply(body)
}
