package transporttest

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/transport"
)

func testHello(t *testing.T, f fixture) {
	c := f.dial(t)
	h := c.Hello()
	if h.Version != Version || h.Protocol != transport.Protocol || h.Hostname == "" || h.PID == 0 {
		t.Errorf("hello: %+v", h)
	}
	var got map[string]int
	if err := c.Call(f.ctx, "echo", map[string]int{"a": 7}, &got, nil); err != nil || got["a"] != 7 {
		t.Errorf("echo: %v, %v", got, err)
	}
}

func testVersionMismatch(t *testing.T, f fixture) {
	c, err := transport.Dial(f.ctx, f.transport, transport.DialOptions{Version: "other", StateDir: f.dir})
	if err == nil {
		c.Close()
	}
	if !errors.Is(err, transport.ErrVersion) || !strings.Contains(err.Error(), Version) || !strings.Contains(err.Error(), "other") {
		t.Errorf("dial with another version: %v", err)
	}
}

func testUnknownCommand(t *testing.T, f fixture) {
	s, err := f.transport.Start(f.ctx, "host", "dance")
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.Wait(); err == nil || !strings.Contains(s.Stderr(), "usage") {
		t.Errorf("an unknown command: %v, standard error %q", err, s.Stderr())
	}
}

func testConcurrent(t *testing.T, f fixture) {
	c := f.dial(t)
	const n = 20
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() {
			var got int
			var last transport.Progress
			err := c.Call(f.ctx, "meet", []int{n, i}, &got, func(p transport.Progress) { last = p })
			want := transport.Progress{Done: 1, Total: int64(i), Unit: "entries"}
			if err != nil || got != i || last != want {
				t.Errorf("call %d: result %d, progress %+v, %v", i, got, last, err)
			}
		})
	}
	wg.Wait()
}

func testProgress(t *testing.T, f fixture) {
	c := f.dial(t)
	var seen []transport.Progress
	if err := c.Call(f.ctx, "count", []int64{100000}, nil, func(p transport.Progress) { seen = append(seen, p) }); err != nil {
		t.Fatal(err)
	}
	if len(seen) == 0 || seen[len(seen)-1] != (transport.Progress{Done: 100000, Total: 100000, Unit: "entries", Note: "counting"}) {
		t.Fatalf("the last progress is missing: %v", seen)
	}
	for i := 1; i < len(seen); i++ {
		if seen[i].Done <= seen[i-1].Done {
			t.Errorf("progress went from %d to %d", seen[i-1].Done, seen[i].Done)
		}
	}
	if len(seen) > 1000 {
		t.Errorf("got %d progress reports, want them rate-limited to at most 1000", len(seen))
	}
}

// startBlockingCall starts a "block" call and waits until it is running.
func startBlockingCall(ctx context.Context, t *testing.T, c *transport.Client, b blockParams) <-chan error {
	t.Helper()
	begun, done := make(chan struct{}), make(chan error, 1)
	go func() {
		done <- c.Call(ctx, "block", b, nil, func(transport.Progress) { close(begun) })
	}()
	select {
	case <-begun:
	case err := <-done:
		t.Fatal(err)
	}
	return done
}

func testCancel(t *testing.T, f fixture) {
	c := f.dial(t)
	ctx, cancel := context.WithCancel(f.ctx)
	b := blockParams{Stopped: f.dir + "/stopped", Linger: 20 * time.Millisecond}
	done := startBlockingCall(ctx, t, c, b)
	cancel()
	err := <-done
	var remote *transport.RemoteError
	if !errors.Is(err, context.Canceled) || !errors.As(err, &remote) || remote.Code != transport.CodeCancelled {
		t.Errorf("a cancelled call: %v", err)
	}
	if _, err := os.Stat(b.Stopped); err != nil {
		t.Errorf("Call returned before the method stopped: %v", err)
	}
	if err := c.Call(f.ctx, "echo", nil, nil, nil); err != nil {
		t.Errorf("the connection is broken after a cancelled call: %v", err)
	}
}

func testCancelStubborn(t *testing.T, f fixture) {
	c, err := transport.Dial(f.ctx, f.transport, transport.DialOptions{Version: Version, StateDir: f.dir, CancelGrace: 20 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithCancel(f.ctx)
	done := startBlockingCall(ctx, t, c, blockParams{Stopped: f.dir + "/stopped", Linger: 300 * time.Millisecond})
	cancel()
	if err := <-done; !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "may still be running") {
		t.Errorf("canceled call that keeps running: got %v, want an error that says so", err)
	}
}

func testRemoteError(t *testing.T, f fixture) {
	c := f.dial(t)
	err := c.Call(f.ctx, "fail", nil, nil, nil)
	var got *transport.RemoteError
	if !errors.As(err, &got) {
		t.Fatalf("fail: %v", err)
	}
	want := &transport.RemoteError{Host: c.Host(), Method: "fail", Code: "teapot", Message: i18n.Verbatim("brew: no coffee"), Hint: i18n.Verbatim("use the kettle")}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
	if errors.Is(err, transport.ErrDisconnected) {
		t.Error("a method's error looks like a broken connection")
	}
	if err := c.Call(f.ctx, "missing", nil, nil, nil); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file: %v", err)
	}
	for method, code := range map[string]string{"panic": transport.CodePanic, "nothing": transport.CodeUnknownMethod, "huge": transport.CodeError, "meet": transport.CodeBadRequest} {
		err := c.Call(f.ctx, method, map[string]string{"x": "y"}, nil, nil)
		if !errors.As(err, &got) || got.Code != code {
			t.Errorf("%s: %v, want code %s", method, err, code)
		}
	}
}

// testRemoteErrorText checks that the message of a remote error, the messages nested in it and its
// hint can still be translated after they have crossed the connection.
func testRemoteErrorText(t *testing.T, f fixture) {
	err := f.dial(t).Call(f.ctx, "fail-nested", nil, nil, nil)
	var got *transport.RemoteError
	if !errors.As(err, &got) {
		t.Fatalf("Call() = %v, want a RemoteError", err)
	}
	sent := nestedFailure()
	if d := cmp.Diff(i18n.ErrorText(sent.Err), got.Message); d != "" {
		t.Errorf("message (-sent +received):\n%s", d)
	}
	if d := cmp.Diff(sent.Hint, got.Hint); d != "" {
		t.Errorf("hint (-sent +received):\n%s", d)
	}
	chinese := i18n.ErrorText(err).In(i18n.Chinese)
	for _, part := range []i18n.Text{i18n.ErrorText(transport.ErrLocked), sent.Hint} {
		if want := part.In(i18n.Chinese); want == part.String() || !strings.Contains(chinese, want) {
			t.Errorf("error in Chinese = %q, want it to contain a translation of %q", chinese, part)
		}
	}
}
func testCloseStopsWork(t *testing.T, f fixture) {
	c := f.dial(t)
	b := blockParams{Stopped: f.dir + "/stopped", Linger: 100 * time.Millisecond}
	done := startBlockingCall(f.ctx, t, c, b)
	if err := c.Close(); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(b.Stopped); err != nil {
		t.Errorf("Close returned before the running method stopped: %v", err)
	}
	if err := <-done; !errors.Is(err, transport.ErrDisconnected) {
		t.Errorf("a call whose connection is closed: %v", err)
	}
	if err := c.Call(f.ctx, "echo", nil, nil, nil); !errors.Is(err, transport.ErrDisconnected) {
		t.Errorf("a call after Close: %v", err)
	}
}

func testLock(t *testing.T, f fixture) {
	a, b := f.dial(t), f.dial(t)
	owner := transport.NewOwner("case-1")
	for range 2 { // locking again on the same connection succeeds
		if err := a.Lock(f.ctx, owner); err != nil {
			t.Fatal(err)
		}
	}
	err := b.Lock(f.ctx, transport.NewOwner("case-2"))
	var locked *transport.LockedError
	if !errors.Is(err, transport.ErrLocked) || !errors.As(err, &locked) {
		t.Fatalf("a second lock: %v", err)
	}
	if d := cmp.Diff(owner, locked.Owner); d != "" {
		t.Errorf("LockedError has the wrong owner (-want +got): %s", d)
	}
	if st, err := os.Stat(f.dir + "/state"); err != nil || st.Mode().Perm() != 0o700 {
		t.Errorf("state directory: %v, %v; want mode 0700", st, err)
	}
	if err := a.Close(); err != nil {
		t.Fatal(err)
	}
	if err := b.Lock(f.ctx, transport.NewOwner("case-2")); err != nil {
		t.Errorf("the lock was not released when its connection closed: %v", err)
	}
	if _, err := os.Stat(f.dir + "/state/lock"); err != nil {
		t.Error(err)
	}
}

func testLockUntilStopped(t *testing.T, f fixture) {
	a, b := f.dial(t), f.dial(t)
	if err := a.Lock(f.ctx, transport.NewOwner("case-1")); err != nil {
		t.Fatal(err)
	}
	stopped := f.dir + "/stopped"
	done := startBlockingCall(f.ctx, t, a, blockParams{Stopped: stopped, Linger: 200 * time.Millisecond})
	closed := make(chan error, 1)
	go func() { closed <- a.Close() }()
	for b.Lock(f.ctx, transport.NewOwner("case-2")) != nil {
		if f.ctx.Err() != nil {
			t.Fatal("the lock was never released")
		}
		time.Sleep(time.Millisecond)
	}
	if _, err := os.Stat(stopped); err != nil {
		t.Errorf("the lock was released while work was still running: %v", err)
	}
	if err := <-done; err == nil {
		t.Error("the call succeeded though its connection was closed")
	}
	if err := <-closed; err != nil {
		t.Error(err)
	}
}

func testServerKilled(t *testing.T, f fixture) {
	a := f.dial(t)
	if !isSeparateProcess(a) {
		t.Skip("the server is this process")
	}
	if err := a.Lock(f.ctx, transport.NewOwner("case-1")); err != nil {
		t.Fatal(err)
	}
	done := startBlockingCall(f.ctx, t, a, blockParams{Stopped: f.dir + "/stopped"})
	killErr := a.Call(f.ctx, "kill", nil, nil, nil)
	for _, err := range []error{killErr, <-done} {
		if !errors.Is(err, transport.ErrDisconnected) || !strings.Contains(err.Error(), "killed") {
			t.Errorf("a call to a killed server: %v", err)
		}
	}
	select {
	case <-a.Broken():
	default:
		t.Error("Broken is not closed")
	}
	if err := f.dial(t).Lock(f.ctx, transport.NewOwner("case-2")); err != nil {
		t.Errorf("the lock was not released when its holder was killed: %v", err)
	}
}

func testStat(t *testing.T, f fixture) {
	c := f.dial(t)
	path := f.dir + "/file"
	if err := os.WriteFile(path, []byte("12345"), 0o640); err != nil {
		t.Fatal(err)
	}
	got, err := c.Stat(f.ctx, path)
	if err != nil || got.Size != 5 || got.Mode != 0o640 || got.Dir {
		t.Errorf("stat: %+v, %v", got, err)
	}
	if _, err := c.Stat(f.ctx, f.dir+"/none"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("stat of a missing file: got %v, want fs.ErrNotExist", err)
	}
}
