package pki

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/endpoint"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// servedTimeout bounds a handshake when ctx has no nearer deadline.
const servedTimeout = 5 * time.Second

// Served gives the leaf certificate that the TLS server at rawURL (https, with
// a port) presents, with Source "served:URL". Nothing is verified and nothing
// is sent after the handshake, so it works for expired certificates and for
// servers that refuse us because we show no client certificate.
func Served(ctx context.Context, rawURL, use string) (cluster.Certificate, error) {
	e, err := endpoint.Parse(rawURL)
	if err != nil || e.Network != "tcp" || !e.TLS {
		return cluster.Certificate{}, i18n.Errorf("read served certificate of %s: not an https URL, so no certificate is served", rawURL)
	}
	ctx, cancel := context.WithTimeout(ctx, servedTimeout)
	defer cancel()
	conn, err := (&net.Dialer{}).DialContext(ctx, e.Network, e.Address)
	if err != nil {
		return cluster.Certificate{}, i18n.Errorf("read served certificate of %s: %w", rawURL, err)
	}
	defer conn.Close()
	leaf, err := presented(ctx, conn, e.Host)
	if err != nil {
		return cluster.Certificate{}, i18n.Errorf("read served certificate of %s: %w", rawURL, err)
	}
	return describe(leaf, "served:"+rawURL, use), nil
}

// presented shakes hands and keeps the certificate as soon as it is seen: the
// server may well refuse us afterwards.
func presented(ctx context.Context, conn net.Conn, name string) (*x509.Certificate, error) {
	var leaf *x509.Certificate
	var parse error
	client := tls.Client(conn, &tls.Config{
		ServerName:         name,
		InsecureSkipVerify: true, // only looks; trusts nothing and sends nothing
		MinVersion:         tls.VersionTLS12,
		VerifyPeerCertificate: func(raw [][]byte, _ [][]*x509.Certificate) error {
			if len(raw) > 0 {
				leaf, parse = x509.ParseCertificate(raw[0])
			}
			return nil
		},
	})
	err := client.HandshakeContext(ctx)
	switch {
	case leaf != nil:
		return leaf, nil
	case parse != nil:
		return nil, parse
	case err != nil:
		return nil, err
	}
	return nil, i18n.Errorf("the server presented no certificate")
}
