// Package transporttest is the conformance suite for implementations of transport.Transport.
// Every implementation must pass Run.
package transporttest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/test/wait"
)

// Version is the version of Command.
const Version = "1.2.3-test"

// Run tests the transport that open returns. Its sessions must run Command on a host that shares
// the local file system. Run calls open once per test.
func Run(t *testing.T, open func(t *testing.T) transport.Transport) {
	for _, c := range []struct {
		name string
		test func(*testing.T, fixture)
	}{
		{"Hello", testHello},
		{"VersionMismatch", testVersionMismatch},
		{"UnknownCommand", testUnknownCommand},
		{"ConcurrentCallsWithProgress", testConcurrent},
		{"ProgressInOrder", testProgress},
		{"Cancel", testCancel},
		{"CancelStubborn", testCancelStubborn},
		{"RemoteError", testRemoteError},
		{"RemoteErrorStaysTranslatable", testRemoteErrorText},
		{"CloseStopsWork", testCloseStopsWork},
		{"Lock", testLock},
		{"LockOutlivesTheConnectionUntilWorkStops", testLockUntilStopped},
		{"ServerKilled", testServerKilled},
		{"SilentCoordinatorIsGone", testSilence},
		{"HeartbeatKeepsTheConnection", testHeartbeat},
		{"Mirror", testMirror},
		{"Stat", testStat},
		{"Relay", testRelay},
		{"RelayResumes", testRelayResumes},
		{"RelayCorruptPart", testRelayCorruptPart},
		{"RelayDirectory", testRelayDirectory},
		{"RelayRefusesOtherContent", testRelayRefuses},
		{"RelayErrors", testRelayErrors},
		{"FetchAndPut", testFetchAndPut},
		{"PutContent", testPutContent},
		{"PutDetectsTrailingHash", testPutTrailingHash},
		{"PutContentFromSlowSource", testPutContentSlow},
		{"Download", testDownload},
		{"DownloadFails", testDownloadFails},
		{"DownloadStops", testDownloadStops},
	} {
		t.Run(c.name, func(t *testing.T) {
			checkGoroutines(t)
			ctx, cancel := context.WithTimeout(context.Background(), wait.StallLimit)
			t.Cleanup(cancel)
			c.test(t, fixture{ctx: ctx, transport: open(t), dir: t.TempDir()})
		})
	}
}

type fixture struct {
	ctx       context.Context
	transport transport.Transport
	dir       string
}

// dial connects to the server. When the test ends, it closes the connection and checks that the
// server process has exited.
func (f fixture) dial(t *testing.T) *transport.Client {
	t.Helper()
	c, err := transport.Dial(f.ctx, f.transport, transport.DialOptions{Version: Version, StateDir: f.dir + "/state"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
		pid := c.Hello().PID
		if pid != os.Getpid() && !errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) {
			t.Errorf("process %d is still running after its connection was closed", pid)
		}
	})
	return c
}

func isSeparateProcess(c *transport.Client) bool { return c.Hello().PID != os.Getpid() }

// Command returns the host command with the methods that the suite calls.
func Command() transport.Command {
	return transport.Command{Version: Version, Methods: methods, Sources: sources()}
}

type blockParams struct {
	// Stopped is a file that the method creates after it has been canceled and has stopped.
	Stopped string
	// Linger is how long the method takes to stop.
	Linger time.Duration
}

func methods(string) transport.Methods {
	m := barrier{allArrived: make(chan struct{})}
	return transport.Methods{
		"echo":  func(_ context.Context, p json.RawMessage, _ func(transport.Progress)) (any, error) { return p, nil },
		"meet":  m.wait,
		"count": count,
		"block": blockUntilCancelled,
		"fail": func(context.Context, json.RawMessage, func(transport.Progress)) (any, error) {
			f := &transport.Failure{Code: "teapot", Hint: i18n.Verbatim("use the kettle"), Err: errors.New("no coffee")}
			return nil, fmt.Errorf("brew: %w", f)
		},
		"fail-nested": func(context.Context, json.RawMessage, func(transport.Progress)) (any, error) {
			return nil, nestedFailure()
		},
		"missing": func(context.Context, json.RawMessage, func(transport.Progress)) (any, error) {
			return os.ReadFile("/no/such/file")
		},
		"panic": func(context.Context, json.RawMessage, func(transport.Progress)) (any, error) { panic("test") },
		"huge": func(context.Context, json.RawMessage, func(transport.Progress)) (any, error) {
			return make([]byte, 26<<20), nil
		},
		"kill": func(ctx context.Context, _ json.RawMessage, _ func(transport.Progress)) (any, error) {
			return nil, syscall.Kill(os.Getpid(), syscall.SIGKILL)
		},
	}
}

// nestedFailure returns an error whose message wraps another translatable message.
func nestedFailure() *transport.Failure {
	return &transport.Failure{
		Code: transport.CodeLocked,
		Hint: i18n.Textf("retry the transfer; if it fails again, the source file is damaged"),
		Err:  i18n.Errorf("lock %s: %w", "/some/file", transport.ErrLocked),
	}
}

// barrier makes calls wait for each other.
type barrier struct {
	mu         sync.Mutex
	arrived    int
	allArrived chan struct{}
}

// wait takes the parameters [n, id]. It returns id once n calls are running concurrently.
func (m *barrier) wait(ctx context.Context, p json.RawMessage, progress func(transport.Progress)) (any, error) {
	n, err := transport.Params[[]int](p)
	if err != nil {
		return nil, err
	}
	m.mu.Lock()
	m.arrived++
	if m.arrived == n[0] {
		close(m.allArrived)
	}
	m.mu.Unlock()
	progress(transport.Progress{Done: 1, Total: int64(n[1]), Unit: "entries"})
	select {
	case <-m.allArrived:
		return n[1], nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// count reports progress as fast as it can.
func count(_ context.Context, p json.RawMessage, progress func(transport.Progress)) (any, error) {
	n, err := transport.Params[[]int64](p)
	if err != nil {
		return nil, err
	}
	for i := range n[0] {
		progress(transport.Progress{Done: i + 1, Total: n[0], Unit: "entries", Note: "counting"})
	}
	return nil, nil
}

func blockUntilCancelled(ctx context.Context, p json.RawMessage, progress func(transport.Progress)) (any, error) {
	b, err := transport.Params[blockParams](p)
	if err != nil {
		return nil, err
	}
	progress(transport.Progress{Note: "begun"})
	<-ctx.Done()
	time.Sleep(b.Linger)
	if err := os.WriteFile(b.Stopped, nil, 0o600); err != nil {
		return nil, err
	}
	return nil, fmt.Errorf("stopped: %w", ctx.Err())
}
