package bootstrap

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

// idLength is the number of hex digits in a token ID.
const idLength = 12

// Password returns the secret part of a token, which is either a bare password or has the form
// K10CA-HASH::USER:PASSWORD. Surrounding white space is ignored.
func Password(token string) string {
	token = strings.TrimSpace(token)
	credentials, full := strings.CutPrefix(token, "K10")
	if !full {
		return token
	}
	if _, after, hasHash := strings.Cut(credentials, "::"); hasHash {
		credentials = after
	}
	if _, password, ok := strings.Cut(credentials, ":"); ok {
		return password
	}
	return token
}

// TokenID returns the short hash under which the bootstrap data for a token is stored.
func TokenID(token string) string { return shortHash(Password(token)) }

func shortHash(passphrase string) string {
	sum := sha256.Sum256([]byte(passphrase))
	return hex.EncodeToString(sum[:])[:idLength]
}

// passphrases returns what a server with this token may have encrypted its data with. Releases
// before mid-2021 used the whole token, or the empty string if none was configured.
func passphrases(token string) []string {
	return []string{Password(token), strings.TrimSpace(token), ""}
}

// DefaultTokenFiles returns where k3s and RKE2 servers save their token by default.
func DefaultTokenFiles() []string {
	return []string{"/var/lib/rancher/k3s/server/token", "/var/lib/rancher/rke2/server/token"}
}
