package objects

import (
	"bytes"
	"hash/crc32"
	"strings"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/api"
)

// Object is one Kubernetes object as it is stored.
type Object struct {
	// Key is etcd's ("/registry/deployments/shop/web"); an object of a Velero tarball
	// has the one that an API server would store it under.
	Key string
	// Group, Version and Kind are those that it is stored in, Resource is the name
	// in the API's paths ("deployments"). Version is empty for an unreadable object.
	Group, Version, Resource, Kind string
	// Namespace is empty for what lies in none.
	Namespace, Name string
	// Created and Modified are the revisions that wrote it first and last; the
	// latter is its resourceVersion. Both are 0 where the source knows none.
	Created, Modified int64
	// Stored is the value, decrypted: protobuf or JSON, as kube.Decode reads it.
	Stored []byte
	// Unreadable says why Stored is empty: the object has a name and nothing else.
	Unreadable error
	// Checksum is the CRC-32 of the value before decryption.
	Checksum uint32
}

// Read makes an object of a key and a value, such as a watch or a log gives them.
// Keys open it if it is encrypted. False: an API server serves nothing of that key.
func Read(key string, value []byte, created, modified int64, keys kube.Encryption) (Object, bool) {
	return read(key, value, created, modified, keys.Decrypt)
}

// read is Read with whatever opens encrypted values.
func read(key string, value []byte, created, modified int64, decrypt func(key string, value []byte) ([]byte, error)) (Object, bool) {
	o, ok := named(key)
	if !ok {
		return o, false
	}
	o.Created, o.Modified, o.Checksum = created, modified, crc32.ChecksumIEEE(value)
	if bytes.HasPrefix(value, []byte("k8s:enc:")) {
		if value, o.Unreadable = decrypt(key, value); o.Unreadable != nil {
			return o, true
		}
	}
	says, err := kube.Glimpse(key, value, false)
	if err != nil {
		o.Unreadable = err
		return o, true
	}
	o.Stored, o.Group, o.Version, o.Kind = value, says.Group, says.Version, says.Kind
	return o, true
}

// named tells what a key says of the object behind it.
func named(key string) (Object, bool) {
	place, ok := kube.Split(key)
	if !ok {
		return Object{}, false
	}
	o := Object{Key: key, Namespace: place.Namespace, Name: place.Name}
	r, known := api.ByPath(place.Resource)
	switch {
	case known:
		o.Group, o.Resource, o.Kind = r.Group, r.Name, r.Kind
	case strings.Contains(place.Resource, "/"), place.Resource == "ranges", place.Resource == "masterleases", place.Resource == "peerserverleases":
		return o, false // an API server's own notes
	default:
		o.Resource = place.Resource // a kind of another release
	}
	return o, true
}

// Map gives the object as an API server shows it as JSON, decoded: with apiVersion,
// kind and metadata.resourceVersion. It is the caller's to change.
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

// Current is Map in the version that a recent API server prefers, where that has all the
// object's fields.
func (o Object) Current() (map[string]any, error) {
	if o.Unreadable != nil {
		return nil, o.Unreadable
	}
	obj, err := api.Decode(o.Stored, o.Modified)
	if err != nil {
		return nil, err
	}
	return api.Map(api.Current(obj))
}

// JSON gives the object as an API server shows it.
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
