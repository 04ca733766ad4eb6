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

// servedTimeout limits a handshake if ctx has no earlier deadline.
const servedTimeout = 5 * time.Second

// Served returns the leaf certificate that the TLS server at rawURL presents, with Source
// "served:URL". It verifies nothing and sends nothing after the handshake, so it also works for
// expired certificates and for servers that require a client certificate.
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
	leaf, err := handshakeCertificate(ctx, conn, e.Host)
	if err != nil {
		return cluster.Certificate{}, i18n.Errorf("read served certificate of %s: %w", rawURL, err)
	}
	return Describe(leaf, "served:"+rawURL, use), nil
}

// handshakeCertificate performs a TLS handshake and returns the server's certificate, even if the handshake
// fails after the certificate was received.
func handshakeCertificate(ctx context.Context, conn net.Conn, name string) (*x509.Certificate, error) {
	var leaf *x509.Certificate
	var parseErr error
	client := tls.Client(conn, &tls.Config{
		ServerName:         name,
		InsecureSkipVerify: true, // the certificate is only inspected, and no data is sent
		MinVersion:         tls.VersionTLS12,
		VerifyPeerCertificate: func(raw [][]byte, _ [][]*x509.Certificate) error {
			if len(raw) > 0 {
				leaf, parseErr = x509.ParseCertificate(raw[0])
			}
			return nil
		},
	})
	err := client.HandshakeContext(ctx)
	switch {
	case leaf != nil:
		return leaf, nil
	case parseErr != nil:
		return nil, parseErr
	case err != nil:
		return nil, err
	}
	return nil, i18n.Errorf("the server presented no certificate")
}
