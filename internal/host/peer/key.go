// Package peer connects the agents of a cluster to each other, so that they need no SSH access.
//
// Each session is one TLS 1.3 connection. Both sides prove that they have the ed25519 key that is
// derived from a shared secret. No CA or expiry date is involved, so the connection works when the
// cluster's certificates or clocks do not. The client then sends its command line as a line of JSON,
// the server accepts or refuses it with another, and the command's input and output follow.
package peer

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// minSecret is the minimum length of a secret. Anyone who connects sees the public key, and could
// guess a short secret offline.
const minSecret = 16

var errOtherKey = i18n.Errorf("the other side has a different peer key")

// Key authenticates the agents of one cluster.
type Key struct {
	public      ed25519.PublicKey
	certificate tls.Certificate
}

// NewKey derives the key from a secret. White space around the secret is ignored.
func NewKey(secret string) (*Key, error) {
	if secret = strings.TrimSpace(secret); len(secret) < minSecret {
		return nil, i18n.Errorf("the peer key must have at least %d random characters", minSecret)
	}
	seed := sha256.Sum256([]byte("salvor peer key 1\n" + secret))
	private := ed25519.NewKeyFromSeed(seed[:])
	blank := &x509.Certificate{} // it only carries the public key
	der, err := x509.CreateCertificate(rand.Reader, blank, blank, private.Public(), private)
	if err != nil {
		return nil, err
	}
	return &Key{private.Public().(ed25519.PublicKey), tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}}, nil
}

// Equal reports whether two keys were derived from the same secret.
func (k *Key) Equal(other *Key) bool { return k.public.Equal(other.public) }

// tlsConfig returns the settings of both the client and the server.
func (k *Key) tlsConfig() *tls.Config {
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		Certificates:           []tls.Certificate{k.certificate},
		ClientAuth:             tls.RequireAnyClientCert,
		SessionTicketsDisabled: true,
		InsecureSkipVerify:     true, // VerifyConnection pins the key instead
		VerifyConnection: func(s tls.ConnectionState) error {
			if len(s.PeerCertificates) == 0 || !k.public.Equal(s.PeerCertificates[0].PublicKey) {
				return errOtherKey
			}
			return nil
		},
	}
}
