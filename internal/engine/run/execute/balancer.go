package execute

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/endpoint"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/proc"
	"github.com/salvor-project/salvor/internal/kube/client"
)

const balancerTimeout = 60 * time.Second

type awaitBalancer struct{ action.AwaitBalancer }

func (awaitBalancer) done(context.Context, Env) (action.State, any, error) {
	return action.No, nil, nil
}

func (a awaitBalancer) do(ctx context.Context, env Env, _ Progress) (any, error) {
	return env.checkBalancer(ctx, a.AwaitBalancer, balancerTimeout)
}

// checkBalancer opens connections until it has reached every API server. That is impossible if the
// load balancer uses source affinity or terminates TLS. The result then has a note, and the check
// passes as long as the API responds through the load balancer. A floating address leads to one API
// server, so the others are not waited for.
func (env Env) checkBalancer(ctx context.Context, a action.AwaitBalancer, limit time.Duration) (action.BalancerStatus, error) {
	n, err := env.node()
	if err != nil {
		return action.BalancerStatus{}, err
	}
	c, err := client.FromNode(n, a.URL)
	if err != nil {
		return action.BalancerStatus{}, err
	}
	defer c.Close()
	want, seen := map[string]bool{}, map[string]bool{} // sets of certificate digests
	out := action.BalancerStatus{SharedCertificate: env.Config.Embedded()}
	err = retry(ctx, limit, func(ctx context.Context) error {
		for _, u := range a.APIServers {
			// An API server that does not respond is reported by other checks.
			if digest, err := certificateDigest(ctx, u); err == nil {
				want[digest] = true
			}
		}
		if strings.HasPrefix(a.URL, "http://") {
			out.EndsTLS, out.Of = true, len(want)
			return checkReadyAnonymously(ctx, a.URL)
		}
		for range 2 * len(a.APIServers) { // two rounds of a round-robin balancer
			digest, err := certificateDigest(ctx, a.URL)
			switch {
			case err != nil:
				return err
			case want[digest]:
				seen[digest] = true
			default: // a certificate that no API server has
				out.EndsTLS = true
			}
		}
		out.Seen, out.Of = len(seen), len(want)
		if out.Seen < out.Of && !out.EndsTLS {
			if out.Floating = isFloating(ctx, n, a.URL); !out.Floating {
				return i18n.Errorf("reached only %d of %d API {server|servers}", out.Seen, out.Of)
			}
		}
		return checkReadyVia(ctx, c, a.URL)
	})
	switch {
	case err != nil && len(seen) > 0 && checkReadyVia(ctx, c, a.URL) == nil:
		out.Note = "the load balancer responds, but always routes this host to the same API servers"
	case err != nil:
		return out, i18n.Errorf("wait for load balancer %s: %w", a.URL, err)
	case out.EndsTLS:
		out.Note = "the load balancer terminates TLS, so the API servers behind it cannot be identified"
	}
	return out, nil
}

// isFloating reports whether kube-vip or keepalived on this host moves the address of a URL without
// balancing it, so that the API server of the holder answers there itself.
func isFloating(ctx context.Context, n cluster.Node, address string) bool {
	shared, sharedErr := url.Parse(address)
	own, ownErr := url.Parse(n.API)
	processes, err := proc.List(proc.Root)
	if cmp.Or(sharedErr, ownErr, err) != nil || shared.Port() != own.Port() || leavesPortToProxy(processes, own.Port()) {
		return false
	}
	addresses, _ := net.DefaultResolver.LookupHost(ctx, shared.Hostname()) // the name itself may still match
	return slices.ContainsFunc(node.VirtualIPs("", processes), func(v node.VirtualIP) bool {
		return !v.Balances && (v.Address == shared.Hostname() || slices.Contains(addresses, v.Address))
	})
}

// leavesPortToProxy reports whether an API server binds a port on a single address. A proxy can then listen
// on the same port of the virtual IP.
func leavesPortToProxy(processes []proc.Process, port string) bool {
	return slices.ContainsFunc(processes, func(p proc.Process) bool {
		if p.Name() != string(cluster.RoleAPIServer) {
			return false
		}
		flags := cmdline.Flags(p.Command[1:])
		return cmp.Or(flags["secure-port"], "6443") == port && !net.ParseIP(cmp.Or(flags["bind-address"], "::")).IsUnspecified()
	})
}

// checkReadyVia checks that the API is ready behind a load balancer. If the load balancer's
// certificate cannot be verified, the check is repeated without credentials.
func checkReadyVia(ctx context.Context, c *client.Client, address string) error {
	err := c.Ready(ctx)
	var authority x509.UnknownAuthorityError
	var name x509.HostnameError
	var invalid x509.CertificateInvalidError
	var status *client.StatusError
	switch {
	case errors.As(err, &authority), errors.As(err, &name), errors.As(err, &invalid):
		return checkReadyAnonymously(ctx, address)
	case errors.As(err, &status) && (status.Code == http.StatusUnauthorized || status.Code == http.StatusForbidden):
		return nil // the client certificate does not get past TLS termination
	}
	return err
}

// checkReadyAnonymously requests /readyz without credentials and without verifying the certificate.
// API servers allow that by default, and otherwise return 401 or 403, which also counts as a response.
func checkReadyAnonymously(ctx context.Context, address string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(address, "/")+"/readyz", nil)
	if err != nil {
		return err
	}
	web := http.Client{Transport: &http.Transport{DisableKeepAlives: true,
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS12}}} //nolint:gosec // no secrets are sent, and the response is not trusted
	res, err := web.Do(req)
	if err != nil {
		return err
	}
	if err := res.Body.Close(); err != nil {
		return err
	}
	switch res.StatusCode {
	case http.StatusOK, http.StatusUnauthorized, http.StatusForbidden:
		return nil
	}
	return &client.StatusError{Code: res.StatusCode, Message: "GET /readyz: " + res.Status}
}

// certificateDigest returns the digest of the certificate that an address serves. No data is sent, so
// the certificate is not verified.
func certificateDigest(ctx context.Context, raw string) (string, error) {
	e, err := endpoint.Parse(raw)
	if err != nil {
		return "", err
	}
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: 3 * time.Second},
		Config: &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS12, ServerName: e.Host}} //nolint:gosec // only reads the certificate
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	conn, err := dialer.DialContext(ctx, e.Network, e.Address)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	t, ok := conn.(*tls.Conn)
	if !ok || len(t.ConnectionState().PeerCertificates) == 0 {
		return "", i18n.Errorf("the server presented no certificate")
	}
	sum := sha256.Sum256(t.ConnectionState().PeerCertificates[0].Raw)
	return hex.EncodeToString(sum[:]), nil
}
