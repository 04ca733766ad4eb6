package vault

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"filippo.io/age"

	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/target"
)

const keyCopiesKey = "key-copies/"

// KeyCopy records that a copy of a private key has decrypted a backup. It is not signed, because the
// holder of a recovery key need not have the signing key. Only the status relies on it.
type KeyCopy struct {
	// Recipients are fingerprints. The key decrypts every backup that is encrypted for all of them.
	Recipients []string `json:"recipients"`
	// Place is a hash of the machine's name and the file's path, which does not reveal where the key is.
	Place string `json:"place"`
	// OnNode is true if the machine is a control plane node.
	OnNode bool `json:"onNode,omitempty"`
}

// Opens reports whether the key decrypts a backup.
func (k KeyCopy) Opens(m catalog.Manifest) bool {
	lacks := func(recipient string) bool { return !slices.Contains(m.Recipients, recipient) }
	return len(k.Recipients) > 0 && !slices.ContainsFunc(k.Recipients, lacks)
}

// SaveKeyCopy stores a record on every target, unless it is there. It fails only if all targets do.
func (v *Vault) SaveKeyCopy(ctx context.Context, k KeyCopy) error {
	b, err := json.Marshal(k)
	if err != nil {
		return err
	}
	name := fmt.Sprintf("%s%.16x.json", keyCopiesKey, sha256.Sum256(b))
	return errorIfAllFailed(v.eachTarget(ctx, func(ctx context.Context, t target.Target) error {
		if err := v.checkPrepared(ctx, t); err != nil {
			return err
		}
		return putDoc(ctx, t, name, b, time.Time{})
	}))
}

// KeyCopies returns the records that can be read from any target. It may repeat one.
func (v *Vault) KeyCopies(ctx context.Context) []KeyCopy {
	var mu sync.Mutex
	var all []KeyCopy
	v.eachTarget(ctx, func(ctx context.Context, t target.Target) error {
		objects, err := t.List(ctx, keyCopiesKey)
		for _, o := range objects {
			var k KeyCopy
			if b, err := v.readDocument(ctx, t, o); err == nil && json.Unmarshal(b, &k) == nil {
				mu.Lock()
				all = append(all, k)
				mu.Unlock()
			}
		}
		return err
	})
	mu.Lock() // a target that timed out may still respond
	defer mu.Unlock()
	return slices.Clone(all)
}

// TryKey tests whether the identities decrypt a backup, on the start of its smallest part.
func (v *Vault) TryKey(ctx context.Context, e catalog.Entry, identities []age.Identity) error {
	smallest := slices.MinFunc(e.Manifest.Parts, func(a, b catalog.Part) int { return int(a.Sealed.Size - b.Sealed.Size) })
	return v.tryDecrypt(ctx, e, smallest, identities)
}
