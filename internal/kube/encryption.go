package kube

import (
	"bytes"
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	"golang.org/x/crypto/nacl/secretbox"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Encryption is an API server's encryption configuration
// (k8s.io/apiserver/pkg/apis/apiserver/v1, EncryptionConfiguration).
type Encryption struct {
	// Names lists each key once as "provider/key", in file order. KMS plugins appear as "kms/name".
	Names []string
	// Identity is true if the identity provider, which does not encrypt, is listed anywhere.
	Identity bool
	// Invalid lists the names of the keys whose secret is not base64. They are not in Names.
	Invalid []string
	keys    []encryptionKey
}

type encryptionKey struct {
	provider, name string
	secret         []byte
}

type encryptionFile struct {
	Kind      string `yaml:"kind"`
	Resources []struct {
		Providers []map[string]struct {
			Name string `yaml:"name"`
			Keys []struct {
				Name   string `yaml:"name"`
				Secret string `yaml:"secret"`
			} `yaml:"keys"`
		} `yaml:"providers"`
	} `yaml:"resources"`
}

// ErrEncryptionSyntax reports a malformed encryption configuration. It stands in for the parser's
// error, which could quote a secret.
var ErrEncryptionSyntax = i18n.Errorf("read encryption configuration: the file is not a valid EncryptionConfiguration in YAML")

// ReadEncryption parses an encryption configuration. The result does not expose the keys. If a key is
// invalid, it returns the other keys together with the error.
func ReadEncryption(b []byte) (Encryption, error) {
	var f encryptionFile
	if err := yaml.Unmarshal(b, &f); err != nil {
		return Encryption{}, ErrEncryptionSyntax
	}
	if f.Kind != "EncryptionConfiguration" && f.Kind != "EncryptionConfig" {
		return Encryption{}, i18n.Errorf("read encryption configuration: unexpected kind %q", f.Kind)
	}
	var e Encryption
	var firstErr error
	for _, r := range f.Resources {
		for _, p := range r.Providers {
			for provider, settings := range p {
				switch {
				case provider == "identity":
					e.Identity = true
				case provider == "kms":
					e.addName("kms/" + settings.Name)
				}
				for _, k := range settings.Keys {
					secret, err := base64.StdEncoding.DecodeString(k.Secret)
					if err != nil {
						firstErr = cmp.Or(firstErr, i18n.Errorf("read encryption configuration: invalid base64 in key %s of provider %s", k.Name, provider))
						e.Invalid = append(e.Invalid, k.Name)
						continue
					}
					e.addName(provider + "/" + k.Name)
					e.keys = append(e.keys, encryptionKey{provider, k.Name, secret})
				}
			}
		}
	}
	return e, firstErr
}

func (e *Encryption) addName(name string) {
	if !slices.Contains(e.Names, name) {
		e.Names = append(e.Names, name)
	}
}

// Has reports whether the configuration contains the provider's key. key may be a Metadata.KeyName,
// which ends before the first colon of the configured name.
func (e Encryption) Has(provider, key string) bool {
	return slices.ContainsFunc(e.Names, func(name string) bool { return strings.HasPrefix(name+":", provider+"/"+key+":") })
}

// Digest returns a hash of the keys and their order, which does not depend on the file's formatting.
func (e Encryption) Digest() string {
	h := sha256.New()
	for _, k := range e.keys {
		fmt.Fprintf(h, "%d:%s%d:%s%d:", len(k.provider), k.provider, len(k.name), k.name, len(k.secret))
		h.Write(k.secret)
	}
	fmt.Fprintf(h, "%q %v", e.Names, e.Identity)
	return hex.EncodeToString(h.Sum(nil))
}

// ErrKMSKey means that Salvor cannot decrypt a value because a KMS plugin holds its key.
var ErrKMSKey = i18n.Errorf("the key is held by a KMS plugin")

// Decrypt decrypts a stored value with the configured keys that match its provider and key name, as
// kube-apiserver does (k8s.io/apiserver/pkg/storage/value/encrypt). key is the etcd key, which AES-GCM
// authenticates.
func (e Encryption) Decrypt(key string, value []byte) ([]byte, error) {
	o, err := decodeEncrypted(key, value)
	if err != nil {
		return nil, err
	}
	if o.Provider == "kms" {
		return nil, ErrKMSKey
	}
	lastErr := i18n.Errorf("decrypt %s: no key %s/%s is configured", key, o.Provider, o.KeyName)
	for _, k := range e.keys {
		// A name may contain colons, so only the configuration shows where the ciphertext begins.
		body, matches := bytes.CutPrefix(value, []byte(prefixEncrypted+k.provider+":v1:"+k.name+":"))
		if !matches {
			continue
		}
		plain, err := k.decrypt(key, body)
		if err == nil {
			return plain, nil
		}
		lastErr = i18n.Errorf("decrypt %s with key %s/%s: %w", key, k.provider, k.name, err)
	}
	return nil, lastErr
}

// Merge returns a configuration that has the keys of both e and other.
func (e Encryption) Merge(other Encryption) Encryption {
	both := Encryption{Identity: e.Identity || other.Identity, Names: slices.Clone(e.Names), keys: slices.Concat(e.keys, other.keys)}
	for _, n := range other.Names {
		both.addName(n)
	}
	return both
}

func (k encryptionKey) decrypt(etcdKey string, body []byte) ([]byte, error) {
	switch k.provider {
	case "aescbc":
		return k.decryptCBC(body)
	case "aesgcm":
		block, err := aes.NewCipher(k.secret)
		if err != nil {
			return nil, err
		}
		gcm, err := cipher.NewGCM(block)
		if err != nil {
			return nil, err
		}
		if len(body) < gcm.NonceSize() {
			return nil, i18n.Errorf("the value is too short")
		}
		return gcm.Open(nil, body[:gcm.NonceSize()], body[gcm.NonceSize():], []byte(etcdKey))
	case "secretbox":
		return k.decryptSecretbox(body)
	}
	return nil, i18n.Errorf("unknown provider %q", k.provider)
}

// decryptCBC decrypts AES-CBC with a leading IV and PKCS #7 padding.
func (k encryptionKey) decryptCBC(body []byte) ([]byte, error) {
	block, err := aes.NewCipher(k.secret)
	if err != nil {
		return nil, err
	}
	if len(body) < 2*aes.BlockSize || len(body)%aes.BlockSize != 0 {
		return nil, i18n.Errorf("invalid length for an AES-CBC value")
	}
	out := make([]byte, len(body)-aes.BlockSize)
	cipher.NewCBCDecrypter(block, body[:aes.BlockSize]).CryptBlocks(out, body[aes.BlockSize:])
	pad := int(out[len(out)-1])
	plain, padded := bytes.CutSuffix(out, bytes.Repeat([]byte{byte(pad)}, pad))
	if pad == 0 || pad > aes.BlockSize || !padded {
		return nil, i18n.Errorf("invalid padding: wrong key")
	}
	// CBC is not authenticated, and a wrong key yields valid padding once in 256 tries.
	if !bytes.HasPrefix(plain, []byte(PrefixProtobuf)) && !isJSONObject(plain) {
		return nil, i18n.Errorf("the decrypted value is not a Kubernetes object")
	}
	return plain, nil
}

func (k encryptionKey) decryptSecretbox(body []byte) ([]byte, error) {
	if len(k.secret) != 32 || len(body) < 24 {
		return nil, i18n.Errorf("key or value has the wrong length")
	}
	out, ok := secretbox.Open(nil, body[24:], (*[24]byte)(body), (*[32]byte)(k.secret))
	if !ok {
		return nil, i18n.Errorf("authentication failed: wrong key")
	}
	return out, nil
}
