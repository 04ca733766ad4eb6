package catalog

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Kind is the type of a signed document. The signature covers it, so that a document cannot be
// passed off as another kind.
type Kind string

// The kinds of signed documents.
const (
	KindManifest Kind = "manifest"
	KindProof    Kind = "proof"
	KindHold     Kind = "hold"
	KindReceipts Kind = "receipts"
	KindDrill    Kind = "drill"
	KindLog      Kind = "log"
)

// Errors that Verify returns.
var (
	ErrDamaged = i18n.Errorf("not a valid vault document")
	ErrForged  = i18n.Errorf("invalid signature: the document was modified after it was signed")
	ErrKey     = i18n.Errorf("signed by a key that is not trusted")
)

const (
	publicPrefix  = "salvor-verify-1:"
	privatePrefix = "SALVOR-SIGN-1:"
)

// envelope is the stored form of a signed document. The signature covers a line that names the
// kind, followed by the exact bytes of Document.
type envelope struct {
	Kind      Kind            `json:"kind"`
	Key       string          `json:"key"`
	Signature []byte          `json:"signature"`
	Document  json.RawMessage `json:"document"`
}

// Sign returns document as signed, human-readable JSON.
func Sign(kind Kind, document any, key ed25519.PrivateKey) ([]byte, error) {
	if len(key) != ed25519.PrivateKeySize {
		return nil, i18n.Errorf("sign %s: no signing key", kind)
	}
	raw, err := json.MarshalIndent(document, "  ", "  ")
	if err != nil {
		return nil, i18n.Errorf("sign %s: %w", kind, err)
	}
	pub := key.Public().(ed25519.PublicKey)
	var b bytes.Buffer
	fmt.Fprintf(&b, "{\n  \"kind\": %q,\n  \"key\": %q,\n  \"signature\": %q,\n  \"document\": ",
		kind, KeyID(pub), base64.StdEncoding.EncodeToString(ed25519.Sign(key, signed(kind, raw))))
	b.Write(raw)
	b.WriteString("\n}\n")
	return b.Bytes(), nil
}

// Verify checks that one of keys signed b, and only then decodes it into document.
func Verify(kind Kind, b []byte, keys []ed25519.PublicKey, document any) error {
	var e envelope
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	if err := d.Decode(&e); err != nil {
		return i18n.Errorf("%w: %w", ErrDamaged, err)
	}
	if e.Kind != kind {
		return i18n.Errorf("%w: the vault document has type %s, expected %s", ErrForged, e.Kind, kind)
	}
	if rest, err := d.Token(); err == nil {
		return i18n.Errorf("%w: unexpected %v after the document", ErrDamaged, rest)
	}
	for _, key := range keys {
		if KeyID(key) != e.Key {
			continue
		}
		if !ed25519.Verify(key, signed(kind, e.Document), e.Signature) {
			return ErrForged
		}
		if err := json.Unmarshal(e.Document, document); err != nil {
			return i18n.Errorf("%w: %w", ErrDamaged, err)
		}
		return nil
	}
	return i18n.Errorf("%w: %s", ErrKey, e.Key)
}

// Signer returns the one of keys that a document claims to be signed with, as FormatPublic does, or
// else the ID of its key. It verifies nothing.
func Signer(b []byte, keys []ed25519.PublicKey) string {
	var e struct {
		Key string `json:"key"`
	}
	_ = json.Unmarshal(b, &e) // a damaged document has no signer
	for _, key := range keys {
		if KeyID(key) == e.Key {
			return FormatPublic(key)
		}
	}
	return e.Key
}

func signed(kind Kind, raw []byte) []byte {
	return append([]byte("salvor vault document, kind "+string(kind)+"\n"), raw...)
}

// KeyID returns a short ID for a verification key: the first 8 bytes of its SHA-256.
func KeyID(key ed25519.PublicKey) string {
	sum := sha256.Sum256(key)
	return hex.EncodeToString(sum[:8])
}

// FormatPublic encodes a verification key as one line, for salvor.yaml.
func FormatPublic(key ed25519.PublicKey) string {
	return publicPrefix + base64.StdEncoding.EncodeToString(key)
}

// ParsePublic decodes the output of FormatPublic.
func ParsePublic(s string) (ed25519.PublicKey, error) {
	b, err := parse(s, publicPrefix, ed25519.PublicKeySize)
	return ed25519.PublicKey(b), err
}

// FormatPrivate encodes a signing key as one line. The result is secret.
func FormatPrivate(key ed25519.PrivateKey) string {
	return privatePrefix + base64.StdEncoding.EncodeToString(key.Seed())
}

// ParsePrivate decodes the output of FormatPrivate.
func ParsePrivate(s string) (ed25519.PrivateKey, error) {
	b, err := parse(s, privatePrefix, ed25519.SeedSize)
	if err != nil {
		return nil, err
	}
	return ed25519.NewKeyFromSeed(b), nil
}

func parse(s, prefix string, size int) ([]byte, error) {
	text, ok := strings.CutPrefix(strings.TrimSpace(s), prefix)
	b, err := base64.StdEncoding.DecodeString(text)
	if !ok || err != nil || len(b) != size {
		return nil, i18n.Errorf("invalid key: expected %s followed by the key in base64", prefix)
	}
	return b, nil
}

// CheckName returns an error unless s is a plain file name.
func CheckName(s string) error {
	if s == "" || len(s) > 200 || s[0] == '.' ||
		strings.Trim(s, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.") != "" {
		return i18n.Errorf("invalid name %q", s)
	}
	return nil
}
