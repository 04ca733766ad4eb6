package objectdiff

import (
	"maps"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube"
)

// Kind says what happened to a key between A and B.
type Kind string

// The kinds of changes.
const (
	// Created: only B has the key.
	Created Kind = "created"
	// Changed: both have the key, with different values or leases, or B's was
	// deleted and created again.
	Changed Kind = "changed"
	// Deleted: only A has the key.
	Deleted Kind = "deleted"
)

// Change is one key that is not the same on both sides.
type Change struct {
	Kind Kind   `json:"change"`
	Key  string `json:"key"`
	// KeyBytes is the key where it is no UTF-8, which JSON cannot carry as text.
	KeyBytes []byte `json:"keyBytes,omitempty"`
	// Resource, Namespace and Name are what the key says. All
	// are empty for keys outside /registry. Where the stored object names its
	// own namespace and name, these win.
	Resource  string `json:"resource,omitempty"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name,omitempty"`
	// SameSpec tells of a changed object that its API server has counted no change of
	// its spec: what differs is its status or its metadata. False also where nothing
	// is counted, as in ConfigMaps.
	SameSpec bool `json:"sameSpec,omitempty"`
	// Routine tells that Kubernetes wrote it by itself and would again: events, leases,
	// a status, and objects that belong to another. Nobody has to make it good.
	Routine bool `json:"routine,omitempty"`
	// A and B are the two sides; the one that does not have the key is absent.
	A *Version `json:"a,omitempty"`
	B *Version `json:"b,omitempty"`
}

// Version is a key's state on one side.
type Version struct {
	CreateRevision int64 `json:"createRevision"`
	ModRevision    int64 `json:"modRevision"`
	Version        int64 `json:"version"`
	Lease          int64 `json:"lease,omitempty"`
	Bytes          int   `json:"bytes"`
	// Kind, UID and Created are the object's own; empty when the value is
	// encrypted or no object.
	Kind    string    `json:"objectKind,omitempty"`
	UID     string    `json:"uid,omitempty"`
	Created time.Time `json:"created,omitzero"`
	// Written is when somebody wrote the object, as far as it says so itself: some writes
	// leave no time.
	Written time.Time `json:"written,omitzero"`
	// Images are those of the object's pod or pod template, each once.
	Images []string `json:"images,omitempty"`
	// Encrypted names the provider of an encrypted value.
	Encrypted string `json:"encrypted,omitempty"`
	// Unreadable says why the value is not what its key promises.
	Unreadable string `json:"unreadable,omitempty"`

	said kube.Object
}

// describe says what keys and values tell of a change.
func describe(kind Kind, a, b *Object) Change {
	c := Change{Kind: kind}
	if kind != Created {
		c.A = c.version(a)
	}
	if kind != Deleted {
		c.B = c.version(b)
	}
	if kind == Changed {
		c.SameSpec = c.A.UID == c.B.UID && c.A.said.Generation > 0 && c.A.said.Generation == c.B.said.Generation
	}
	c.Routine = kube.Routine(c.Key) || len(c.newest().said.Owners) > 0 || c.SameSpec && c.statusAlone()
	return c
}

// statusAlone tells of an object with the same spec whether people's part of its metadata
// is the same, too.
func (c *Change) statusAlone() bool {
	a, b := c.A.said, c.B.said
	return maps.Equal(a.Labels, b.Labels) && maps.Equal(a.Annotations, b.Annotations)
}

// version describes one side, and takes the object's place from it.
func (c *Change) version(o *Object) *Version {
	v := &Version{CreateRevision: o.CreateRevision, ModRevision: o.ModRevision, Version: o.Version, Lease: o.Lease, Bytes: len(o.Value)}
	c.Key = string(o.Key)
	c.KeyBytes = cluster.Inexact(c.Key)
	place, ok := kube.Split(c.Key)
	if ok {
		c.Resource, c.Namespace, c.Name = place.Resource, place.Namespace, place.Name
	}
	if o.Unreadable != nil {
		v.Unreadable = o.Unreadable.Error()
		return v
	}
	said, err := kube.Decode(c.Key, o.Value)
	if err != nil {
		v.Unreadable = err.Error()
		return v
	}
	if ok && said.Name != "" && strings.HasSuffix(c.Key, "/"+said.Name) {
		c.Namespace, c.Name = said.Namespace, said.Name
	}
	v.said, v.Kind, v.UID, v.Created, v.Written = said, said.Kind, said.UID, said.Created, said.Written
	if said.Encoding == kube.Encrypted {
		v.Encrypted = said.Provider
		return v
	}
	v.Images = kube.Images(o.Value)
	return v
}
