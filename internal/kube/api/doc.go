// Package api describes the Kubernetes API: its resources and their etcd keys, their versions, and
// how a stored object appears to a client. It does not serve anything.
package api
