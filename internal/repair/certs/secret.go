package certs

import (
	"crypto/sha1"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/host/distro"
)

// secretChain parses the certificates of a TLS Secret in JSON.
func secretChain(secret []byte) ([]*x509.Certificate, error) {
	var s struct{ Data map[string][]byte }
	if json.Unmarshal(secret, &s) != nil { // the parser's error could quote the key
		return nil, i18n.Errorf("not a TLS Secret in JSON")
	}
	return pki.ParsePEM(s.Data["tls.crt"])
}

// RenewSecret returns the shared Secret with a new key and a certificate for the same names. It
// returns nil if the current certificate is valid and trusted, unless its SHA-256 is due. A static Secret
// also gets the new addresses of moves, because the servers do not add them to it.
func RenewSecret(shared distro.SharedCertificate, secret []byte, due string, moves cluster.Moves, now time.Time) (map[string]any, error) {
	chain, err := secretChain(secret)
	if err != nil {
		return nil, err
	}
	ca, err := os.ReadFile(shared.CA)
	key, keyErr := os.ReadFile(shared.CAKey)
	if err := errors.Join(err, keyErr); err != nil {
		return nil, err
	}
	signer, err := NewSigner(ca, key)
	if err != nil {
		return nil, err
	}
	var out map[string]any
	_ = json.Unmarshal(secret, &out) // secretChain has parsed it
	metadata, _ := out["metadata"].(map[string]any)
	annotations, _ := metadata["annotations"].(map[string]any)
	var missing []string
	if annotations[shared.Static] == "true" {
		missing = MissingNames(chain[0], moves)
	}
	trusted, _ := pki.ParsePEM(ca) // NewSigner has parsed it
	old := pki.Describe(chain[0], "", useServer)
	if len(missing) == 0 && old.SHA256 != due && pki.ValidityAt(old, now, 0) == pki.Valid && pki.SignedBy(chain, trusted) {
		return nil, nil
	}
	pair, err := signer.Successor(chain[0], now, max(year, chain[0].NotAfter.Sub(now)))
	if err == nil && len(missing) > 0 {
		pair.Cert, err = signer.AddNames(pair.Cert, missing)
	}
	if err != nil {
		return nil, err
	}
	issued, err := pki.ParsePEM(pair.Cert)
	if err != nil {
		return nil, err
	}
	out["data"] = map[string][]byte{"tls.crt": append(pair.Cert, ca...), "tls.key": pair.Key}
	if annotations != nil {
		annotations[shared.Fingerprint] = fmt.Sprintf("SHA1=%X", sha1.Sum(issued[0].Raw)) // factory/gen.go in rancher/dynamiclistener
	}
	return out, nil
}
