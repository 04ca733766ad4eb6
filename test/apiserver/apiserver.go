// Package apiserver starts a real kube-apiserver for integration tests.
package apiserver

import "testing"

// Program returns the path of the selected kube-apiserver. The other control plane binaries and
// kubeadm are in the same directory.
func Program(t testing.TB) string {
	t.Helper()
	v := Selected(t)
	for _, name := range []string{"kube-controller-manager", "kube-scheduler", "kubeadm"} {
		v.Program(t, name) // builds it
	}
	return v.Program(t, "kube-apiserver")
}
