// Package endpoint tells where a URL leads: what to dial, and which machine that is.
package endpoint

import (
	"context"
	"errors"
	"net"
	"net/url"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Endpoint is what a URL of etcd or of an API server leads to.
type Endpoint struct {
	// Network and Address are for net.Dial.
	Network, Address string
	// Host is a name or an IP address, without brackets; empty for a socket.
	Host string
	TLS  bool
}

// Parse reads http, https and etcd's unix and unixs URLs. A URL without a port leads to
// its scheme's usual one.
func Parse(raw string) (Endpoint, error) {
	u, err := url.Parse(strings.TrimSpace(raw))
	if err != nil {
		return Endpoint{}, err
	}
	e := Endpoint{Network: "tcp", Address: u.Host, Host: u.Hostname(), TLS: strings.HasSuffix(u.Scheme, "s")}
	usual := "80"
	switch u.Scheme {
	case "unix", "unixs":
		return Endpoint{Network: "unix", Address: u.Host + u.Path, TLS: e.TLS}, nil
	case "https":
		usual = "443"
	case "http":
	default:
		return Endpoint{}, i18n.Errorf("%q is no URL that begins with http:// or https://", raw)
	}
	if e.Host == "" {
		return Endpoint{}, errors.New("the URL names no host: " + raw)
	}
	if u.Port() == "" {
		e.Address = net.JoinHostPort(e.Host, usual)
	}
	return e, nil
}

// Accepts tells whether somebody accepts a connection within limit. Nothing is sent.
func (e Endpoint) Accepts(ctx context.Context, limit time.Duration) bool {
	conn, err := (&net.Dialer{Timeout: limit}).DialContext(ctx, e.Network, e.Address)
	if err != nil {
		return false
	}
	_ = conn.Close()
	return true
}

// Accepting gives the address of the first of the URLs that accepts a connection; empty
// when none does.
func Accepting(ctx context.Context, urls []string, limit time.Duration) string {
	for _, raw := range urls {
		if e, err := Parse(raw); err == nil && e.Accepts(ctx, limit) {
			return e.Address
		}
	}
	return ""
}
