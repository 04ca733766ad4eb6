package browse

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"errors"
	"io"
	"log"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// user is the username of every client.
const user = "salvor-browse"

// Session is a source that is served on loopback until it is closed.
type Session struct {
	// Kubeconfig is the path of a kubeconfig for the session, readable only by its owner. Close removes
	// it.
	Kubeconfig string
	server     *http.Server
	remove     func() error
}

// Serve starts a session with a new certificate and token, which are written only to the kubeconfig.
func Serve(ctx context.Context, s *objects.Source) (*Session, error) {
	token := rand.Text()
	handler, err := NewServer(ctx, s, token)
	if err != nil {
		return nil, err
	}
	pair, public, err := certificate(time.Now())
	if err != nil {
		return nil, i18n.Errorf("generate a certificate: %w", err)
	}
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12, NextProtos: []string{"h2", "http/1.1"}})
	if err != nil {
		return nil, i18n.Errorf("serve on loopback: %w", err)
	}
	dir, remove, err := durable.MakeTempDir("", "salvor-browse-")
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	out := &Session{Kubeconfig: filepath.Join(dir, "kubeconfig"), remove: remove,
		server: &http.Server{Handler: handler, ReadHeaderTimeout: 10 * time.Second, ErrorLog: log.New(io.Discard, "", 0),
			BaseContext: func(net.Listener) context.Context { return ctx }}}
	if err := os.WriteFile(out.Kubeconfig, kubeconfig(l.Addr().String(), public, token), 0o600); err != nil {
		return nil, errors.Join(err, l.Close(), remove())
	}
	go func() { _ = out.server.Serve(l) }()
	return out, nil
}

// Close ends all connections and removes the kubeconfig.
func (s *Session) Close() error { return errors.Join(s.server.Close(), s.remove()) }

// certificate generates a self-signed certificate for the loopback address.
func certificate(now time.Time) (tls.Certificate, []byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return tls.Certificate{}, nil, err
	}
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 100))
	if err != nil {
		return tls.Certificate{}, nil, err
	}
	about := &x509.Certificate{SerialNumber: serial, Subject: pkix.Name{CommonName: user}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore: now.Add(-time.Hour), NotAfter: now.AddDate(1, 0, 0), IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	der, err := x509.CreateCertificate(rand.Reader, about, about, key.Public(), key)
	if err != nil {
		return tls.Certificate{}, nil, err
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), nil
}

// kubeconfig returns a kubeconfig as JSON, which is also valid YAML.
func kubeconfig(address string, ca []byte, token string) []byte {
	type entry map[string]any
	b, _ := json.MarshalIndent(entry{"apiVersion": "v1", "kind": "Config", "current-context": user,
		"clusters": []entry{{"name": user, "cluster": entry{"server": "https://" + address, "certificate-authority-data": ca}}},
		"users":    []entry{{"name": user, "user": entry{"token": token}}},
		"contexts": []entry{{"name": user, "context": entry{"cluster": user, "user": user}}},
	}, "", "  ")
	return append(b, '\n')
}
