package kube

import (
	"bytes"
	"encoding/json"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Encoding is the format of a stored value.
type Encoding string

// The encodings of stored values.
const (
	Protobuf  Encoding = "protobuf"
	JSON      Encoding = "json"
	Encrypted Encoding = "encrypted"
	// Plain is a value that is not a Kubernetes object, such as that of compact_rev_key.
	Plain Encoding = "plain"
)

// Metadata is the metadata of a stored value, which can be read without knowing its Go type. Fields
// that the value lacks are empty. An encrypted value has only Encoding, Provider and KeyName.
type Metadata struct {
	Encoding             Encoding
	Group, Version, Kind string
	Namespace, Name, UID string
	// Created is the creationTimestamp, or zero if there is none.
	Created time.Time
	// Written is the latest time in managedFields. Some writes do not update it.
	Written time.Time
	// Manager is the field manager of that write.
	Manager string
	// Generation counts changes to the spec. It is 0 for kinds that do not track them.
	Generation int64
	// Deleting is true if the object has a deletionTimestamp. Owners holds the UIDs of its owners.
	Deleting            bool
	Owners              []string
	Labels, Annotations map[string]string
	// OwnerRefs holds the references behind Owners. DecodeBrief may leave it empty.
	OwnerRefs []metav1.OwnerReference
	// Provider and KeyName identify the key of an encrypted value, for example "aescbc" and "key1".
	// A name that contains a colon is cut off there.
	Provider, KeyName string
}

// PrefixProtobuf is the magic of protobuf.Serializer, prefixEncrypted that of
// k8s.io/apiserver/pkg/server/options/encryptionconfig.
const (
	PrefixProtobuf  = "k8s\x00"
	prefixEncrypted = "k8s:enc:"
)

// IsEncrypted reports whether a stored value is encrypted.
func IsEncrypted(value []byte) bool { return bytes.HasPrefix(value, []byte(prefixEncrypted)) }

func isJSONObject(value []byte) bool {
	return bytes.HasPrefix(bytes.TrimLeft(value, " \t\r\n"), []byte("{"))
}

// Decode reads the metadata of a stored value. It fails if the value looks like an object but is
// invalid, or if a key under /registry holds something that is neither an object nor encrypted.
// Damage outside the metadata of a protobuf object can go unnoticed; see [Codec.DecodeInto].
func Decode(key string, value []byte) (Metadata, error) {
	switch {
	case bytes.HasPrefix(value, []byte(PrefixProtobuf)):
		return decodeProtobuf(key, value)
	case IsEncrypted(value):
		return decodeEncrypted(key, value)
	case isJSONObject(value):
		o, err := decodeJSON(key, value)
		if err != nil && !strings.HasPrefix(key, Root) { // flannel and others store their own JSON in the same etcd
			return Metadata{Encoding: Plain}, nil
		}
		return o, err
	case strings.HasPrefix(key, Root):
		return Metadata{}, i18n.Errorf("decode %s: the value (%d {byte|bytes}) is neither a Kubernetes object nor encrypted", key, len(value))
	}
	return Metadata{Encoding: Plain}, nil
}

// decodeProtobuf decodes the envelope and the object's field 1, which is ObjectMeta in every kind.
// PartialObjectMetadata has the same layout and skips all other fields.
func decodeProtobuf(key string, value []byte) (Metadata, error) {
	var envelope runtime.Unknown
	if err := envelope.Unmarshal(value[len(PrefixProtobuf):]); err != nil {
		return Metadata{}, i18n.Errorf("decode %s: protobuf envelope: %w", key, err)
	}
	if envelope.Kind == "" || envelope.APIVersion == "" {
		return Metadata{}, i18n.Errorf("decode %s: the protobuf envelope has no kind", key)
	}
	var partial metav1.PartialObjectMetadata
	if err := partial.Unmarshal(envelope.Raw); err != nil {
		return Metadata{}, i18n.Errorf("decode %s: metadata of a %s: %w", key, envelope.Kind, err)
	}
	gvk := envelope.GroupVersionKind()
	o := Metadata{Encoding: Protobuf, Group: gvk.Group, Version: gvk.Version, Kind: gvk.Kind}
	o.setMeta(partial.ObjectMeta)
	return o, nil
}

func decodeJSON(key string, value []byte) (Metadata, error) {
	var partial metav1.PartialObjectMetadata
	if err := json.Unmarshal(value, &partial); err != nil {
		return Metadata{}, i18n.Errorf("decode %s: JSON: %w", key, err)
	}
	if partial.Kind == "" || partial.APIVersion == "" {
		return Metadata{}, i18n.Errorf("decode %s: the JSON lacks kind or apiVersion", key)
	}
	gvk := partial.GroupVersionKind()
	o := Metadata{Encoding: JSON, Group: gvk.Group, Version: gvk.Version, Kind: gvk.Kind}
	o.setMeta(partial.ObjectMeta)
	return o, nil
}

func (o *Metadata) setMeta(m metav1.ObjectMeta) {
	o.Namespace, o.Name, o.UID = m.Namespace, m.Name, string(m.UID)
	o.Created = m.CreationTimestamp.UTC()
	o.Generation = m.Generation
	for _, f := range m.ManagedFields {
		if f.Time != nil && f.Time.After(o.Written) {
			o.Written, o.Manager = f.Time.UTC(), f.Manager
		}
	}
	o.Deleting, o.Labels, o.Annotations = m.DeletionTimestamp != nil, m.Labels, m.Annotations
	o.OwnerRefs = m.OwnerReferences
	for _, r := range m.OwnerReferences {
		o.Owners = append(o.Owners, string(r.UID))
	}
}

// decodeEncrypted parses the prefix "k8s:enc:PROVIDER:v1:KEYNAME:", or "k8s:enc:kms:v2:NAME:" for
// KMS v2.
func decodeEncrypted(key string, value []byte) (Metadata, error) {
	parts := strings.SplitN(string(value[:min(len(value), 512)]), ":", 6)
	if len(parts) < 6 || parts[2] == "" {
		return Metadata{}, i18n.Errorf("decode %s: the prefix of the encrypted value is incomplete", key)
	}
	return Metadata{Encoding: Encrypted, Provider: parts[2], KeyName: parts[4]}, nil
}

// SplitAPIVersion splits the value of an apiVersion field. The core group is empty.
func SplitAPIVersion(apiVersion string) (group, version string) {
	if g, v, ok := strings.Cut(apiVersion, "/"); ok {
		return g, v
	}
	return "", apiVersion
}

// Unmarshal decodes a stored protobuf or JSON value into a built-in type. It does not check the
// kind, which the caller knows from the key.
func Unmarshal(value []byte, obj interface{ Unmarshal([]byte) error }) error {
	switch {
	case bytes.HasPrefix(value, []byte(PrefixProtobuf)):
		var envelope runtime.Unknown
		if err := envelope.Unmarshal(value[len(PrefixProtobuf):]); err != nil {
			return i18n.Errorf("read stored object: %w", err)
		}
		if err := obj.Unmarshal(envelope.Raw); err != nil {
			return i18n.Errorf("read stored %s: %w", envelope.Kind, err)
		}
		return nil
	case bytes.HasPrefix(value, []byte(prefixEncrypted)):
		return i18n.Errorf("read stored object: the value is encrypted")
	}
	if err := json.Unmarshal(value, obj); err != nil {
		return i18n.Errorf("read stored object: %w", err)
	}
	return nil
}
