// Package objects reads the Kubernetes objects in a source at one revision. A source is a snapshot
// file, a data dir, a backup in the vault, a live etcd or a Velero tarball. All of them yield the
// same objects in the same order, and none is modified.
package objects
