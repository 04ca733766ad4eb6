// Package apiserver starts a real kube-apiserver for integration tests.
package apiserver

import (
	"testing"

	"github.com/salvor-project/salvor/test/integration"
)

// Program returns the path of kube-apiserver. The other Kubernetes binaries are
// built into the same directory.
func Program(t testing.TB) string {
	t.Helper()
	return integration.Program(t, "kube-apiserver")
}
