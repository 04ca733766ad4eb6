package access

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io/fs"
	"net"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/net/netutil"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// DefaultAddress is a free port on the loopback interface.
const DefaultAddress = "127.0.0.1:0"

// socketPort is the local port to which links assume that a Unix socket is forwarded.
const socketPort = 7258

// maxConnections keeps file descriptors free for reaching the cluster. Further connections wait.
// A browser opens up to six.
const maxConnections = 256

var hostPattern = regexp.MustCompile(`^[\w.-]+$`)

// Endpoint says where to listen.
type Endpoint struct {
	// Address is HOST:PORT or unix:PATH.
	Address string
	// CertFile and KeyFile enable TLS.
	CertFile, KeyFile string
	// AllowHosts are further names under which browsers reach the console.
	AllowHosts []string
}

// Listener accepts the console's connections.
type Listener struct {
	net.Listener
	// URL is the scheme, host and port for links.
	URL url.URL
	// Hosts are the names for NewGuard.
	Hosts []string
}

// Validate checks the settings without opening anything.
func (e Endpoint) Validate() error {
	if (e.CertFile == "") != (e.KeyFile == "") {
		return i18n.Errorf("--tls-cert and --tls-key must be used together")
	}
	for _, name := range e.AllowHosts {
		if !hostPattern.MatchString(name) && net.ParseIP(name) == nil {
			return i18n.Errorf("invalid --allow-host %q: expected a host name or an IP address, without a scheme, port or wildcard", name)
		}
	}
	if e.socket() != "" {
		return nil
	}
	host, port, _ := net.SplitHostPort(e.Address)
	switch _, err := strconv.ParseUint(port, 10, 16); {
	case err != nil:
		return i18n.Errorf("invalid --listen %q: expected HOST:PORT or unix:PATH", e.Address)
	case !isLoopback(host) && e.CertFile == "":
		return i18n.WithHint(i18n.Errorf("%s is not a loopback address, so it requires TLS", e.Address),
			"pass --tls-cert and --tls-key, or listen on 127.0.0.1 and connect with `ssh -L`")
	case isWildcard(host) && len(e.AllowHosts) == 0:
		return i18n.WithHint(i18n.Errorf("%s has no host name for the console's links", e.Address),
			"pass the name in the certificate with --allow-host")
	}
	return nil
}

// socket returns the path of the Unix socket, or "". An abstract socket has no permissions, so it is invalid.
func (e Endpoint) socket() string {
	if path, ok := strings.CutPrefix(e.Address, "unix:"); ok && !strings.HasPrefix(path, "@") {
		return path
	}
	return ""
}

// Listen opens the endpoint.
func (e Endpoint) Listen(ctx context.Context) (*Listener, error) {
	if err := e.Validate(); err != nil {
		return nil, err
	}
	listener, host, port, err := e.open(ctx)
	if err != nil {
		return nil, i18n.WithHint(i18n.Errorf("start the console: %w", err), "choose another address with --listen")
	}
	listener = netutil.LimitListener(listener, maxConnections)
	l := &Listener{Listener: listener, URL: url.URL{Scheme: "http"}}
	for _, name := range e.AllowHosts {
		l.Hosts = append(l.Hosts, strings.ToLower(name))
	}
	if !isWildcard(host) {
		l.Hosts = append(l.Hosts, host)
	}
	if e.CertFile != "" {
		pair, err := tls.LoadX509KeyPair(e.CertFile, e.KeyFile)
		if err != nil {
			_ = listener.Close()
			return nil, i18n.Errorf("read --tls-cert %s and --tls-key %s: %w", e.CertFile, e.KeyFile, err)
		}
		l.Listener = tls.NewListener(listener, &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12})
		l.URL.Scheme, host = "https", l.Hosts[0]
	}
	l.URL.Host = net.JoinHostPort(host, strconv.Itoa(port))
	return l, nil
}

func (e Endpoint) open(ctx context.Context) (l net.Listener, host string, port int, err error) {
	if path := e.socket(); path != "" {
		l, err = listenUnix(ctx, path)
		return l, "localhost", socketPort, err
	}
	address := e.Address
	if port, ok := strings.CutPrefix(address, "localhost:"); ok { // a resolver could return any address
		address = "127.0.0.1:" + port
	}
	if l, err = new(net.ListenConfig).Listen(ctx, "tcp", address); err != nil {
		return nil, "", 0, err
	}
	return l, hostname(e.Address), l.Addr().(*net.TCPAddr).Port, nil
}

// listenUnix creates a socket that only this user can open. It replaces one that nothing listens on.
func listenUnix(ctx context.Context, path string) (net.Listener, error) {
	if info, err := os.Lstat(path); err == nil && info.Mode().Type() == fs.ModeSocket {
		if c, err := net.Dial("unix", path); err == nil {
			_ = c.Close()
		} else if errors.Is(err, syscall.ECONNREFUSED) {
			_ = os.Remove(path) // if this fails, so does Listen
		}
	}
	config := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		var chmodErr error // Linux creates the file with the mode of the socket
		err := c.Control(func(fd uintptr) { chmodErr = syscall.Fchmod(int(fd), 0o600) })
		return cmp.Or(err, chmodErr)
	}}
	return config.Listen(ctx, "unix", path)
}

// hostname drops the port, which differs from the listener's behind "ssh -L".
func hostname(hostPort string) string { return strings.ToLower((&url.URL{Host: hostPort}).Hostname()) }

func isLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

func isWildcard(host string) bool { return host == "" || net.ParseIP(host).IsUnspecified() }
