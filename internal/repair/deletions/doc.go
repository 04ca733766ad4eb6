// Package deletions finds what was recently deleted from a running etcd. It reads the objects from
// etcd's history, estimates when they were deleted, and finds who deleted them if there is an audit
// log. It runs on the hosts that have the certificates and the logs, and changes nothing.
package deletions
