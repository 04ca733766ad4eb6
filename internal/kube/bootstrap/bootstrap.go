// Package bootstrap reads the bootstrap data of k3s and RKE2: the cluster's CAs, signing key and
// encryption configuration, which are stored in etcd and encrypted with the server token. No error
// contains a token or the content of a file.
package bootstrap

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/pbkdf2"
	"crypto/sha1"
	"encoding/base64"
	"maps"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Prefix is the start of the etcd keys that hold bootstrap data. A token ID follows it.
const Prefix = "/bootstrap/"

var (
	// ErrNoData means that a db has no bootstrap data.
	ErrNoData = i18n.Errorf("the data contains no bootstrap data of k3s or RKE2")
	// ErrWrongToken means that the bootstrap data is encrypted with another token.
	ErrWrongToken = i18n.Errorf("the bootstrap data is encrypted with a different token")
	// ErrDamaged means that the bootstrap data cannot be read with any token.
	ErrDamaged = i18n.Errorf("the bootstrap data is damaged")
)

// Entries holds the encrypted bootstrap data of a db, by token ID. There is normally one entry.
type Entries map[string][]byte

// Add copies an etcd key's value into e if it is bootstrap data. It ignores other keys, and the empty
// value with which a starting server locks the key.
func (e Entries) Add(key string, value []byte) {
	id, ok := strings.CutPrefix(key, Prefix)
	if ok && len(id) == idLength && strings.Trim(id, "0123456789abcdef") == "" && len(value) > 0 {
		e[id] = bytes.Clone(value)
	}
}

// TokenIDs returns the sorted IDs of the tokens that open the entries. An entry that needs no token
// is left out.
func (e Entries) TokenIDs() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(e)), func(id string) bool { return id == shortHash("") })
}

// Open decrypts the entry of the first token that has one. Its error is ErrNoData, ErrWrongToken
// or ErrDamaged.
func (e Entries) Open(tokens ...string) (Data, error) {
	if len(e) == 0 {
		return Data{}, ErrNoData
	}
	for _, token := range slices.Concat(tokens, []string{""}) {
		for _, passphrase := range passphrases(token) {
			if value, ok := e[shortHash(passphrase)]; ok {
				data, err := Open(value, token)
				if err != nil { // the ID shows that the token is the right one
					return Data{}, ErrDamaged
				}
				return data, nil
			}
		}
	}
	return Data{}, ErrWrongToken
}

// Open decrypts the value of one key. Its error is ErrWrongToken or ErrDamaged. The value is a salt,
// a colon, and the base64 of a nonce and an AES-256-GCM ciphertext.
func Open(value []byte, token string) (Data, error) {
	salt, encoded, ok := bytes.Cut(value, []byte(":"))
	sealed, err := base64.StdEncoding.AppendDecode(nil, encoded)
	if !ok || err != nil {
		return Data{}, ErrDamaged
	}
	for _, passphrase := range slices.Compact(passphrases(token)) {
		if plain, err := decrypt(passphrase, salt, sealed); err == nil {
			return parse(plain)
		}
	}
	return Data{}, ErrWrongToken
}

func decrypt(passphrase string, salt, sealed []byte) ([]byte, error) {
	key, err := pbkdf2.Key(sha1.New, passphrase, salt, 4096, 32)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	gcm, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		return nil, err
	}
	return gcm.Open(nil, nil, sealed, nil)
}
