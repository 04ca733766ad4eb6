// Package browse serves the objects of a source as a read-only Kubernetes API, for kubectl, k9s, helm
// and other clients. It listens only on loopback.
package browse
