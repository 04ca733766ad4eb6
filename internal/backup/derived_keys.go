package backup

import (
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base32"
	"encoding/hex"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

const minSeedLength = 32

// DerivedKeys holds the contents of an agent's key files.
type DerivedKeys struct {
	Signing, Identity, Peer []byte
}

// DeriveKeys derives independent keys from one random secret, and ignores white space around it. The
// derivation must never change, or upgraded agents would no longer trust their earlier backups.
func DeriveKeys(seed string) (DerivedKeys, error) {
	if seed = strings.TrimSpace(seed); len(seed) < minSeedLength {
		return DerivedKeys{}, i18n.Errorf("the seed of the agents' keys must have at least %d random characters", minSeedLength)
	}
	derive := func(purpose string) []byte {
		mac := hmac.New(sha256.New, []byte(seed))
		mac.Write([]byte("salvor " + purpose))
		return mac.Sum(nil)
	}
	return DerivedKeys{
		Signing:  []byte(catalog.FormatPrivate(ed25519.NewKeyFromSeed(derive("signing key"))) + "\n"),
		Identity: []byte(formatIdentity(derive("agent key")) + "\n"),
		Peer:     []byte(hex.EncodeToString(derive("peer key")) + "\n"),
	}, nil
}

// formatIdentity encodes an X25519 private key as an age identity, which package age does only for keys
// that it generates. The format is Bech32 (BIP 173) in upper case.
func formatIdentity(key []byte) string {
	const prefix, alphabet, checksumLength = "age-secret-key-", "qpzry9x8gf2tvdw0s3jn54khce6mua7l", 6
	sum := 1
	add := func(value int) {
		top := sum >> 25
		sum = (sum&0x1ffffff)<<5 ^ value
		for i, generator := range []int{0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3} {
			sum ^= generator * (top >> i & 1)
		}
	}
	for _, c := range prefix {
		add(int(c >> 5))
	}
	add(0)
	for _, c := range prefix {
		add(int(c & 31))
	}
	data := base32.NewEncoding(alphabet).WithPadding(base32.NoPadding).EncodeToString(key)
	for _, c := range data {
		add(strings.IndexRune(alphabet, c))
	}
	for range checksumLength {
		add(0)
	}
	for i := checksumLength - 1; i >= 0; i-- {
		data += string(alphabet[(sum^1)>>(5*i)&31])
	}
	return strings.ToUpper(prefix + "1" + data)
}
