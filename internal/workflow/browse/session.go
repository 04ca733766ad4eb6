package browse

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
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

// certificate generates a certificate for the loopback address, and returns it with its CA in PEM.
func certificate(now time.Time) (tls.Certificate, []byte, error) {
	ca, err := pki.NewAuthority(user+"-ca", now)
	if err != nil {
		return tls.Certificate{}, nil, err
	}
	issued, err := ca.Issue(pki.Request{Use: pki.Server, CommonName: user, Hosts: []string{"127.0.0.1"}, NotBefore: now.Add(-time.Hour), NotAfter: now.AddDate(1, 0, 0)})
	if err != nil {
		return tls.Certificate{}, nil, err
	}
	pair, err := tls.X509KeyPair(issued.Cert, issued.Key)
	return pair, ca.Certificate(), err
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
