package operate

import (
	"crypto/x509"
	"net/http"
	"testing"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.uber.org/zap"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/test/wait"
)

// etcd's own listener completes handshakes while the member is still loading its data.
func TestAHandshakeOnAPeerPortDoesNotCount(t *testing.T) {
	t.Parallel()
	info, err := transport.SelfCert(zap.NewNop(), t.TempDir(), []string{"127.0.0.1:0"}, 1, x509.ExtKeyUsageClientAuth)
	must(t, err)
	info.TrustedCAFile, info.ClientCertAuth = info.CertFile, true
	l, err := transport.NewListener("127.0.0.1:0", "https", &info)
	must(t, err)
	defer l.Close()
	m := cluster.Member{DataDir: t.TempDir(), PeerURLs: []string{"https://" + l.Addr().String()}}
	client := cluster.TLS{Cert: info.CertFile, Key: info.KeyFile}
	if AwaitPeers(t.Context(), m, client, time.Minute) {
		t.Error("a port that nothing serves counts as responding")
	}
	go func() { _ = http.Serve(l, http.NotFoundHandler()) }()
	for last := range wait.Attempts() {
		if AwaitPeers(t.Context(), m, client, time.Minute) {
			return
		}
		if last {
			t.Fatal("a port that is served does not count")
		}
	}
}
