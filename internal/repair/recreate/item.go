package recreate

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Item is an object in a plan, with the change to make and the digest of its content. The content
// is stored separately, because it may be secret.
type Item struct {
	Ref
	Change Change `json:"change"`
	// SHA256 is the digest of the content, or empty if the change needs none.
	SHA256 string `json:"sha256,omitempty"`
}

// Work is a set of objects to write, and the directories that they use.
type Work struct {
	Objects []Item `json:"objects"`
	// From is the directory with the objects' contents, one object per line. It is removed once
	// all objects have been written.
	From string `json:"from"`
	// Aside is the directory for the replaced objects and the record of what was written.
	Aside string `json:"aside"`
	// Manager is the field manager name to write with.
	Manager string `json:"manager"`
	// KeepPaused is true if objects are left out, so that the controllers which wait for all must go on waiting.
	KeepPaused bool `json:"keepPaused,omitempty"`
}

// Encode returns the canonical JSON of an object, which is used for storage and digests.
func Encode(body map[string]any) ([]byte, error) {
	b, err := json.Marshal(body)
	if err != nil {
		return nil, i18n.Errorf("encode object: %w", err)
	}
	return b, nil
}

// Fingerprint returns the digest of an object's UserFields. Lifting the pause of a restore does not change it.
func Fingerprint(r Ref, body map[string]any) (string, error) {
	b, err := Encode(UserFields(r, withoutRestorePause(r, body)))
	return Digest(b), err
}

// Digest returns the SHA-256 of content in hexadecimal.
func Digest(content []byte) string {
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:])
}
