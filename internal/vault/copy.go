package vault

import (
	"bytes"
	"context"
	"errors"
	"io"
	"reflect"
	"slices"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// Copied reports what Complete did for one backup on one target.
type Copied struct {
	Backup  string
	Target  string
	Resumed int64  // bytes that were already on the target
	Object  string // the document's name, if only that document was missing or damaged
	Err     error
}

// Complete creates the copies that are missing or damaged, for example because a target was down,
// full or slow, or a medium was not mounted. It resumes interrupted uploads, reads each chunk from
// any copy where it is intact, verifies the result, and writes the manifest last. It then copies
// missing proofs and receipts to every target that has the backup. Targets are processed
// concurrently, each starting with the newest backup.
//
// want selects the copies to create; nil selects all. Select what retention.Keep keeps, to avoid
// copying a backup that is about to be pruned.
func (v *Vault) Complete(ctx context.Context, want func(e catalog.Entry, target string) bool) ([]Copied, error) {
	if v.cfg.Signer == nil {
		return nil, i18n.Errorf("complete copies: no signing key")
	}
	cat, err := v.List(ctx)
	if err != nil {
		return nil, err
	}
	done := wait.Parallel(cat.Targets, func(state TargetState) (done []Copied) {
		t, ok := v.target(state.Name)
		if !ok || state.Err != nil {
			return nil
		}
		for _, e := range cat.Entries {
			wanted := want == nil || want(e, t.Name())
			if wanted && !v.hasIntactCopy(ctx, e, t, state.Medium) && ctx.Err() == nil {
				done = append(done, v.copyTo(ctx, e, t))
			}
		}
		return append(done, v.syncDocuments(ctx, cat, t)...)
	})
	return slices.Concat(done...), ctx.Err()
}

// hasIntactCopy reports whether a target has a complete copy on the given medium. It trusts names
// and sizes, unless Config.VerifyCopies is set.
func (v *Vault) hasIntactCopy(ctx context.Context, e catalog.Entry, t target.Target, medium string) bool {
	complete := slices.ContainsFunc(e.Copies, func(c catalog.Copy) bool {
		return c.Target == t.Name() && c.State == catalog.Complete && c.Medium == medium
	})
	if !complete || !v.cfg.VerifyCopies {
		return complete
	}
	return !slices.ContainsFunc(e.Manifest.Parts, func(p catalog.Part) bool { return !v.isPartIntact(ctx, t, e.Manifest.ID, p) })
}

func (v *Vault) isPartIntact(ctx context.Context, t target.Target, id string, p catalog.Part) bool {
	return v.readBack(ctx, t, id, p, func() {}) == nil
}

// copyTo copies a backup to t from the other targets, under a lock file, and writes a receipt.
func (v *Vault) copyTo(ctx context.Context, e catalog.Entry, t target.Target) Copied {
	id := e.Manifest.ID
	result := Copied{Backup: id, Target: t.Name()}
	fail := func(err error) Copied {
		result.Err = i18n.Errorf("copy backup %s to target %s: %w", id, t.Name(), err)
		return result
	}
	signed, err := v.signedManifest(ctx, e)
	if err != nil {
		return fail(err)
	}
	var sourceNames []string
	for _, c := range e.Copies {
		if c.Target != t.Name() {
			sourceNames = append(sourceNames, c.Target)
		}
	}
	opened, err := v.OpenFrom(e, nil, sourceNames)
	if err != nil {
		return fail(err)
	}
	until := v.cfg.Now().Add(v.cfg.LockFor)
	lock := lockName(until, v.uniqueSuffix())
	if err := v.prepareForWriting(ctx, t); err != nil {
		return fail(err)
	}
	if err := v.putLock(ctx, t, id, lock, until, "copy"); err != nil {
		return fail(err)
	}
	for _, p := range e.Manifest.Parts {
		n, err := v.copyPart(ctx, opened.sources, t, p, e.LockedUntil())
		result.Resumed += n
		if err != nil {
			if isNew := !slices.ContainsFunc(e.Copies, func(c catalog.Copy) bool { return c.Target == t.Name() }); isNew {
				err = errors.Join(err, discardIfFull(ctx, t, id, err))
			}
			return fail(err)
		}
	}
	if err := removeIfDamaged(ctx, t, key(id, manifestName), signed); err != nil {
		return fail(err)
	}
	r, err := v.commitOn(ctx, func() {}, nil, t, e.Manifest, signed, e.LockedUntil())
	if err != nil {
		return fail(err)
	}
	name := receiptsName + v.uniqueSuffix() + ".json"
	err = v.signAndStore(ctx, id, name, catalog.KindReceipts, []catalog.Receipt{r})
	if err = errors.Join(err, t.Delete(ctx, key(id, lock))); err != nil {
		return fail(err)
	}
	return result
}

// signedManifest returns the verified, signed bytes of a backup's manifest.
func (v *Vault) signedManifest(ctx context.Context, e catalog.Entry) ([]byte, error) {
	keys, _ := v.trustedKeys(ctx)
	var failed []error
	for _, c := range e.Copies {
		t, ok := v.target(c.Target)
		if !ok || c.State == catalog.Unavailable || c.State == catalog.Incomplete {
			continue
		}
		b, err := target.ReadAll(ctx, t, key(e.Manifest.ID, manifestName), maxDocument)
		var m catalog.Manifest
		if err == nil {
			err = catalog.Verify(catalog.KindManifest, b, keys, &m)
		}
		if err == nil && !reflect.DeepEqual(m.Parts, e.Manifest.Parts) {
			err = i18n.Errorf("manifest changed after it was listed")
		}
		if err == nil {
			return b, nil
		}
		failed = append(failed, err)
	}
	return nil, i18n.Errorf("read manifest: %w", errors.Join(append(failed, i18n.Errorf("no target has a valid manifest"))...))
}

// removeIfDamaged deletes the document at key k if it is known to differ from signed.
func removeIfDamaged(ctx context.Context, t target.Target, k string, signed []byte) error {
	b, err := target.ReadAll(ctx, t, k, maxDocument)
	switch {
	case errors.Is(err, target.ErrNotFound), err == nil && bytes.Equal(b, signed):
		return nil
	case err != nil && !isDamage(ctx, t, k, int64(len(signed)), err):
		return err
	}
	return t.Delete(ctx, k)
}

// isDamage reports whether a failed read shows that an object of the given size is damaged. Other
// failures, such as a dropped connection, are no reason to delete it.
func isDamage(ctx context.Context, t target.Target, key string, size int64, readErr error) bool {
	if errors.Is(readErr, errReadBack) || errors.Is(readErr, syscall.EIO) {
		return true
	}
	stored, err := t.Stat(ctx, key)
	return err == nil && stored.Size != size
}

// copyPart uploads or repairs a part on a target, and returns how many bytes were already there.
func (v *Vault) copyPart(ctx context.Context, from *sources, t target.Target, p catalog.Part, retainUntil time.Time) (int64, error) {
	k := key(from.backupID, p.Object)
	_, err := t.Stat(ctx, k)
	if err == nil {
		err := v.readBack(ctx, t, from.backupID, p, func() {})
		if err == nil {
			return p.Sealed.Size, nil
		}
		if !isDamage(ctx, t, k, p.Sealed.Size, err) {
			return 0, err
		}
		// The damaged part may hold the only good copy of some chunks. Chunks from several damaged
		// copies cannot replace it, because those copies are being repaired at the same time.
		if !slices.ContainsFunc(from.copies, func(s *source) bool { return v.isPartIntact(ctx, s.target, from.backupID, p) }) {
			return 0, i18n.Errorf("%s is damaged, but was kept because no other target has an intact copy of it", p.Object)
		}
		if err := t.Delete(ctx, k); err != nil {
			return 0, err
		}
	} else if !errors.Is(err, target.ErrNotFound) {
		return 0, err
	}
	offset, err := target.Partial(ctx, t, k)
	if err != nil || offset > p.Sealed.Size {
		offset = 0
	}
	err = v.putPart(ctx, from, t, p, offset, retainUntil)
	badPartial := errors.Is(err, target.ErrOffset) || errors.Is(err, io.ErrUnexpectedEOF)
	if err == nil {
		err = v.readBack(ctx, t, from.backupID, p, func() {})
		badPartial = err != nil && isDamage(ctx, t, k, p.Sealed.Size, err)
	}
	if err == nil || offset == 0 || ctx.Err() != nil || !badPartial {
		return offset, err
	}
	// The partial upload was not a prefix of this part, so start again from the beginning.
	if err := t.Delete(ctx, k); err != nil {
		return 0, err
	}
	return 0, v.putPart(ctx, from, t, p, 0, retainUntil)
}

func (v *Vault) putPart(ctx context.Context, from *sources, t target.Target, p catalog.Part, offset int64, retainUntil time.Time) error {
	src := from.stream(ctx, p, offset)
	defer src.Close()
	r := observedReader{src, func(n int64) {
		v.cfg.Throttle(ctx, n)
		v.cfg.Progress(t.Name(), p.Object, n)
	}}
	return t.Put(ctx, key(from.backupID, p.Object), r, target.PutOptions{Offset: offset, RetainUntil: retainUntil})
}
