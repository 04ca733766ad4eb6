// Package undelete brings back Kubernetes objects that were deleted: it lists what was,
// finds what is wanted in etcd's own history or in another source, has an API server say
// what would become of it, and makes the plan. It changes nothing itself.
package undelete
