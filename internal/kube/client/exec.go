package client

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/gorilla/websocket"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// maxOutput is roughly how many bytes of a command's output are kept.
const maxOutput = 1 << 20

// Exec runs a command in a container of the Pod at the given API path, and returns its combined
// stdout and stderr. A nonzero exit code is an ExitError
// (k8s.io/apimachinery/pkg/util/remotecommand, v4.channel.k8s.io).
func (c *Client) Exec(ctx context.Context, pod, container string, command []string) (string, error) {
	query := url.Values{"command": command, "container": {container}, "stdout": {"true"}, "stderr": {"true"}}
	dialer := websocket.Dialer{TLSClientConfig: c.tls, Subprotocols: []string{"v4.channel.k8s.io"}, HandshakeTimeout: 20 * time.Second}
	conn, res, err := dialer.DialContext(ctx, "ws"+strings.TrimPrefix(c.url, "http")+pod+"/exec?"+query.Encode(), c.header())
	if res != nil {
		defer res.Body.Close()
		if body, _ := io.ReadAll(res.Body); err != nil {
			err = statusOf(res.StatusCode, body)
		}
	}
	if err != nil {
		return "", i18n.Errorf("exec: %w", err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	var out []byte
	for {
		const statusChannel = 3
		_, b, err := conn.ReadMessage()
		switch {
		case err != nil:
			return string(out), i18n.Errorf("exec ended without a result: %w", cmp.Or(ctx.Err(), err))
		case len(b) < 2:
		case b[0] == statusChannel:
			var s struct{ Status, Message string }
			if json.Unmarshal(b[1:], &s) != nil || s.Status != "Success" {
				return string(out), ExitError{s.Message}
			}
			return string(out), nil
		default:
			out = append(out[max(0, len(out)-maxOutput):], b[1:]...)
		}
	}
}

// ExitError reports that a command in a Pod failed.
type ExitError struct{ Message string }

func (e ExitError) Error() string { return e.Message }

func (c *Client) header() http.Header {
	h := http.Header{"User-Agent": {"salvor"}}
	if c.token != "" {
		h.Set("Authorization", "Bearer "+c.token)
	}
	return h
}

// GetText fetches a response that is not JSON, such as a Pod's web page through the API server's
// proxy. It does not follow redirects, so a Pod cannot send the client's credentials elsewhere.
func (c *Client) GetText(ctx context.Context, path string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.url+path, nil)
	if err != nil {
		return "", err
	}
	req.Header = c.header()
	res, err := c.http.Transport.RoundTrip(req)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	b, err := io.ReadAll(io.LimitReader(res.Body, 64*maxOutput))
	if res.StatusCode/100 != 2 {
		return "", statusOf(res.StatusCode, b)
	}
	return string(b), err
}

// List returns the objects in a collection, or nil if the API server does not serve it.
func (c *Client) List(ctx context.Context, path string) ([]map[string]any, error) {
	var l struct{ Items []map[string]any }
	if _, err := c.Do(ctx, http.MethodGet, path, nil, &l); !HasStatus(err, http.StatusNotFound) {
		return l.Items, err
	}
	return nil, nil
}
