// Package objects reads the Kubernetes objects that a source holds at one
// revision: a snapshot file, a data dir, a backup of the vault, the living etcd, a
// Velero tarball. All of them give the same objects in the same order, and none is
// changed. What the objects mean, and what is done with them, is for others.
package objects
