// Package endpoint converts etcd and API server URLs to addresses that can be dialed.
package endpoint

import (
	"context"
	"net"
	"net/url"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Endpoint is the network address of an etcd or API server URL.
type Endpoint struct {
	// Network and Address are for net.Dial.
	Network, Address string
	// Host is a name or an IP address, without brackets; empty for a socket.
	Host string
	TLS  bool
}

// Parse parses an http or https URL, or one of etcd's unix and unixs URLs. The port defaults to that
// of the scheme.
func Parse(raw string) (Endpoint, error) {
	u, err := url.Parse(strings.TrimSpace(raw))
	if err != nil {
		return Endpoint{}, err
	}
	e := Endpoint{Network: "tcp", Address: u.Host, Host: u.Hostname(), TLS: strings.HasSuffix(u.Scheme, "s")}
	defaultPort := "80"
	switch u.Scheme {
	case "unix", "unixs":
		return Endpoint{Network: "unix", Address: u.Host + u.Path, TLS: e.TLS}, nil
	case "https":
		defaultPort = "443"
	case "http":
	default:
		return Endpoint{}, i18n.Errorf("invalid URL %q: it must begin with http:// or https://", raw)
	}
	if e.Host == "" {
		return Endpoint{}, i18n.Errorf("the URL has no host: %s", raw)
	}
	if u.Port() == "" {
		e.Address = net.JoinHostPort(e.Host, defaultPort)
	}
	return e, nil
}

// Accepts reports whether the endpoint accepts a connection within limit. It sends nothing.
func (e Endpoint) Accepts(ctx context.Context, limit time.Duration) bool {
	conn, err := (&net.Dialer{Timeout: limit}).DialContext(ctx, e.Network, e.Address)
	if err != nil {
		return false
	}
	_ = conn.Close()
	return true
}

// Accepting returns the address of the first URL that accepts a connection, or "" if none does.
func Accepting(ctx context.Context, urls []string, limit time.Duration) string {
	for _, raw := range urls {
		if e, err := Parse(raw); err == nil && e.Accepts(ctx, limit) {
			return e.Address
		}
	}
	return ""
}
