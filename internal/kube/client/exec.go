package client

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"time"

	gorilla "github.com/gorilla/websocket"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/transport/websocket"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

const maxOutput = 1 << 20

// Exec runs a command in a container of the Pod at the given API path, and returns its combined
// stdout and stderr. A nonzero exit code is an ExitError
// (k8s.io/apimachinery/pkg/util/remotecommand, v4.channel.k8s.io).
func (c *Client) Exec(ctx context.Context, pod, container string, command []string) (string, error) {
	query := url.Values{"command": command, "container": {container}, "stdout": {"true"}, "stderr": {"true"}}
	conn, err := c.openStream(ctx, pod+"/exec?"+query.Encode())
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
		case len(b) < 2: // only the channel number, without data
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

func (c *Client) openStream(ctx context.Context, path string) (*gorilla.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second) // limits only the handshake
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.url+path, nil)
	if err != nil {
		return nil, err
	}
	upgrader := &websocket.RoundTripper{TLSConfig: c.transport.TLSClientConfig, Proxier: c.transport.Proxy}
	authenticated, err := rest.HTTPWrappersForConfig(c.config, upgrader)
	if err != nil {
		return nil, err
	}
	return websocket.Negotiate(authenticated, upgrader, req, "v4.channel.k8s.io")
}

// ExitError reports that a command in a Pod failed.
type ExitError struct{ Message string }

func (e ExitError) Error() string { return e.Message }
