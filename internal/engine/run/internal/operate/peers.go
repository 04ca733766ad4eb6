package operate

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/endpoint"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/host/node"
)

// AwaitPeers waits until the member responds on a peer port, its process exits, or limit has
// passed. It reports whether the port responds. etcd opens the port long before it responds there,
// which it does only after it has loaded its data and, with --initial-corrupt-check, asked every
// peer for its hash. It presents the client certificate, which the port accepts if both use the same CA.
func AwaitPeers(ctx context.Context, m cluster.Member, client cluster.TLS, limit time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	config := &tls.Config{InsecureSkipVerify: true} //nolint:gosec // no secrets are sent, and the response is not trusted
	if m.Embedded() {                               // its peer port has a CA of its own
		client.Cert, client.Key = m.Certificates.Peer, strings.TrimSuffix(m.Certificates.Peer, ".crt")+".key"
	}
	if pair, err := tls.LoadX509KeyPair(client.Cert, client.Key); err == nil {
		config.Certificates = []tls.Certificate{pair}
	}
	for range wait.Every(ctx, 2*pollInterval) {
		for _, raw := range m.PeerURLs {
			if e, err := endpoint.Parse(raw); err == nil && answersPeers(ctx, e, config) {
				return true
			}
		}
		if f, err := node.Process(m); err == nil && !f.Running {
			return false
		}
	}
	return false
}

// answersPeers reports whether a peer port responds to a request. A handshake is not enough, because
// etcd's listener completes it before anything serves the port (client/pkg/transport, listener_tls.go).
// If the certificate is rejected, nothing more can be learned, so that counts as a response.
func answersPeers(ctx context.Context, e endpoint.Endpoint, config *tls.Config) bool {
	dialer := net.Dialer{Timeout: time.Second}
	conn, err := dialer.DialContext(ctx, e.Network, e.Address)
	if err != nil {
		return false
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Second))
	if e.TLS {
		conn = tls.Client(conn, config)
	}
	if _, err = conn.Write([]byte("GET /version HTTP/1.0\r\n\r\n")); err == nil {
		_, err = conn.Read(make([]byte, 1))
	}
	return err == nil || e.TLS && !errors.Is(err, os.ErrDeadlineExceeded)
}
