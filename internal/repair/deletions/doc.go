// Package deletions tells what was deleted from a living etcd lately: what its own history
// still holds, between which times, and who asked for it where an audit log says so. It
// is asked on the machines that have the certificates and the logs, and only reads.
package deletions
