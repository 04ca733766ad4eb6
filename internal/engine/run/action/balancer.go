package action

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
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/proc"
	"github.com/salvor-project/salvor/internal/kube/client"
)

const balancerTimeout = 60 * time.Second

// BalancerStatus is the result of AwaitBalancer.
type BalancerStatus struct {
	// Seen is the number of API servers that were reached through the load balancer.
	Seen int `json:"seen"`
	Of   int `json:"of"`
	// EndsTLS is true if the load balancer terminates TLS, so the API server behind it cannot be
	// identified.
	EndsTLS bool   `json:"endsTLS,omitempty"`
	Note    string `json:"note,omitempty"`
	// SharedCertificate is true if the API servers cannot be told apart, because they have one certificate.
	SharedCertificate bool `json:"sharedCertificate,omitempty"`
	// Floating is true if the address is a virtual IP that leads only to the API server of the host that holds it.
	Floating bool `json:"floating,omitempty"`
}

// KindAwaitBalancer is the Kind of AwaitBalancer.
const KindAwaitBalancer Kind = "await-balancer"

// AwaitBalancer waits, on the step's host, until the load balancer responds and has routed to each
// of the API servers, which are identified by their certificates. A load balancer that terminates
// TLS only has to respond.
type AwaitBalancer struct {
	URL        string   `json:"url"`
	APIServers []string `json:"apiServers"`
}

// Kind implements Action.
func (AwaitBalancer) Kind() Kind { return KindAwaitBalancer }

// Risk implements Action.
func (AwaitBalancer) Risk() Risk { return RiskNone }

// Traits implements Action.
func (AwaitBalancer) Traits() Traits {
	return Traits{Queries: cluster.RoleAPIServer, Optional: AlwaysOptional}
}

// Text implements Action.
func (a AwaitBalancer) Text() i18n.Text {
	return i18n.New("action.await-balancer",
		"Wait until the load balancer %s reaches {2:|all }%d API {server|servers}", a.URL, len(a.APIServers))
}

func (a AwaitBalancer) adapt(host string, l Remaining) (Action, string) {
	a.APIServers = l.apiURLs()
	return a, l.apiHost(host)
}

func (AwaitBalancer) done(context.Context, Env) (State, any, error) { return No, nil, nil }

func (a AwaitBalancer) do(ctx context.Context, env Env, _ Progress) (any, error) {
	return env.checkBalancer(ctx, a, balancerTimeout)
}

// checkBalancer opens connections until it has reached every API server. That is impossible if the
// load balancer uses source affinity or terminates TLS. The result then has a note, and the check
// passes as long as the API responds through the load balancer. A floating address leads to one API
// server, so the others are not waited for.
func (env Env) checkBalancer(ctx context.Context, a AwaitBalancer, limit time.Duration) (BalancerStatus, error) {
	n, err := env.node()
	if err != nil {
		return BalancerStatus{}, err
	}
	c, err := client.FromNode(n, a.URL)
	if err != nil {
		return BalancerStatus{}, err
	}
	defer c.Close()
	want, seen := map[string]bool{}, map[string]bool{} // sets of certificate digests
	out := BalancerStatus{SharedCertificate: env.Config.Embedded()}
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
