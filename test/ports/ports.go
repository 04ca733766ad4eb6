// Package ports finds ports for the servers that tests start.
package ports

import (
	"net"
	"strconv"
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

// Listen listens on a port from Free. Use it for a server that a test closes and then expects to be down:
// the kernel may hand a port that it has chosen to another test at once.
func Listen(t testing.TB) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(Free(t))))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() }) // the test may have closed it
	return l
}
