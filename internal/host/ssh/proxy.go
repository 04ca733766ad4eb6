package ssh

import (
	"cmp"
	"context"
	"io"
	"net"
	"os"
	"os/exec"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// program is a local process that carries a connection: a ProxyCommand, or the system's ssh. The
// embedded Conn is its standard input and output, so it also ends when Salvor is killed.
type program struct {
	net.Conn
	stderr transport.Tail
	stop   context.CancelFunc
	exited chan struct{}
	err    error // written before exited is closed
}

// startProgram starts a program that ignores Ctrl-C, because an interrupted command still needs its
// connections to stop in order.
func startProgram(args ...string) (*program, error) {
	ctx, stop := context.WithCancel(context.Background())
	near, far := net.Pipe()
	p := &program{Conn: near, stop: stop, exited: make(chan struct{})}
	cmd := exec.CommandContext(ctx, "/bin/sh", append([]string{"-c", `trap "" INT; exec "$@"`, "sh"}, args...)...)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = far, &p.stderr, time.Second
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGHUP) }
	stdin, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		stop()
		return nil, err
	}
	go func() {
		_, _ = io.Copy(stdin, far)
		_ = stdin.Close()
	}()
	go func() {
		p.err = cmd.Wait()
		close(p.exited)
		_ = far.Close()
	}()
	return p, nil
}

// startProxy runs a ProxyCommand in the user's shell, as ssh does.
func startProxy(command string) (net.Conn, error) {
	return startProgram(cmp.Or(os.Getenv("SHELL"), "/bin/sh"), "-c", "exec "+command)
}

// RemoteAddr returns an unspecified TCP address. The host key check needs one, but uses the host's name.
func (*program) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4zero} }

// Close ends the program without waiting for it.
func (p *program) Close() error {
	p.stop()
	return p.Conn.Close()
}

// failure returns the exit status and the error output, or nil if the program is still running.
func (p *program) failure() error {
	select {
	case <-p.exited:
		return i18n.Errorf("%w: output: %q", cmp.Or(p.err, io.EOF), p.stderr.String())
	default:
		return nil
	}
}

// errProxy indicates that a ProxyCommand exited before the host had sent anything.
var errProxy = i18n.Errorf("its ProxyCommand failed")

// explainProxy replaces the error of a handshake if the cause is a ProxyCommand.
func (c *conn) explainProxy(address string, err error) error {
	p, isProxy := c.wire.Conn.(*program)
	if !isProxy || c.wire.spoke.Load() || p.failure() == nil {
		return err
	}
	return i18n.Errorf("connect to %s: %w: %w", address, errProxy, p.failure())
}
