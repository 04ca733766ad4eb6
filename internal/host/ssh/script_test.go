package ssh

import (
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
	"github.com/salvor-project/salvor/test/wait"
)

// smallSalvor prints its digest like salvor, and otherwise runs its arguments.
const smallSalvor = `if [ "$1" = host ]; then /usr/bin/sha256sum <"$0" | cut -c1-64; else exec "$@"; fi # a`

// loggingHost is an sshd that logs its sessions and the uses of sha256sum. Its openssl is broken.
type loggingHost struct {
	opts  Options
	tools string // the first directory in PATH
}

func newLoggingHost(t *testing.T) loggingHost {
	t.Helper()
	tools := t.TempDir()
	fakeProgram(t, tools+"/small", smallSalvor)
	fakeProgram(t, tools+"/openssl", "echo unknown option")
	fakeProgram(t, tools+"/sha256sum", "echo hash >>"+tools+"/log; exec /usr/bin/sha256sum")
	s := sshtest.Start(t, "SetEnv PATH="+tools+":/usr/bin:/bin", "ForceCommand echo session >>"+tools+`/log; eval "$SSH_ORIGINAL_COMMAND"`)
	o := optionsFor(s, t.TempDir())
	o.Binary = NewBinary(tools + "/small")
	return loggingHost{o, tools}
}

// connect runs the binary on a new connection, and returns what the host logged.
func (h loggingHost) connect(t *testing.T) (Upload, string) {
	t.Helper()
	m := newTransport(t, h.opts)
	startErr := start(t, m)
	log, err := os.ReadFile(h.tools + "/log")
	if err := errors.Join(startErr, err, os.Remove(h.tools+"/log")); err != nil {
		t.Fatal(err)
	}
	return m.Stats().Upload, oneLine(string(log))
}

func TestIntegrationOneSessionVerifiesAndRunsTheBinary(t *testing.T) {
	t.Parallel()
	h := newLoggingHost(t)
	h.connect(t)
	if got, log := h.connect(t); log != "session hash" || got.Sent != 0 {
		t.Errorf("got %q and %+v, want one session, one hash and no upload", log, got)
	}
}

func TestIntegrationBitRotIsRepaired(t *testing.T) {
	t.Parallel()
	h := newLoggingHost(t)
	installed, _ := h.connect(t)
	fakeProgram(t, installed.Path, strings.Replace(smallSalvor, "# a", "# c", 1))
	if got, _ := h.connect(t); !got.Replaced {
		t.Errorf("the binary was not replaced: %+v", got)
	}
}

func TestIntegrationIdenticalBinaryIsReused(t *testing.T) {
	t.Parallel()
	for _, content := range []string{smallSalvor, strings.Replace(smallSalvor, "# a", "# c", 1)} {
		h := newLoggingHost(t)
		fakeProgram(t, h.tools+"/salvor", content)
		if got, _ := h.connect(t); (got.Sent == 0) != (content == smallSalvor) {
			t.Errorf("the host has %q: %+v", content, got)
		}
	}
}

// The session that verifies the binary and then runs it must behave like any other.
func TestIntegrationFirstSession(t *testing.T) {
	t.Parallel()
	h := newLoggingHost(t)
	h.connect(t)
	h.opts.Limits.Linger, h.opts.Limits.Grace = time.Millisecond, 200*time.Millisecond
	m := newTransport(t, h.opts)
	const script = `read -r line; echo "$line $0"; pwd; umask; grep SigIgn /proc/self/status; exec sleep 60 >&- 2>&-`
	var outputs []string
	var sessions []io.Closer
	for range 2 {
		s, err := m.Start(t.Context(), "sh", "-c", script, "a  '$b")
		if err != nil {
			t.Fatal(err)
		}
		_, writeErr := io.WriteString(s, "input\n")
		out, err := io.ReadAll(s)
		if err := errors.Join(writeErr, err); err != nil {
			t.Fatal(err)
		}
		outputs, sessions = append(outputs, string(out)), append(sessions, s)
	}
	if outputs[0] != outputs[1] || !strings.HasPrefix(outputs[0], "input a  '$b\n") || m.Stats().Connections != 1 {
		t.Errorf("got %q over %d connections, want the same output over one", outputs, m.Stats().Connections)
	}
	for _, s := range sessions {
		checkError(t, "close", s.Close(), nil, "was killed")
	}
	wait.For(t, "the connection to close", func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return len(m.conns) == 0
	})
}
