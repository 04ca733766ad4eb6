// Package undelete plans the restore of deleted Kubernetes objects. It lists recent deletions,
// finds the requested objects in etcd's history or in another source, previews the result with a
// server-side dry run, and builds the plan. It changes nothing itself.
package undelete
