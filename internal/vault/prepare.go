package vault

import (
	"context"
	"crypto/ed25519"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// Init writes the README and the verification key to every target, keeping existing ones. It
// returns the errors by target name.
func (v *Vault) Init(ctx context.Context) map[string]error {
	return onlyFailures(v.eachTarget(ctx, v.initTarget))
}

// ErrUnprepared means that a target has not been initialized as part of a vault. This check keeps
// backups out of an empty mount point, where they would fill the underlying disk and still count
// as a copy.
var ErrUnprepared = i18n.Errorf("%s not found: the directory or prefix is wrong, the disk is not mounted, or the target is new and needs `salvor vault init`", readmeKey)

// checkPrepared checks that a target has been initialized, if Config.Prepared requires it.
func (v *Vault) checkPrepared(ctx context.Context, t target.Target) error {
	if !v.cfg.Prepared {
		return nil
	}
	_, err := t.Stat(ctx, readmeKey)
	if errors.Is(err, target.ErrNotFound) {
		return i18n.Errorf("target %s: %w", t.Name(), ErrUnprepared)
	}
	return err
}

// prepareForWriting checks that a target may be written to, and adds the README and key if they are missing.
func (v *Vault) prepareForWriting(ctx context.Context, t target.Target) error {
	if err := v.checkPrepared(ctx, t); err != nil {
		return err
	}
	return v.initTarget(ctx, t)
}

// Try writes a small object to every target, reads it back and deletes it. It returns the errors
// by target name. Targets with object lock are skipped, because the object could not be deleted.
func (v *Vault) Try(ctx context.Context) map[string]error {
	k := tryPrefix + v.uniqueSuffix()
	return onlyFailures(v.eachTarget(ctx, func(ctx context.Context, t target.Target) error {
		if t.Properties().Immutable {
			return nil
		}
		err := putDoc(ctx, t, k, []byte("write test by salvor vault init; safe to delete\n"), time.Time{})
		if err != nil {
			return err
		}
		return t.Delete(ctx, k)
	}))
}

// initTarget writes the README if it is missing, and the verification key of this host's signing key.
func (v *Vault) initTarget(ctx context.Context, t target.Target) error {
	_, err := t.Stat(ctx, readmeKey)
	if errors.Is(err, target.ErrNotFound) {
		err = putDoc(ctx, t, readmeKey, []byte(readme), time.Time{})
	}
	if err != nil {
		return err
	}
	if v.cfg.Signer == nil {
		return nil
	}
	pub := v.cfg.Signer.Public().(ed25519.PublicKey)
	return putDoc(ctx, t, keysKey+catalog.KeyID(pub)+".pub", []byte(catalog.FormatPublic(pub)+"\n"), time.Time{})
}
