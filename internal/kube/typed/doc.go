// Package typed reads and writes stored objects of built-in kinds, using the types in k8s.io/api.
// It does no I/O.
package typed
