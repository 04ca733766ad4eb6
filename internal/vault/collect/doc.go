// Package collect runs on a host and gathers its contribution to a backup: the control plane files,
// identifying data from its etcd member, and a snapshot stream. It writes nothing except temporary
// directories in the state directory.
package collect
