package action

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/endpoint"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
)

// balancerLimit is how long a load balancer may take to count all API servers
// as alive.
const balancerLimit = 60 * time.Second

// Balanced is the result of AwaitBalancer.
type Balanced struct {
	// Seen counts the API servers that connections to the load balancer led to.
	Seen int `json:"seen"`
	Of   int `json:"of"`
	// EndsTLS tells that the load balancer shows a certificate of its own, so
	// that nobody can tell which API server is behind it.
	EndsTLS bool   `json:"endsTLS,omitempty"`
	Note    string `json:"note,omitempty"`
}

// KindAwaitBalancer names AwaitBalancer.
const KindAwaitBalancer Kind = "await-balancer"

// AwaitBalancer waits, from the step's host, until the load balancer answers
// and has led to every one of these API servers, which it is told by the
// certificates that they serve. Of one that ends TLS itself only the answer is
// wanted.
type AwaitBalancer struct {
	URL        string   `json:"url"`
	APIServers []string `json:"apiServers"`
}

// Kind implements Action.
func (AwaitBalancer) Kind() Kind { return KindAwaitBalancer }

// Risk implements Action.
func (AwaitBalancer) Risk() Risk { return RiskNone }

// Traits implements Action.
func (AwaitBalancer) Traits() Traits { return Traits{Asks: cluster.RoleAPIServer, Spare: Dispensable} }

// Text implements Action.
func (a AwaitBalancer) Text() i18n.Text {
	return i18n.New("action.await-balancer", a.URL, len(a.APIServers))
}

func (a AwaitBalancer) with(host string, l Left) (Action, string) {
	a.APIServers, host = l.urls(host)
	return a, host
}

// done: what it waits for is true only at the time.
func (AwaitBalancer) done(context.Context, Env) (State, any, error) { return No, nil, nil }

func (a AwaitBalancer) do(ctx context.Context, env Env, _ Progress) (any, error) {
	out, err := env.balance(ctx, a, balancerLimit)
	if err != nil {
		return nil, err
	}
	return out, nil
}

// balance opens connections until every API server was met. One that sends this
// machine always to the same one cannot be tested so, nor one that ends TLS
// itself: that is said, and is no failure while the API answers through it.
func (env Env) balance(ctx context.Context, a AwaitBalancer, limit time.Duration) (Balanced, error) {
	n, err := env.node()
	if err != nil {
		return Balanced{}, err
	}
	c, err := kube.Open(n.Kubeconfig, a.URL)
	if err != nil {
		return Balanced{}, err
	}
	defer c.Close()
	want, seen := map[string]bool{}, map[string]bool{}
	var out Balanced
	err = until(ctx, limit, func(ctx context.Context) error {
		for _, u := range a.APIServers {
			// One that does not answer is its own matter.
			if digest, err := shown(ctx, u); err == nil {
				want[digest] = true
			}
		}
		if strings.HasPrefix(a.URL, "http://") {
			out.EndsTLS, out.Of = true, len(want)
			return anonymous(ctx, a.URL)
		}
		for range 2 * len(a.APIServers) {
			digest, err := shown(ctx, a.URL)
			switch {
			case err != nil:
				return err
			case want[digest]:
				seen[digest] = true
			default:
				out.EndsTLS = true
			}
		}
		if out.Seen, out.Of = len(seen), len(want); out.Seen < out.Of && !out.EndsTLS {
			return i18n.Errorf("it has led to %d of %d API servers", out.Seen, out.Of)
		}
		return through(ctx, c, a.URL)
	})
	switch {
	case err != nil && len(seen) > 0 && through(ctx, c, a.URL) == nil:
		out.Note = "it answers, and leads this machine always to the same API servers"
	case err != nil:
		return out, i18n.Errorf("await load balancer %s: %w", a.URL, err)
	case out.EndsTLS:
		out.Note = "it answers with a certificate that is none of the API servers': which of them it leads to cannot be told"
	}
	return out, nil
}

// through asks whether the API is ready behind a load balancer. One whose
// certificate is of another authority is asked without credentials.
func through(ctx context.Context, c *kube.Client, address string) error {
	err := c.Ready(ctx)
	var authority x509.UnknownAuthorityError
	var name x509.HostnameError
	var invalid x509.CertificateInvalidError
	var status *kube.StatusError
	switch {
	case errors.As(err, &authority), errors.As(err, &name), errors.As(err, &invalid):
		return anonymous(ctx, address)
	case errors.As(err, &status) && (status.Code == http.StatusUnauthorized || status.Code == http.StatusForbidden):
		return nil // the client's certificate ends where TLS does
	}
	return err
}

// anonymous asks for readiness without credentials and without belief in the
// certificate: an answer is all that is wanted. API servers give one to
// everybody unless told not to, and refuse by 401 or 403 then.
func anonymous(ctx context.Context, address string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(address, "/")+"/readyz", nil)
	if err != nil {
		return err
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true,
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS12}}} //nolint:gosec // nothing secret is sent, nothing is believed
	res, err := client.Do(req)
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
	return &kube.StatusError{Code: res.StatusCode, Message: "the load balancer answers /readyz with " + res.Status}
}

// shown gives the digest of the certificate that an address serves. Nothing is
// sent, so nothing is verified.
func shown(ctx context.Context, raw string) (string, error) {
	e, err := endpoint.Parse(raw)
	if err != nil {
		return "", err
	}
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: 3 * time.Second},
		Config: &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS12, ServerName: e.Host}} //nolint:gosec // only looks
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	conn, err := dialer.DialContext(ctx, e.Network, e.Address)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	t, ok := conn.(*tls.Conn)
	if !ok || len(t.ConnectionState().PeerCertificates) == 0 {
		return "", i18n.Errorf("it shows no certificate")
	}
	sum := sha256.Sum256(t.ConnectionState().PeerCertificates[0].Raw)
	return hex.EncodeToString(sum[:]), nil
}
