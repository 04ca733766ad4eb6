package operate

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/endpoint"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/host/node"
)

// AwaitPeers waits until the member responds on a peer port, its process exits, or limit has
// passed. It reports whether the port responds. etcd opens the port long before it responds there,
// which it does only after it has loaded its data and, with --initial-corrupt-check, asked every
// peer for its hash.
func AwaitPeers(ctx context.Context, m cluster.Member, limit time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for range wait.Every(ctx, 2*pollInterval) {
		for _, raw := range m.PeerURLs {
			if e, err := endpoint.Parse(raw); err == nil && answersPeers(ctx, e) {
				return true
			}
		}
		if f, err := node.Process(m); err == nil && !f.Running {
			return false
		}
	}
	return false
}

// answersPeers reports whether a peer port responds. Any response counts, including a TLS alert
// about the missing client certificate.
func answersPeers(ctx context.Context, e endpoint.Endpoint) bool {
	dialer := net.Dialer{Timeout: time.Second}
	conn, err := dialer.DialContext(ctx, e.Network, e.Address)
	if err != nil {
		return false
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Second))
	if e.TLS {
		// No secrets are sent, and the response is not trusted.
		err := tls.Client(conn, &tls.Config{InsecureSkipVerify: true}).HandshakeContext(ctx) //nolint:gosec // see above
		var refused tls.AlertError
		var remote *net.OpError
		return err == nil || errors.As(err, &refused) || errors.As(err, &remote) && remote.Op == "remote error"
	}
	if _, err := conn.Write([]byte("GET /version HTTP/1.0\r\n\r\n")); err != nil {
		return false
	}
	n, _ := conn.Read(make([]byte, 1))
	return n == 1
}
