package transport_test

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/host/transport/transporttest"
	"github.com/salvor-project/salvor/test/wait"
)

// printing returns a transport whose sessions print something, and then exit or wait.
func printing(what string, wait bool) transport.Transport {
	return transport.Local{Grace: 50 * time.Millisecond, Run: func(ctx context.Context, _ []string, stdin io.Reader, stdout, stderr io.Writer) error {
		if strings.HasPrefix(what, "{") { // a response must follow a request
			if _, err := stdin.Read(make([]byte, 1)); err != nil {
				return err
			}
		}
		go func() { _, _ = io.Copy(io.Discard, stdin) }()
		if _, err := io.WriteString(stdout, what); err != nil {
			return err
		}
		if wait {
			<-ctx.Done()
		}
		return errors.New("fake session ended")
	}}
}

func TestDialHostile(t *testing.T) {
	for name, c := range map[string]struct {
		what string
		wait bool
		want string
	}{
		"greeting":    {"Welcome to this machine\n", true, "Welcome"},
		"ended":       {"", false, "fake session ended"},
		"silent":      {"", true, "deadline"},
		"half a line": {`{"jsonrpc":"2.0","id":1,"res`, false, "truncated"},
		"not JSON":    {"{{{{\n", true, ""},
		"other shape": {`{"jsonrpc":"2.0","id":1,"result":"x"}` + "\n", true, "decode"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			timeout := wait.StallLimit
			if c.want == "deadline" { // in the other cases it must not expire first
				timeout = 300 * time.Millisecond
			}
			_, err := transport.Dial(t.Context(), printing(c.what, c.wait), transport.DialOptions{
				Version: transporttest.Version, StateDir: "/x", HelloTimeout: timeout, CancelGrace: 10 * time.Millisecond,
			})
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("Dial() = %v, want an error that contains %q", err, c.want)
			}
		})
	}
}

// rawFrame encodes a frame.
func rawFrame(kind byte, payload string) string {
	return string(binary.BigEndian.AppendUint32([]byte{kind}, uint32(len(payload)))) + payload
}

// overriding is a working transport that uses another one for a single command.
type overriding struct {
	transport.Transport
	command string
	other   transport.Transport
}

func (i overriding) Start(ctx context.Context, args ...string) (transport.Stream, error) {
	if args[1] == i.command {
		return i.other.Start(ctx, args...)
	}
	return i.Transport.Start(ctx, args...)
}

func TestRelayHostile(t *testing.T) {
	start := rawFrame('S', `{"dir":false,"files":1,"bytes":4}`)
	for name, c := range map[string]struct {
		command, what string
		wait          bool
		want          string
	}{
		"sender silent":        {"send", "", true, transport.ErrIdle.Error()},
		"sender greets":        {"send", "Welcome to this machine", true, "Welcome"},
		"sender ends":          {"send", start, false, "fake session ended"},
		"sender ends early":    {"send", start + rawFrame('E', ""), false, "received 0 files, want 1"},
		"sender escapes":       {"send", start + rawFrame('H', `{"name":"../x","size":0}`), true, "invalid or duplicate file name"},
		"sender sends garbage": {"send", start + rawFrame('H', `{"size":4}`) + rawFrame('D', "\x00\x00\x00\x04abcd"), true, "decompress"},
		"sender is huge":       {"send", "S\xff\xff\xff\xff", true, "too large"},
		"receiver silent":      {"receive", "", true, transport.ErrIdle.Error()},
		"receiver ends":        {"receive", "", false, "fake session ended"},
		"receiver lies":        {"receive", rawFrame('O', `{}`) + rawFrame('R', "{}"), true, "the receiver stored"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			relayHostile(t, overriding{transport.Local{Run: transporttest.Command().Run}, c.command, printing(c.what, c.wait)}, c.want)
		})
	}
}

func relayHostile(t *testing.T, odd transport.Transport, want string) {
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/src", []byte("data"), 0o600); err != nil {
		t.Fatal(err)
	}
	idle := wait.StallLimit
	if want == transport.ErrIdle.Error() { // in the other cases it must not expire first
		idle = time.Second
	}
	c, err := transport.Dial(t.Context(), odd, transport.DialOptions{Version: transporttest.Version, StateDir: dir, IdleTimeout: idle})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, _, err := transport.Relay(t.Context(), c, dir+"/src", c, dir+"/dst", nil); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("Relay() = %v, want an error that contains %q", err, want)
	}
	if _, err := os.Lstat(dir + "/dst"); err == nil {
		t.Error("the destination exists after a failed transfer")
	}
}
