package client

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/endpoint"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// ProbeResult is the result of probing an API server, layer by layer.
type ProbeResult struct {
	// TCP, TLS and HTTP report which layers worked. Err is the error from the first one that failed.
	TCP, TLS, HTTP bool
	Err            error
	// Served is the server's leaf certificate, or nil if the TLS handshake failed.
	Served *x509.Certificate
	// Live and Ready are the responses from /livez and /readyz. If one is nil, LiveErr or ReadyErr
	// says why.
	Live, Ready       *Health
	LiveErr, ReadyErr error
	// RefusedStatus is the status code of a response that does not indicate health, such as 401, or else 0.
	RefusedStatus int
	// Version is the server's gitVersion, if it reported one.
	Version string
	// Provisional is set if the probe had not finished. See PendingProbe.Provisional.
	Provisional bool

	// identity is the client certificate to offer, if any.
	identity []tls.Certificate
}

// Health is the response from a health endpoint.
type Health struct {
	Status int
	Failed []string
	Passed int
}

// OK reports whether all checks passed.
func (h Health) OK() bool { return h.Status == http.StatusOK && len(h.Failed) == 0 }

// Probe checks an API server's health. It sends no credentials and does not verify the server's
// certificate, so it also works when certificates have expired. ctx limits the total time.
func Probe(ctx context.Context, raw string) ProbeResult { return StartProbe(ctx, raw).Result() }

// Readiness requests /readyz with the client's credentials and proxy. A response that does not
// indicate health, such as 401, is a StatusError.
func (c *Client) Readiness(ctx context.Context) (Health, error) {
	res, err := c.start(ctx, request{method: http.MethodGet, path: "/readyz?verbose"})
	if err != nil {
		return Health{}, err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(io.LimitReader(res.Body, 1<<20))
	if err == nil && res.StatusCode/100 == 4 {
		err = newStatusError(res.StatusCode, body)
	}
	return *parseChecks(res.StatusCode, string(body)), err
}

// probe connects to the server at raw, and calls query with the connection. It calls progress after
// each layer that works.
func probe(ctx context.Context, raw string, identity []tls.Certificate, progress func(ProbeResult), query func(*ProbeResult, context.Context, *tls.Conn, endpoint.Endpoint)) ProbeResult {
	e, err := endpoint.Parse(raw)
	if err != nil || e.Network != "tcp" || !e.TLS {
		return ProbeResult{Err: i18n.Errorf("probe %q: not an https URL", raw)}
	}
	p := ProbeResult{identity: identity}
	client, err := p.connect(ctx, e, progress)
	if err != nil {
		p.Err = err
		return p
	}
	defer client.Close()
	query(&p, ctx, client, e)
	return p
}

// connect opens a TCP connection, performs the TLS handshake, and records which steps succeeded.
func (p *ProbeResult) connect(ctx context.Context, e endpoint.Endpoint, progress func(ProbeResult)) (*tls.Conn, error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", e.Address)
	if err != nil {
		return nil, err
	}
	p.TCP = true
	progress(*p)
	client := tls.Client(conn, &tls.Config{
		ServerName:         e.Host,
		InsecureSkipVerify: true, // safe because the probe sends no secret and trusts nothing it receives
		Certificates:       p.identity,
		MinVersion:         tls.VersionTLS12,
		NextProtos:         []string{"http/1.1"},
	})
	if err := client.HandshakeContext(ctx); err != nil {
		_ = conn.Close()
		return nil, i18n.Errorf("TLS handshake: %w", err)
	}
	p.TLS = true
	progress(*p)
	if certs := client.ConnectionState().PeerCertificates; len(certs) > 0 {
		p.Served = certs[0]
	}
	if at, ok := ctx.Deadline(); ok {
		_ = client.SetDeadline(at)
	}
	return client, nil
}

// queryHealth requests /livez and /readyz concurrently on separate connections, because each takes
// two seconds or more when etcd is down. It then requests /version.
func (p *ProbeResult) queryHealth(ctx context.Context, conn *tls.Conn, e endpoint.Endpoint) {
	second := ProbeResult{identity: p.identity} // discarded: p already records the connection's layers
	var ready *Health
	var readyErr error
	done := make(chan struct{})
	go func() {
		defer close(done)
		other, err := second.connect(ctx, e, func(ProbeResult) {})
		if err != nil {
			readyErr = err
			return
		}
		defer other.Close()
		ready, readyErr = parseHealth(getOnConn(ctx, other, bufio.NewReader(other), e.Address, "/readyz?verbose"))
	}()
	in := bufio.NewReader(conn)
	p.Live, p.LiveErr = parseHealth(getOnConn(ctx, conn, in, e.Address, "/livez?verbose"))
	<-done
	p.Ready, p.ReadyErr = ready, readyErr
	var refused *noHealthError
	if errors.As(p.ReadyErr, &refused) || errors.As(p.LiveErr, &refused) {
		p.RefusedStatus = refused.status
	}
	p.HTTP = p.Live != nil || p.Ready != nil || p.RefusedStatus != 0
	if !p.HTTP {
		p.Err = p.LiveErr
		return
	}
	if p.LiveErr != nil && !errors.As(p.LiveErr, &refused) {
		return // the connection is no longer usable
	}
	p.queryVersion(ctx, conn, in, e.Address)
}

// queryVersion records the server's version, if it reports one.
func (p *ProbeResult) queryVersion(ctx context.Context, conn *tls.Conn, in *bufio.Reader, address string) {
	if status, body, err := getOnConn(ctx, conn, in, address, "/version"); err == nil && status == http.StatusOK {
		var v struct {
			GitVersion string `json:"gitVersion"`
		}
		if json.Unmarshal([]byte(body), &v) == nil {
			p.Version = v.GitVersion
		}
	}
}

func getOnConn(ctx context.Context, conn net.Conn, in *bufio.Reader, host, path string) (int, string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+host+path, nil)
	if err != nil {
		return 0, "", err
	}
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Now()) })()
	req.Header.Set("User-Agent", "salvor")
	if err := req.Write(conn); err != nil {
		return 0, "", err
	}
	res, err := http.ReadResponse(in, req)
	if err != nil {
		return 0, "", err
	}
	defer res.Body.Close()
	b, err := io.ReadAll(io.LimitReader(res.Body, 1<<20))
	return res.StatusCode, string(b), err
}

// noHealthError reports an HTTP response that does not indicate the server's health.
type noHealthError struct{ status int }

func (r *noHealthError) Error() string { return r.Text().String() }

func (r *noHealthError) Text() i18n.Text {
	return i18n.Textf("the server responded with status %d and did not report its health", r.status)
}

// parseHealth interprets the result of requesting a health endpoint, and passes its error on.
func parseHealth(status int, body string, err error) (*Health, error) {
	switch {
	case err != nil:
		return nil, err
	case status == http.StatusUnauthorized, status == http.StatusForbidden, status == http.StatusNotFound,
		status == http.StatusTooManyRequests, status == http.StatusBadRequest:
		return nil, &noHealthError{status}
	}
	return parseChecks(status, body), nil
}

// parseChecks parses the verbose response of a health endpoint, which has a line for each check.
func parseChecks(status int, body string) *Health {
	h := &Health{Status: status}
	for line := range strings.Lines(body) {
		line = strings.TrimSpace(line)
		switch {
		case strings.HasPrefix(line, "[+]"):
			h.Passed++
		case strings.HasPrefix(line, "[-]"):
			name, _, _ := strings.Cut(strings.TrimPrefix(line, "[-]"), " ")
			h.Failed = append(h.Failed, name)
		}
	}
	return h
}
