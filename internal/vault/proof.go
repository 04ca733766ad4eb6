package vault

import (
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"filippo.io/age"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/crypt"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// Attest signs a proof, whether it passed or failed, and stores it on every target that has the
// backup.
func (v *Vault) Attest(ctx context.Context, p catalog.Proof) error {
	return v.signAndStore(ctx, p.Backup, proofPrefix+v.uniqueSuffix()+".json", catalog.KindProof, p)
}

// Hold protects a backup from pruning until the hold expires, or Release is called.
func (v *Vault) Hold(ctx context.Context, h catalog.Hold) error {
	return v.signAndStore(ctx, h.Backup, holdPrefix+v.uniqueSuffix()+".json", catalog.KindHold, h)
}

// Release removes all holds on a backup. It fails if a target is unreachable, because the hold
// there stays in effect. A medium that is not mounted is not an error.
func (v *Vault) Release(ctx context.Context, id string) error {
	var failed []error
	results := v.eachTarget(ctx, func(ctx context.Context, t target.Target) error {
		objects, err := t.List(ctx, key(id, holdPrefix))
		for _, o := range objects {
			err = errors.Join(err, t.Delete(ctx, o.Key))
		}
		return err
	})
	for _, err := range results {
		if err != nil && !errors.Is(err, target.ErrAbsent) {
			failed = append(failed, err)
		}
	}
	if err := errors.Join(failed...); err != nil {
		return i18n.Errorf("release backup %s: %w", id, err)
	}
	return nil
}

// Retain extends the object lock on a backup's copies, on the targets that support it. It is used
// when a backup moves to a tier with longer retention. A lock is never shortened.
func (v *Vault) Retain(ctx context.Context, e catalog.Entry, until time.Time) error {
	var receipts []catalog.Receipt
	var failed []error
	for _, c := range e.Copies {
		t, _ := v.target(c.Target)
		r, canRetain := t.(target.Retainer)
		if !canRetain || c.State != catalog.Complete || !t.Properties().Immutable || !until.After(c.LockedUntil) {
			continue
		}
		err := r.Retain(ctx, key(e.Manifest.ID, manifestName), until)
		for _, p := range e.Manifest.Parts {
			err = errors.Join(err, r.Retain(ctx, key(e.Manifest.ID, p.Object), until))
		}
		if err != nil {
			failed = append(failed, err)
			continue
		}
		receipts = append(receipts, catalog.Receipt{Backup: e.Manifest.ID, Target: c.Target, When: c.ReadBack, LockedUntil: until.UTC()})
	}
	if len(receipts) > 0 {
		failed = append(failed, v.signAndStore(ctx, e.Manifest.ID, receiptsName+v.uniqueSuffix()+".json", catalog.KindReceipts, receipts))
	}
	return errors.Join(failed...)
}

// Checked is the result of Check for one copy.
type Checked struct {
	Target string
	Err    error // nil if the copy is intact
}

// Check reads every reachable copy in full and compares it with the manifest. It needs no
// decryption key.
func (v *Vault) Check(ctx context.Context, e catalog.Entry) []Checked {
	var all []Checked
	for _, c := range e.Copies {
		t, ok := v.target(c.Target)
		if !ok || c.State == catalog.Unavailable {
			continue
		}
		var err error
		if c.State == catalog.Incomplete {
			err = c.Explain().Err()
		}
		for _, p := range e.Manifest.Parts {
			err = errors.Join(err, v.readBack(ctx, t, e.Manifest.ID, p, func() {}))
		}
		all = append(all, Checked{c.Target, err})
	}
	return all
}

// KeyCheck is the result of trying to decrypt one part of a backup.
type KeyCheck struct {
	Backup, Part string
	Created      time.Time
	Plain        bool // the part is not encrypted, so any key passes
	Err          error
}

// CheckKey tests whether the identities can decrypt the newest n backups, by fetching and
// decrypting the start of every part. It detects a wrong key before a recovery depends on it.
func (v *Vault) CheckKey(ctx context.Context, identities []age.Identity, n int) ([]KeyCheck, error) {
	cat, err := v.List(ctx)
	if err != nil {
		return nil, err
	}
	var all []KeyCheck
	for i, e := range cat.Entries {
		if i == n {
			break
		}
		for _, p := range e.Manifest.Parts {
			all = append(all, KeyCheck{Backup: e.Manifest.ID, Part: p.Name, Created: e.Manifest.Created,
				Plain: !strings.Contains(strings.Join(p.Encoding, " "), "age"), Err: v.tryDecrypt(ctx, e, p, identities)})
		}
	}
	if len(all) == 0 {
		return nil, i18n.Errorf("check key: the vault has no reachable backup")
	}
	return all, nil
}

// tryDecrypt fetches the start of a part and decrypts its first byte.
func (v *Vault) tryDecrypt(ctx context.Context, e catalog.Entry, p catalog.Part, identities []age.Identity) error {
	o, err := v.Open(e, identities)
	if err != nil {
		return err
	}
	if len(p.Chunks) == 0 {
		return i18n.Errorf("cannot test the key on %s: this part of the backup is empty", p.Name)
	}
	head := p // enough chunks for the headers and the first blocks of age and zstd
	head.Chunks = p.Chunks[:min(int64(len(p.Chunks)), 1+(512<<10)/p.Chunk)]
	sealed := o.sources.stream(ctx, head, 0)
	r, err := crypt.NewReader(sealed, p, identities)
	if err != nil {
		return errors.Join(err, sealed.Close())
	}
	defer crypt.Closers{sealed, r}.Close() // the source must be closed first
	if _, err := io.ReadFull(r, make([]byte, min(p.Plain.Size, 1))); err != nil {
		return i18n.Errorf("open %s: %w", p.Name, err)
	}
	return nil
}
