package bundle

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"encoding/base64"
	"strings"

	"go.yaml.in/yaml/v3"
	"golang.org/x/crypto/nacl/secretbox"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
)

// encryptionConfig is the part of an EncryptionConfiguration that holds the keys
// (k8s.io/apiserver/pkg/apis/apiserver/v1/types_encryption.go).
type encryptionConfig struct {
	Kind      string `yaml:"kind"`
	Resources []struct {
		Providers []struct {
			AESCBC    *namedKeys `yaml:"aescbc"`
			AESGCM    *namedKeys `yaml:"aesgcm"`
			Secretbox *namedKeys `yaml:"secretbox"`
			KMS       *struct {
				Name string `yaml:"name"`
			} `yaml:"kms"`
		} `yaml:"providers"`
	} `yaml:"resources"`
}

type namedKeys struct {
	Keys []struct {
		Name   string `yaml:"name"`
		Secret string `yaml:"secret"`
	} `yaml:"keys"`
}

// encryptionKey is one configured key. For KMS, secret is nil.
type encryptionKey struct {
	provider, name string
	secret         []byte
}

// encryptionKeys reads the keys of all configurations in the bundle.
func (b Bundle) encryptionKeys() (keys []encryptionKey, bad []Note) {
	for _, f := range b.find(func(f File) bool { return bytes.Contains(f.Data, []byte("EncryptionConfig")) }) {
		var c encryptionConfig
		if err := yaml.Unmarshal(f.Data, &c); err != nil || (c.Kind != "EncryptionConfiguration" && c.Kind != "EncryptionConfig") {
			if err != nil && bytes.HasPrefix(bytes.TrimSpace(f.Data), []byte("kind: EncryptionConfig")) {
				bad = append(bad, note(BadEncryption, "host", f.host, "path", f.Path, "why", "invalid YAML")) // the parser's error could quote a secret
			}
			continue
		}
		for _, r := range c.Resources {
			for _, p := range r.Providers {
				if p.KMS != nil {
					keys = append(keys, encryptionKey{"kms", p.KMS.Name, nil})
				}
				for provider, list := range map[string]*namedKeys{"aescbc": p.AESCBC, "aesgcm": p.AESGCM, "secretbox": p.Secretbox} {
					if list == nil {
						continue
					}
					for _, k := range list.Keys {
						secret, err := base64.StdEncoding.DecodeString(strings.TrimSpace(k.Secret))
						if err != nil {
							bad = append(bad, note(BadEncryption, "host", f.host, "path", f.Path, "why", "the secret of key "+k.Name+" is not valid base64"))
							continue
						}
						keys = append(keys, encryptionKey{provider, k.Name, secret})
					}
				}
			}
		}
	}
	return keys, bad
}

// Encryption returns the keys of all encryption configurations in the bundle. It skips invalid
// files, which Check reports.
func (b Bundle) Encryption() kube.Encryption {
	var all kube.Encryption
	for _, f := range b.find(func(f File) bool { return bytes.Contains(f.Data, []byte("EncryptionConfig")) }) {
		if one, err := kube.ReadEncryption(f.Data); err == nil {
			all = all.With(one)
		}
	}
	return all
}

// decrypt decrypts a stored value, as kube-apiserver's transformers do
// (k8s.io/apiserver/pkg/storage/value/encrypt/{aes,secretbox}).
func (k encryptionKey) decrypt(e Encrypted) ([]byte, error) {
	parts := bytes.SplitN(e.Value, []byte(":"), 6)
	if len(parts) < 6 {
		return nil, i18n.Errorf("encrypted value has an incomplete prefix")
	}
	ciphertext := parts[5]
	switch k.provider {
	case "aescbc":
		return k.decryptCBC(ciphertext)
	case "aesgcm":
		block, err := aes.NewCipher(k.secret)
		if err != nil {
			return nil, err
		}
		gcm, err := cipher.NewGCM(block)
		if err != nil {
			return nil, err
		}
		if len(ciphertext) < gcm.NonceSize() {
			return nil, errShort
		}
		return gcm.Open(nil, ciphertext[:gcm.NonceSize()], ciphertext[gcm.NonceSize():], []byte(e.Key))
	case "secretbox":
		var key [32]byte
		var nonce [24]byte
		if len(k.secret) != len(key) || len(ciphertext) < len(nonce) {
			return nil, errShort
		}
		copy(key[:], k.secret)
		copy(nonce[:], ciphertext)
		plain, ok := secretbox.Open(nil, ciphertext[len(nonce):], &nonce, &key)
		if !ok {
			return nil, i18n.Errorf("authentication failed with this key")
		}
		return plain, nil
	}
	return nil, i18n.Errorf("cannot decrypt values of provider %s", k.provider)
}

var errShort = i18n.Errorf("key or value is too short")

func (k encryptionKey) decryptCBC(ciphertext []byte) ([]byte, error) {
	block, err := aes.NewCipher(k.secret)
	if err != nil {
		return nil, err
	}
	const size = aes.BlockSize
	if len(ciphertext) < 2*size || len(ciphertext)%size != 0 {
		return nil, errShort
	}
	plain := make([]byte, len(ciphertext)-size)
	cipher.NewCBCDecrypter(block, ciphertext[:size]).CryptBlocks(plain, ciphertext[size:])
	pad := int(plain[len(plain)-1])
	if pad == 0 || pad > size || !bytes.Equal(plain[len(plain)-pad:], bytes.Repeat([]byte{byte(pad)}, pad)) {
		return nil, i18n.Errorf("invalid padding with this key")
	}
	plain = plain[:len(plain)-pad]
	if !bytes.HasPrefix(plain, []byte("k8s\x00")) && !bytes.HasPrefix(plain, []byte("{")) {
		return nil, i18n.Errorf("decrypted value is not a Kubernetes object") // a wrong key yields valid padding once in 256 tries
	}
	return plain, nil
}
