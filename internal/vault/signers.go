package vault

import (
	"crypto/ed25519"
	"errors"
	"maps"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// ErrSeveralSigners means that no key is trusted, and more than one has written to the vault.
var ErrSeveralSigners = i18n.Errorf("the vault has several signers, and nothing shows which are yours")

// checkSigners refuses to choose between signers, because anyone who can write to a target can become one.
// backups has the IDs of the backups by their signer, whose key may have been deleted from the vault.
func (v *Vault) checkSigners(keys []ed25519.PublicKey, trust catalog.Trust, backups map[string][]string) error {
	if trust == catalog.TrustConfigured || v.cfg.AnySigner {
		return nil
	}
	signers := slices.Collect(maps.Keys(backups))
	for _, key := range keys {
		signers = append(signers, catalog.FormatPublic(key))
	}
	slices.Sort(signers)
	if signers = slices.Compact(signers); len(signers) < 2 {
		return nil
	}
	var list []i18n.Text
	for _, signer := range signers {
		if ids := backups[signer]; len(ids) > 0 {
			list = append(list, i18n.Textf("%s (last backup %s)", signer, slices.Max(ids)))
		} else {
			list = append(list, i18n.Verbatim(signer))
		}
	}
	return i18n.Errorf("%w: %s; pass --trust with the keys that your recovery sheet or vault.trusted lists", ErrSeveralSigners, i18n.Join(list, ", "))
}

// isEncrypted reports whether every part of a backup needs a private key.
func isEncrypted(m catalog.Manifest) bool {
	return !slices.ContainsFunc(m.Parts, func(p catalog.Part) bool { return !slices.Contains(p.Encoding, "age") })
}

// NewerUntrusted returns why the last backup was rejected, if an untrusted key has signed it.
func (c Catalogue) NewerUntrusted() (last Problem, found bool) {
	for _, p := range c.Problems {
		isLast := len(c.Entries) == 0 || p.Backup > c.Entries[0].Manifest.ID // an ID starts with its time
		if p.Code == ManifestForged && errors.Is(p.Err, catalog.ErrKey) && isLast && p.Backup > last.Backup {
			last, found = p, true
		}
	}
	return last, found
}
