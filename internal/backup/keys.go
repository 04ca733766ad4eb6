package backup

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"filippo.io/age"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/crypt"
	"github.com/salvor-project/salvor/internal/vault/media"
)

// NewIdentity generates an age identity in a new file with mode 0600, as age-keygen does, and
// returns its recipient.
func NewIdentity(file string, now time.Time) (string, error) {
	key, err := GenerateIdentity(now)
	if err == nil {
		err = writeNewSecret(file, key)
	}
	if err != nil {
		return "", err
	}
	return Recipient(key)
}

// GenerateIdentity returns the content of a new age identity file, which names the signers as RecordSigners does.
func GenerateIdentity(now time.Time, signers ...string) ([]byte, error) {
	id, err := age.GenerateX25519Identity()
	if err != nil {
		return nil, i18n.Errorf("generate identity: %w", err)
	}
	return fmt.Appendf(nil, "# created: %s\n# public key: %s\n%s\n%s", now.UTC().Format(time.RFC3339), id.Recipient(), id, signerLines(signers)), nil
}

// Recipient returns the public key for the content of an age identity file.
func Recipient(key []byte) (string, error) {
	all, err := crypt.ParseIdentities(key)
	for _, id := range all {
		if id, ok := id.(*age.X25519Identity); ok {
			return id.Recipient().String(), nil
		}
	}
	return "", cmp.Or(err, i18n.Errorf("the file has no age identity"))
}

// SigningKey reads a signing key from a file, generating it if the file does not exist, and returns
// the public key.
func SigningKey(file string) (public string, made bool, err error) {
	key, err := readSigningKey(file)
	if errors.Is(err, fs.ErrNotExist) {
		if key, err = vault.NewKey(); err == nil {
			made, err = true, writeNewSecret(file, []byte(catalog.FormatPrivate(key)+"\n"))
		}
	}
	if err != nil {
		return "", false, err
	}
	return catalog.FormatPublic(key.Public().(ed25519.PublicKey)), made, nil
}

// GenerateSigningKey returns the content of a new signing key file.
func GenerateSigningKey() ([]byte, error) {
	key, err := vault.NewKey()
	if err != nil {
		return nil, err
	}
	return []byte(catalog.FormatPrivate(key) + "\n"), nil
}

// VerificationKey returns the public key for the content of a signing key file.
func VerificationKey(text []byte) (string, error) {
	key, err := catalog.ParsePrivate(string(text))
	if err != nil {
		return "", err
	}
	return catalog.FormatPublic(key.Public().(ed25519.PublicKey)), nil
}

// writeNewSecret writes a file with mode 0600. It fails if the file exists.
func writeNewSecret(file string, text []byte) error {
	file = Expand(file)
	if err := durable.MakeDir(filepath.Dir(file)); err != nil {
		return err
	}
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return i18n.Errorf("write key: %w", err)
	}
	_, err = f.Write(text)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return i18n.Errorf("write key: %w", err)
	}
	return durable.SyncDir(filepath.Dir(file))
}

// Prepare writes the vault's metadata to every target and tests the target. The result has an entry
// per target, which is nil if the target is ready.
func (v *Vault) Prepare(ctx context.Context) map[string]error {
	results := v.Init(ctx)
	for _, t := range v.Targets {
		err := results[t.Name()]
		if p, ok := t.(interface{ Probe(context.Context) error }); ok && err == nil {
			err = p.Probe(ctx)
		}
		results[t.Name()] = err
	}
	for name, err := range v.Try(ctx) {
		if results[name] == nil {
			results[name] = err
		}
	}
	return results
}

// Label labels the medium in a removable target as belonging to the vault. name may be empty if
// there is only one removable target.
func (v *Vault) Label(name, label string, now time.Time) error {
	var found *media.Target
	for _, t := range v.Targets {
		m, is := t.(*media.Target)
		if !is || (name != "" && t.Name() != name) {
			continue
		}
		if found != nil {
			return i18n.Errorf("label medium: there are several removable targets: specify one")
		}
		found = m
	}
	if found == nil {
		return i18n.Errorf("label medium: there is no such removable target")
	}
	return found.Label(label, now)
}
