// Package ports finds ports for the servers that tests start.
package ports

import (
	"testing"

	"github.com/salvor-project/salvor/internal/demo/loopback"
)

// Free returns an unused loopback port. It is reserved against other tests and demos until this
// test ends.
func Free(t testing.TB) int {
	t.Helper()
	return Several(t, 1)[0]
}

// Several is like Free, but returns n ports.
func Several(t testing.TB, n int) []int {
	t.Helper()
	r, err := loopback.Reserve(n)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.Release)
	return r.Ports
}
