package ssh

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/host/transport/transporttest"
)

// TestMain lets the test binary act as the salvor binary that is uploaded to the hosts.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "host" {
		if err := transporttest.Command().Main(context.Background(), os.Args[1:]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// testBinary is shared by all tests, so that it is hashed and compressed only once.
var testBinary = ThisBinary()

// optionsFor returns the options for connecting to a server.
func optionsFor(s *sshtest.Server, stateDir string) Options {
	return Options{
		Name: "cp-1", Route: sshconfig.Route{Address: sshconfig.Endpoint{User: s.User, Host: s.Host, Port: s.Port}},
		Identities: []string{s.Identity}, KnownHosts: []string{s.KnownHosts},
		StateDir: stateDir, Binary: testBinary, Limits: Limits{Connect: 5 * time.Second},
	}
}

// newTransport returns a transport that is closed when the test ends.
func newTransport(t *testing.T, o Options) *Transport {
	t.Helper()
	m, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := m.Close(); err != nil {
			t.Error(err)
		}
	})
	return m
}

// dial connects to the salvor server on a host.
func dial(t *testing.T, m *Transport, dir string) *transport.Client {
	t.Helper()
	c, err := transport.Dial(t.Context(), m, transport.DialOptions{Version: transporttest.Version, StateDir: dir})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// TestIntegrationConformance runs the suite over one connection, which carries the
// sessions of all its tests.
func TestIntegrationConformance(t *testing.T) {
	s := sshtest.Start(t)
	o := optionsFor(s, t.TempDir())
	o.Limits.Linger = time.Minute
	m := newTransport(t, o)
	dial(t, m, t.TempDir())
	transporttest.Run(t, func(*testing.T) transport.Transport { return m })
	if n := m.Stats().Connections; n != 1 {
		t.Errorf("%d connections, want one for all sessions", n)
	}
}
