package objectdiff

import (
	"maps"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

// Kind says what happened to a key between A and B.
type Kind string

// The kinds of changes.
const (
	// Created means that only B has the key.
	Created Kind = "created"
	// Changed means that the value or the lease differs, or that the key was deleted and created again.
	Changed Kind = "changed"
	// Deleted means that only A has the key.
	Deleted Kind = "deleted"
)

// Change is one key that differs between the two sides.
type Change struct {
	Kind Kind   `json:"change"`
	Key  string `json:"key"`
	// KeyBytes is the raw key. It is set only if the key is not valid UTF-8.
	KeyBytes []byte `json:"keyBytes,omitempty"`
	// Resource, Namespace and Name are parsed from the key, and are absent for keys outside
	// /registry. The namespace and name in the stored object take precedence.
	Resource  string `json:"resource,omitempty"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name,omitempty"`
	// SameSpec is true if a changed object has the same generation, so only its status or metadata
	// differs. It is always false for kinds without a generation, such as ConfigMaps.
	SameSpec bool `json:"sameSpec,omitempty"`
	// Routine is true for changes that Kubernetes makes on its own and would make again: Events,
	// Leases, status updates and owned objects. They do not need to be restored.
	Routine bool `json:"routine,omitempty"`
	// A and B are the key's state on each side. A side that does not have the key is absent.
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
	// Kind, UID and Created come from the object. They are absent if the value is encrypted or not an
	// object.
	Kind    string    `json:"objectKind,omitempty"`
	UID     string    `json:"uid,omitempty"`
	Created time.Time `json:"created,omitzero"`
	// Written is the time of the last write according to the object's managedFields. Some writes do
	// not update it.
	Written time.Time `json:"written,omitzero"`
	// Images lists the distinct container images of the object's Pod or Pod template.
	Images []string `json:"images,omitempty"`
	// Encrypted is the encryption provider, if the value is encrypted.
	Encrypted string `json:"encrypted,omitempty"`
	// Unreadable explains why the value could not be decoded.
	Unreadable string `json:"unreadable,omitempty"`

	meta kube.Metadata
}

func newChange(kind Kind, a, b *Entry) Change {
	c := Change{Kind: kind}
	var key string // with the default prefix
	if kind != Created {
		c.A, key = c.readSide(a), a.Prefix.Standard(string(a.Key))
	}
	if kind != Deleted {
		c.B, key = c.readSide(b), b.Prefix.Standard(string(b.Key))
	}
	if kind == Changed {
		c.SameSpec = c.A.UID == c.B.UID && c.A.meta.Generation > 0 && c.A.meta.Generation == c.B.meta.Generation
	}
	// Controllers recreate owned objects and rewrite statuses, so neither needs to be restored.
	owned := len(c.newest().meta.Owners) > 0
	sameNode := kind == Changed && strings.HasPrefix(key, kube.Root+"minions/") && typed.SameNodeSpec(a.Value, b.Value)
	statusOnly := (c.SameSpec || sameNode) && c.sameLabelsAndAnnotations()
	c.Routine = kube.IsRoutine(key) || owned || statusOnly
	return c
}

func (c *Change) sameLabelsAndAnnotations() bool {
	a, b := c.A.meta, c.B.meta
	return maps.Equal(a.Labels, b.Labels) && maps.Equal(a.Annotations, b.Annotations)
}

// readSide returns the state of one side, and sets c's key, resource, namespace and name from it.
func (c *Change) readSide(o *Entry) *Version {
	v := &Version{CreateRevision: o.CreateRevision, ModRevision: o.ModRevision, Version: o.Version, Lease: o.Lease, Bytes: len(o.Value)}
	c.Key = string(o.Key)
	c.KeyBytes = cluster.BytesIfInvalidUTF8(c.Key)
	place, ok := kube.Split(o.Prefix.Standard(c.Key))
	if ok {
		c.Resource, c.Namespace, c.Name = place.Resource, place.Namespace, place.Name
	}
	if o.Unreadable != nil {
		v.Unreadable = o.Unreadable.Error()
		return v
	}
	meta, err := kube.Decode(c.Key, o.Value)
	if err != nil {
		v.Unreadable = err.Error()
		return v
	}
	if ok && meta.Name != "" && strings.HasSuffix(c.Key, "/"+meta.Name) {
		c.Namespace, c.Name = meta.Namespace, meta.Name
	}
	v.meta, v.Kind, v.UID, v.Created, v.Written = meta, meta.Kind, meta.UID, meta.Created, meta.Written
	if meta.Encoding == kube.Encrypted {
		v.Encrypted = meta.Provider
		return v
	}
	v.Images = typed.Images(o.Value)
	return v
}
