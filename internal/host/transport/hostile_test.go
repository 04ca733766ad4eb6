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

// saying is a machine whose sessions say something and then end, or wait.
func saying(what string, wait bool) transport.Transport {
	return transport.Local{Grace: 50 * time.Millisecond, Run: func(ctx context.Context, _ []string, stdin io.Reader, stdout, stderr io.Writer) error {
		if strings.HasPrefix(what, "{") { // an answer: there must be a question first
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
		return errors.New("said what I had to say")
	}}
}

func TestDialHostile(t *testing.T) {
	for name, c := range map[string]struct {
		what string
		wait bool
		want string
	}{
		"greeting":     {"Welcome to this machine\n", true, "Welcome"},
		"ended":        {"", false, "said what I had to say"},
		"silent":       {"", true, "deadline"},
		"half a line":  {`{"jsonrpc":"2.0","id":1,"res`, false, "cut off"},
		"wrong answer": {`{"jsonrpc":"2.0","id":1,"result":{"protocol":99}}` + "\n", true, "another version"},
		"not JSON":     {"{{{{\n", true, ""},
		"other shape":  {`{"jsonrpc":"2.0","id":1,"result":"x"}` + "\n", true, "decode"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			timeout := wait.StallLimit
			if c.want == "deadline" { // in the other cases it must not expire first
				timeout = 300 * time.Millisecond
			}
			_, err := transport.Dial(t.Context(), saying(c.what, c.wait), transport.DialOptions{
				Version: transporttest.Version, StateDir: "/x", HelloTimeout: timeout, CancelGrace: 10 * time.Millisecond,
			})
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Error(err)
			}
		})
	}
}

// say makes a frame.
func say(kind byte, payload string) string {
	return string(binary.BigEndian.AppendUint32([]byte{kind}, uint32(len(payload)))) + payload
}

// instead is a good machine whose sessions for one command are replaced.
type instead struct {
	transport.Transport
	command string
	other   transport.Transport
}

func (i instead) Start(ctx context.Context, args ...string) (transport.Stream, error) {
	if args[1] == i.command {
		return i.other.Start(ctx, args...)
	}
	return i.Transport.Start(ctx, args...)
}

func TestRelayHostile(t *testing.T) {
	start := say('S', `{"protocol":1,"dir":false,"files":1,"bytes":4}`)
	for name, c := range map[string]struct {
		command, what string
		wait          bool
		want          string
	}{
		"sender silent":        {"send", "", true, transport.ErrIdle.Error()},
		"sender greets":        {"send", "Welcome to this machine", true, "Welcome"},
		"sender ends":          {"send", start, false, "said what I had to say"},
		"sender ends early":    {"send", start + say('E', ""), false, "0 files came instead of 1"},
		"sender escapes":       {"send", start + say('H', `{"name":"../x","size":0}`), true, "cannot come here"},
		"sender sends garbage": {"send", start + say('H', `{"size":4}`) + say('D', "\x00\x00\x00\x04abcd"), true, "unpack"},
		"sender is huge":       {"send", "S\xff\xff\xff\xff", true, "too long"},
		"receiver silent":      {"receive", "", true, transport.ErrIdle.Error()},
		"receiver ends":        {"receive", "", false, "said what I had to say"},
		"receiver lies":        {"receive", say('O', `{"protocol":1}`) + say('R', "{}"), true, "it stored"},
		"receiver's other day": {"receive", say('O', `{"protocol":2}`), true, "another version"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			relayHostile(t, instead{transport.Local{Run: transporttest.Command().Run}, c.command, saying(c.what, c.wait)}, c.want)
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
		t.Error(err)
	}
	if _, err := os.Lstat(dir + "/dst"); err == nil {
		t.Error("the target exists")
	}
}
