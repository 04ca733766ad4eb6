// Package kube implements the way that kube-apiserver stores objects in etcd: the keys under
// /registry, and the encoding and encryption of their values. It does no I/O; package kube/client
// talks to an API server. It does not link the Kubernetes API types; package kube/typed does.
package kube
