package recreate

import (
	"encoding/json"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// Encode returns the canonical JSON of an object, which is used for storage and digests.
func Encode(body map[string]any) ([]byte, error) {
	b, err := json.Marshal(body)
	if err != nil {
		return nil, i18n.Errorf("encode object: %w", err)
	}
	return b, nil
}

// Fingerprint returns the digest of an object's UserFields. Lifting the pause of a restore does not change it.
func Fingerprint(r worklist.Ref, body map[string]any) (string, error) {
	b, err := Encode(UserFields(r, withoutRestorePause(r, body)))
	return worklist.Digest(b), err
}
