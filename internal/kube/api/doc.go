// Package api describes the Kubernetes API: the versions of its resources, and
// how a stored object appears to a client. It does not serve anything.
package api
