// Package client talks to a running Kubernetes API server. Package kube reads what that server
// stores in etcd.
package client

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Client is a minimal HTTPS and JSON client for one API server, with the credentials from a
// kubeconfig. It never exposes them.
type Client struct {
	url   string
	token string
	tls   *tls.Config
	http  *http.Client
	// caPEM holds the trusted CA certificates.
	caPEM []byte
}

// Open returns a client for the API server at url, with the credentials from a kubeconfig. An empty
// url means the server in the kubeconfig. Exec credential plugins are not supported.
func Open(kubeconfig, url string) (*Client, error) {
	b, err := os.ReadFile(kubeconfig)
	if err != nil {
		return nil, i18n.Errorf("read kubeconfig: %w", err)
	}
	c, err := open(kubeconfig, b, url)
	if err != nil {
		return nil, i18n.Errorf("read kubeconfig %s: %w", kubeconfig, err)
	}
	return c, nil
}

// credentials is the part of a kubeconfig that Open needs
// (k8s.io/client-go/tools/clientcmd/api/v1).
type credentials struct {
	CurrentContext string `yaml:"current-context"`
	Contexts       []struct {
		Name    string `yaml:"name"`
		Context struct {
			Cluster string `yaml:"cluster"`
			User    string `yaml:"user"`
		} `yaml:"context"`
	} `yaml:"contexts"`
	Clusters []struct {
		Name    string `yaml:"name"`
		Cluster struct {
			Server string `yaml:"server"`
			CA     string `yaml:"certificate-authority"`
			CAData string `yaml:"certificate-authority-data"`
		} `yaml:"cluster"`
	} `yaml:"clusters"`
	Users []struct {
		Name string `yaml:"name"`
		User struct {
			Cert      string `yaml:"client-certificate"`
			CertData  string `yaml:"client-certificate-data"`
			Key       string `yaml:"client-key"`
			KeyData   string `yaml:"client-key-data"`
			Token     string `yaml:"token"`
			TokenFile string `yaml:"tokenFile"`
			Exec      any    `yaml:"exec"`
		} `yaml:"user"`
	} `yaml:"users"`
}

func open(path string, b []byte, url string) (*Client, error) {
	var k credentials
	if err := yaml.Unmarshal(b, &k); err != nil {
		return nil, err
	}
	var cluster, user string
	for _, c := range k.Contexts {
		if c.Name == k.CurrentContext {
			cluster, user = c.Context.Cluster, c.Context.User
		}
	}
	if cluster == "" {
		return nil, i18n.Errorf("no valid current-context is set")
	}
	c := &Client{url: strings.TrimSuffix(url, "/")}
	conf := &tls.Config{MinVersion: tls.VersionTLS12}
	for _, x := range k.Clusters {
		if x.Name != cluster {
			continue
		}
		if c.url == "" {
			c.url = strings.TrimSuffix(x.Cluster.Server, "/")
		}
		ca, err := inlineOrFile(path, x.Cluster.CAData, x.Cluster.CA)
		if err != nil {
			return nil, i18n.Errorf("read certificate-authority: %w", err)
		}
		if c.caPEM = ca; len(ca) > 0 {
			conf.RootCAs = x509.NewCertPool()
			if !conf.RootCAs.AppendCertsFromPEM(ca) {
				return nil, i18n.Errorf("invalid PEM in certificate-authority")
			}
		}
	}
	for _, x := range k.Users {
		if x.Name != user {
			continue
		}
		u := x.User
		if u.Exec != nil {
			return nil, i18n.Errorf("exec credential plugins are not supported: use a kubeconfig with a client certificate, such as admin.conf")
		}
		token, err := inlineOrFile(path, "", u.TokenFile)
		if err != nil {
			return nil, i18n.Errorf("read tokenFile: %w", err)
		}
		if c.token = strings.TrimSpace(u.Token + string(token)); c.token != "" {
			break
		}
		cert, cerr := inlineOrFile(path, u.CertData, u.Cert)
		key, kerr := inlineOrFile(path, u.KeyData, u.Key)
		if err := errors.Join(cerr, kerr); err != nil {
			return nil, i18n.Errorf("load client certificate: %w", err)
		}
		pair, err := tls.X509KeyPair(cert, key)
		if err != nil {
			return nil, i18n.Errorf("load client certificate: %w", err)
		}
		conf.Certificates = []tls.Certificate{pair}
	}
	c.tls = conf
	c.http = &http.Client{Transport: &http.Transport{TLSClientConfig: conf, TLSHandshakeTimeout: 5 * time.Second, MaxIdleConns: 2, IdleConnTimeout: 20 * time.Second}}
	return c, nil
}

// inlineOrFile returns the base64-decoded data if it is set, or else the contents of file, which is
// relative to the kubeconfig at path.
func inlineOrFile(path, data, file string) ([]byte, error) {
	switch {
	case data != "":
		return base64.StdEncoding.DecodeString(data)
	case file == "":
		return nil, nil
	case !filepath.IsAbs(file):
		file = filepath.Join(filepath.Dir(path), file)
	}
	return os.ReadFile(file)
}

// WithToken returns a client for the same API server that authenticates with token instead.
func (c *Client) WithToken(token string) *Client {
	conf := c.tls.Clone()
	conf.Certificates = nil
	return &Client{url: c.url, token: token, tls: conf, http: &http.Client{Transport: &http.Transport{TLSClientConfig: conf}}}
}

// Close closes idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// StatusError is an error response from an API server.
type StatusError struct {
	Code   int
	Reason string
	// Message is the API server's message.
	Message string
	// Fields lists the object's invalid fields, if the response names them.
	Fields []string
}

// Error returns the status code and the message.
func (e *StatusError) Error() string { return e.Text().String() }

// Text returns the translatable message.
func (e *StatusError) Text() i18n.Text { return i18n.Textf("status %d: %s", e.Code, e.Message) }

// Answered returns the HTTP status code and the reason from the Status object. The reason is empty
// if the response had no such object.
func (e *StatusError) Answered() (status int, reason string) { return e.Code, e.Reason }

// Do sends a request and decodes the response into out, which may be nil. body, if not nil, is sent
// as JSON.
func (c *Client) Do(ctx context.Context, method, path string, body, out any) (http.Header, error) {
	return c.send(ctx, method, path, "application/json", body, out)
}

// Raw returns the undecoded response to a GET request, which must be JSON.
func (c *Client) Raw(ctx context.Context, path, accept string) ([]byte, error) {
	var b json.RawMessage
	_, err := c.send(ctx, http.MethodGet, path, accept, nil, &b)
	return b, err
}

func (c *Client) send(ctx context.Context, method, path, accept string, body, out any) (http.Header, error) {
	content := "application/json"
	if method == http.MethodPatch {
		content = "application/merge-patch+json"
	}
	return c.sendAs(ctx, method, path, accept, content, body, out)
}

// busyTries is how many times a write is attempted while the API server responds with 429.
const busyTries = 10

// sendAs sends a request, and retries a write that was rejected with 429, which is safe because it
// had no effect. Reads are not retried, because a diagnosis needs to see that the server is
// overloaded.
func (c *Client) sendAs(ctx context.Context, method, path, accept, content string, body, out any) (http.Header, error) {
	for try := 1; ; try++ {
		header, err := c.sendOnce(ctx, method, path, accept, content, body, out)
		if method == http.MethodGet || try == busyTries || !HasStatus(err, http.StatusTooManyRequests) {
			return header, err
		}
		seconds, _ := strconv.Atoi(header.Get("Retry-After"))
		select {
		case <-time.After(time.Duration(min(max(seconds, 1), 10)) * time.Second):
		case <-ctx.Done():
			return header, err
		}
	}
}

func (c *Client) sendOnce(ctx context.Context, method, path, accept, content string, body, out any) (http.Header, error) {
	var in io.Reader
	if body != nil {
		b, err := json.Marshal(body)
		if err != nil {
			return nil, i18n.Errorf("%s %s: %w", method, path, err)
		}
		in = bytes.NewReader(b)
	}
	req, err := http.NewRequestWithContext(ctx, method, c.url+path, in)
	if err != nil {
		return nil, i18n.Errorf("%s %s: %w", method, path, err)
	}
	req.Header = c.header()
	req.Header.Set("Accept", accept)
	if body != nil {
		req.Header.Set("Content-Type", content)
	}
	res, err := c.http.Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	b, err := io.ReadAll(io.LimitReader(res.Body, 64<<20))
	if err != nil {
		return nil, i18n.Errorf("%s %s: %w", method, path, err)
	}
	if res.StatusCode/100 != 2 {
		return res.Header, i18n.Errorf("%s %s: %w", method, path, statusOf(res.StatusCode, b))
	}
	if out == nil || len(b) == 0 {
		return res.Header, nil
	}
	if err := decodeResponse(b, out); err != nil {
		return res.Header, i18n.Errorf("%s %s: decode response: %w", method, path, err)
	}
	return res.Header, nil
}

// decodeResponse decodes a response. In untyped objects integers become int64, as in the API
// server: float64 would change those above 2^53. Structs keep encoding/json, which matches
// field names without regard to case.
func decodeResponse(b []byte, out any) error {
	if _, untyped := out.(*map[string]any); untyped {
		return utiljson.Unmarshal(b, out)
	}
	return json.Unmarshal(b, out)
}

func statusOf(code int, body []byte) error {
	e := &StatusError{Code: code}
	var s struct {
		Reason, Message string
		Details         struct{ Causes []struct{ Field string } }
	}
	if json.Unmarshal(body, &s) == nil && s.Message != "" {
		e.Reason, e.Message = s.Reason, s.Message
		for _, c := range s.Details.Causes {
			if c.Field != "" {
				e.Fields = append(e.Fields, c.Field)
			}
		}
		return e
	}
	// /readyz reports each check on its own line.
	var failed []string
	for line := range strings.Lines(string(body)) {
		if name, ok := strings.CutPrefix(strings.TrimSpace(line), "[-]"); ok {
			name, _, _ = strings.Cut(name, " ")
			failed = append(failed, name)
		}
	}
	e.Message = "failing: " + strings.Join(failed, ", ")
	if len(failed) == 0 {
		e.Message = strings.TrimSpace(string(body[:min(len(body), 200)]))
	}
	return e
}

// Ready returns nil if the API server is ready, or else an error that names the failing checks.
func (c *Client) Ready(ctx context.Context) error {
	_, err := c.Do(ctx, http.MethodGet, "/readyz?verbose", nil, nil)
	var wrong *json.SyntaxError
	if errors.As(err, &wrong) {
		return nil
	}
	return err
}

// TrustedCAs returns the CA certificates of a kubeconfig's current context, in PEM.
func TrustedCAs(path string) ([]byte, error) {
	c, err := Open(path, "")
	if err != nil {
		return nil, err
	}
	return c.caPEM, nil
}
