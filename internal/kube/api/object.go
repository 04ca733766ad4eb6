package api

import (
	"bytes"
	"encoding/json"
	"strconv"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// protobufMagic is the prefix of a value that is stored as protobuf
// (k8s.io/apimachinery/pkg/runtime/serializer/protobuf).
const protobufMagic = "k8s\x00"

// Decode decodes a stored value as an API server would return it: a built-in kind as its k8s.io/api
// type, and anything else as *unstructured.Unstructured. revision is the key's mod revision and
// becomes the resourceVersion, unless it is 0. The value must already be decrypted.
func Decode(value []byte, revision int64) (runtime.Object, error) {
	var obj runtime.Object
	var err error
	if raw, is := bytes.CutPrefix(value, []byte(protobufMagic)); is {
		obj, err = fromProtobuf(raw)
	} else {
		obj, err = fromJSON(value)
	}
	if err != nil {
		return nil, err
	}
	m, err := meta.Accessor(obj)
	if err != nil {
		return nil, i18n.Errorf("read stored object: %w", err)
	}
	applyReadDefaults(obj)
	if revision != 0 {
		m.SetResourceVersion(strconv.FormatInt(revision, 10))
	}
	return obj, nil
}

// applyReadDefaults sets the fields that API servers return but do not store (k8s.io/kubernetes
// pkg/apis/core/v1/defaults.go, pkg/apis/apps/v1/conversion.go). All other defaults are stored.
func applyReadDefaults(obj runtime.Object) {
	switch o := obj.(type) {
	case *corev1.PersistentVolumeClaim:
		if o.Status.Phase == "" {
			o.Status.Phase = corev1.ClaimPending
		}
	case *appsv1.StatefulSet:
		for i := range o.Spec.VolumeClaimTemplates {
			o.Spec.VolumeClaimTemplates[i].SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("PersistentVolumeClaim"))
		}
	case *corev1.PersistentVolume:
		if o.Status.Phase == "" {
			o.Status.Phase = corev1.VolumePending
		}
	}
}

func fromProtobuf(raw []byte) (runtime.Object, error) {
	var envelope runtime.Unknown
	if err := envelope.Unmarshal(raw); err != nil {
		return nil, i18n.Errorf("read stored object: protobuf envelope: %w", err)
	}
	kind := envelope.GroupVersionKind()
	all, err := scheme()
	if err != nil {
		return nil, err
	}
	obj, err := all.New(kind)
	if err != nil {
		return nil, i18n.Errorf("read stored object: this version of Salvor does not support kind %s in %s", kind.Kind, kind.GroupVersion())
	}
	message, ok := obj.(interface{ Unmarshal([]byte) error })
	if !ok {
		return nil, i18n.Errorf("read stored object: a %s is never stored as protobuf", kind.Kind)
	}
	if err := message.Unmarshal(envelope.Raw); err != nil {
		return nil, i18n.Errorf("read stored %s: %w", kind.Kind, err)
	}
	obj.GetObjectKind().SetGroupVersionKind(kind)
	return obj, nil
}

func fromJSON(value []byte) (runtime.Object, error) {
	var fields map[string]any
	if err := utiljson.Unmarshal(value, &fields); err != nil { // keeps integers as int64
		return nil, i18n.Errorf("read stored object: %w", err)
	}
	u := &unstructured.Unstructured{Object: fields}
	kind := u.GroupVersionKind()
	if kind.Kind == "" || kind.Version == "" {
		return nil, i18n.Errorf("read stored object: the JSON lacks kind or apiVersion")
	}
	if kind.GroupKind() == (schema.GroupKind{Group: "apiextensions.k8s.io", Kind: "CustomResourceDefinition"}) && kind.Version == "v1beta1" {
		convertCRDToV1(fields)
		return u, nil
	}
	all, err := scheme()
	if err != nil {
		return nil, err
	}
	if !all.Recognizes(kind) {
		return u, nil
	}
	obj, err := all.New(kind)
	if err == nil {
		err = json.Unmarshal(value, obj) // a cluster may store built-in kinds as JSON
	}
	if err != nil {
		return nil, i18n.Errorf("read stored %s: %w", kind.Kind, err)
	}
	return obj, nil
}

// JSON encodes an object as an API server does.
func JSON(obj runtime.Object) ([]byte, error) {
	if u, ok := obj.(*unstructured.Unstructured); ok {
		return json.Marshal(u.Object)
	}
	b, err := json.Marshal(obj)
	if _, ok := obj.(*storagev1.CSINode); ok { // CSINode has no status up to Kubernetes 1.36
		b = bytes.Replace(b, []byte(`,"status":{}}`), []byte("}"), 1)
	}
	return b, err
}

// Map returns an object as decoded JSON.
func Map(obj runtime.Object) (map[string]any, error) {
	if u, ok := obj.(*unstructured.Unstructured); ok {
		return u.Object, nil
	}
	return runtime.DefaultUnstructuredConverter.ToUnstructured(obj)
}
