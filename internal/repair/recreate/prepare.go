package recreate

import (
	"maps"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/kube/edit"
)

// Prepare turns a stored object into one that an API server accepts as new. Unlike Clean, it keeps
// what must be restored along with the object: a custom resource's status, and the field managers that
// server-side apply relies on (see TakeManagers).
func Prepare(o Object) {
	importSnapshot(o)
	removeRestorePause(o) // the source may be from the middle of another restore
	status, managers := o.Body["status"], ManagersToRestore(o.Body)
	Clean(o)
	adapt(o)
	reinstateRelease(o)
	if status != nil && o.Custom() {
		o.Body["status"] = status
		// The generation starts again at 1, and the operator must not take it as reconciled.
		eachMap(status, func(m map[string]any) {
			if _, isNumber := number(m["observedGeneration"]); isNumber {
				m["observedGeneration"] = int64(0)
			}
		})
	}
	if managers != nil {
		edit.Map(o.Body, "metadata")["managedFields"] = managers
	}
}

// ManagersToRestore returns the field managers of an object that Helm or server-side apply manages.
// If Salvor owned its fields, their next change would fail with a conflict.
func ManagersToRestore(body map[string]any) (kept []any) {
	isApplied := false
	for _, e := range edit.List(body, "metadata", "managedFields") {
		if edit.Text(e, "subresource") != "status" && !IsOwnManager(e) {
			kept = append(kept, e)
			isApplied = isApplied || edit.Text(e, "operation") == "Apply" || edit.Text(e, "manager") == "helm"
		}
	}
	if !isApplied && argoAppByLabel(body) == "" { // GitOpsNote needs the managers to recognize such an object
		return nil
	}
	return kept
}

// IsOwnManager reports whether an entry of managedFields is from an earlier restore.
func IsOwnManager(entry any) bool { return strings.HasPrefix(edit.Text(entry, "manager"), "salvor-") }

// TakeManagers removes and returns the field managers that Prepare kept. They can only be set once the
// object exists.
func TakeManagers(body map[string]any) []any {
	managers := edit.List(body, "metadata", "managedFields")
	delete(edit.Map(body, "metadata"), "managedFields")
	return managers
}

// adapt rewrites the fields that a stored object may have but a new one may not. It is separate from
// Clean, on which the fingerprints in stored cases depend.
func adapt(o Object) {
	switch {
	case o.Is("/Pod"):
		adaptPod(o.PodSpec())
	case o.Is("/PersistentVolumeClaim"): // it is created before its StatefulSet, which adopts it again
		dropItems(edit.Map(o.Body, "metadata"), "ownerReferences", func(w any) bool { return edit.Text(w, "kind") == "StatefulSet" })
	case o.Is("/ServiceAccount"):
		dropItems(o.Body, "secrets", func(s any) bool { return isGeneratedToken(edit.Text(s, "name"), o.Name) })
	case isAccountToken(o):
		dropToken(o.Body)
	case o.IsDefinition() && edit.Get(o.Body, "spec", "preserveUnknownFields") == true:
		adaptLegacyDefinition(edit.Map(o.Body, "spec"))
	}
}

// adaptPod removes what admission and `kubectl debug` added to a pod.
func adaptPod(spec map[string]any) {
	for _, name := range []string{"ephemeralContainers", "priority", "preemptionPolicy", "overhead"} {
		delete(spec, name)
	}
	isToken := func(v any) bool { return isGeneratedToken(edit.Text(v, "name"), edit.Text(spec, "serviceAccountName")) }
	dropItems(spec, "volumes", isToken)
	eachMap(spec, func(m map[string]any) {
		dropItems(m, "volumeMounts", isToken)
		// The API server merges these keys into the selector, and rejects a selector that has them.
		merged := slices.Concat(edit.List(m, "matchLabelKeys"), edit.List(m, "mismatchLabelKeys"))
		dropItems(edit.Map(m, "labelSelector"), "matchExpressions", func(e any) bool { return slices.Contains(merged, edit.Get(e, "key")) })
	})
}

// dropToken makes the token controller issue a new token. It would delete a Secret with an old UID.
func dropToken(secret map[string]any) {
	for _, key := range []string{"token", "ca.crt", "namespace"} {
		drop(secret, "data", key)
	}
	drop(secret, "metadata", "annotations", "kubernetes.io/service-account.uid")
	drop(secret, "metadata", "labels", "kubernetes.io/legacy-token-last-used")
	drop(secret, "metadata", "labels", "kubernetes.io/legacy-token-invalid-since")
}

// keepToken copies the token of a live Secret to its replacement. A new token would lock its clients out.
func keepToken(secret, live map[string]any) {
	data := map[string]any{}
	maps.Copy(data, edit.Map(secret, "data"))
	if token := edit.Get(live, "data", "token"); token != nil {
		data["token"], secret["data"] = token, data
	}
	const uid = "kubernetes.io/service-account.uid"
	if annotations, is := edit.Map(secret, "metadata", "annotations"), edit.Get(live, "metadata", "annotations", uid); annotations != nil && is != nil {
		annotations[uid] = is
	}
}

// adaptLegacyDefinition moves preserveUnknownFields, which only v1beta1 could set, into the schemas.
func adaptLegacyDefinition(spec map[string]any) {
	delete(spec, "preserveUnknownFields")
	for _, v := range edit.List(spec, "versions") {
		schema := edit.Map(v, "schema", "openAPIV3Schema")
		if schema == nil {
			schema = map[string]any{}
			edit.Map(v)["schema"] = map[string]any{"openAPIV3Schema": schema}
		}
		schema["type"] = "object"
		drop(schema, "properties", "metadata")
		preserveUnknown(schema)
	}
}

func preserveUnknown(schema map[string]any) {
	if schema == nil || schema["x-kubernetes-int-or-string"] == true {
		return
	}
	if schema["type"] == "object" || schema["type"] == nil {
		schema["x-kubernetes-preserve-unknown-fields"] = true
	}
	for _, property := range edit.Map(schema, "properties") {
		preserveUnknown(edit.Map(property))
	}
	preserveUnknown(edit.Map(schema, "items"))
	preserveUnknown(edit.Map(schema, "additionalProperties"))
}

// dropItems removes the matching items of a list, and the list if none remain.
func dropItems(parent map[string]any, name string, matches func(any) bool) {
	if kept := slices.DeleteFunc(edit.List(parent, name), matches); len(kept) > 0 {
		parent[name] = kept
	} else if kept != nil {
		delete(parent, name)
	}
}

// eachMap visits every JSON object in v.
func eachMap(v any, visit func(map[string]any)) {
	for _, item := range edit.List(v) {
		eachMap(item, visit)
	}
	if m, ok := v.(map[string]any); ok {
		visit(m)
		for _, value := range m {
			eachMap(value, visit)
		}
	}
}
