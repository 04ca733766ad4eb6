// Package bootstraptest writes bootstrap data in the format of k3s, for tests.
package bootstraptest

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"time"
)

// Entry returns the etcd key and value for a token's password. files maps the stored names, such as
// "ServerCA" and "EncryptionConfig", to their contents.
func Entry(password string, modified time.Time, files map[string]string) (key string, value []byte) {
	stored := map[string]any{}
	for name, content := range files {
		stored[name] = map[string]any{"Timestamp": modified, "Content": []byte(content)}
	}
	return Seal(password, must(json.Marshal(stored)))
}

// Seal is like Entry, but encrypts any plaintext.
func Seal(password string, plain []byte) (key string, value []byte) {
	const salt = "0123456789abcdef"
	block := must(aes.NewCipher(must(pbkdf2.Key(sha1.New, password, []byte(salt), 4096, 32))))
	sealed := must(cipher.NewGCMWithRandomNonce(block)).Seal(nil, nil, plain, nil)
	return fmt.Sprintf("/bootstrap/%.6x", sha256.Sum256([]byte(password))), base64.StdEncoding.AppendEncode([]byte(salt+":"), sealed)
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
