package objects

import (
	"hash/crc32"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/api"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// Object is one Kubernetes object as it is stored.
type Object struct {
	// Key is the etcd key, such as "/registry/deployments/shop/web". An object from a Velero tarball has
	// the key that an API server would use.
	Key string
	// Ref has the group, version and kind of the stored form. Version is empty for an unreadable object.
	worklist.Ref
	// Created and Modified are the revisions of the first and the last write. Modified is also the
	// resourceVersion. They are 0 if the source does not record them.
	Created, Modified int64
	// Stored is the decrypted value, in protobuf or JSON, as kube.Decode expects it.
	Stored []byte
	// Unreadable is set if the value could not be decrypted or decoded. Stored is then empty.
	Unreadable error
	// Checksum is the CRC-32 of the value before decryption.
	Checksum uint32
}

// Read builds an object from a key and a value, such as those from a watch or the shipped log. It
// decrypts the value with keys if needed. It returns false if an API server would not serve the key
// as an object.
func Read(key string, value []byte, created, modified int64, keys kube.Encryption) (Object, bool) {
	return read(key, value, created, modified, keys.Decrypt)
}

// read is Read with a custom decryption function.
func read(key string, value []byte, created, modified int64, decrypt func(key string, value []byte) ([]byte, error)) (Object, bool) {
	o, ok := fromKey(key)
	if !ok {
		return o, false
	}
	o.Created, o.Modified, o.Checksum = created, modified, crc32.ChecksumIEEE(value)
	if kube.IsEncrypted(value) {
		value, o.Unreadable = decrypt(key, value)
		if o.Unreadable != nil {
			return o, true
		}
	}
	stored, err := kube.DecodeBrief(key, value, false)
	if err != nil {
		o.Unreadable = err
		return o, true
	}
	o.Stored, o.Group, o.Version, o.Kind = value, stored.Group, stored.Version, stored.Kind
	return o, true
}

func fromKey(key string) (Object, bool) {
	place, ok := kube.Split(key)
	if !ok {
		return Object{}, false
	}
	o := Object{Key: key, Ref: worklist.Ref{Namespace: place.Namespace, Name: place.Name}}
	r, known := kube.ResourceAt(place.Resource)
	switch {
	case known:
		o.Group, o.Resource, o.Kind = r.Group, r.Name, r.Kind
	case strings.Contains(place.Resource, "/"), place.Resource == "ranges", place.Resource == "masterleases", place.Resource == "peerserverleases":
		return o, false // internal state of the API server
	default:
		o.Resource = place.Resource // a kind from another Kubernetes release
	}
	return o, true
}

// Map returns the object as the API server's JSON decoded into a map, including apiVersion, kind and
// metadata.resourceVersion. The caller may modify it.
func (o Object) Map() (map[string]any, error) {
	if o.Unreadable != nil {
		return nil, o.Unreadable
	}
	obj, err := api.Decode(o.Stored, o.Modified)
	if err != nil {
		return nil, err
	}
	return api.Map(obj)
}

// Current is like Map, but converts to the version that a recent API server prefers, if that loses
// no fields.
func (o Object) Current() (map[string]any, error) {
	if o.Unreadable != nil {
		return nil, o.Unreadable
	}
	obj, err := api.Decode(o.Stored, o.Modified)
	if err != nil {
		return nil, err
	}
	return api.Map(api.ToPreferredVersion(obj))
}

// Head is like Map, but has only the metadata, without managedFields. For a large object, that is much faster.
func (o Object) Head() (map[string]any, error) {
	if o.Unreadable != nil {
		return nil, o.Unreadable
	}
	obj, err := api.Decode(o.Stored, o.Modified)
	if err != nil {
		return nil, err
	}
	fields, err := meta.Accessor(obj)
	if err != nil {
		return nil, err
	}
	fields.SetManagedFields(nil)
	return api.Map(meta.AsPartialObjectMetadata(fields))
}

// JSON returns the object as an API server would.
func (o Object) JSON() ([]byte, error) {
	if o.Unreadable != nil {
		return nil, o.Unreadable
	}
	obj, err := api.Decode(o.Stored, o.Modified)
	if err != nil {
		return nil, err
	}
	return api.JSON(obj)
}
