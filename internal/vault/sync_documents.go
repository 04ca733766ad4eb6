package vault

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// backupDocs are a backup's proofs, holds and receipts, by name. Names are never reused, so if two
// documents with the same name differ, one of them is damaged.
type backupDocs map[string]*docCopies

// docCopies is the state of one document across all targets.
type docCopies struct {
	bytes   []byte          // the signed bytes; nil if no target has a valid copy
	validOn map[string]bool // by target: whether its copy is valid
}

// recordDocument notes that a target has a document, which is valid if err is nil.
func (c *Catalogue) recordDocument(id, name, targetName string, b []byte, err error) {
	all := c.docs[id]
	if all == nil {
		all = backupDocs{}
		c.docs[id] = all
	}
	d := all[name]
	if d == nil {
		d = &docCopies{validOn: map[string]bool{}}
		all[name] = d
	}
	d.validOn[targetName] = err == nil
	if err == nil {
		d.bytes = b
	}
}

// alreadyVerified reports whether b is identical to a document that has been verified.
func (c *Catalogue) alreadyVerified(id, name string, b []byte) bool {
	d := c.docs[id][name]
	return d != nil && d.bytes != nil && bytes.Equal(d.bytes, b)
}

// syncDocuments copies missing proofs and receipts to a target for the backups that it has, and
// replaces damaged documents. A later copy then counts as proven even if all other targets are
// lost. A damaged hold is replaced, but a missing hold is never copied: it may have been released
// while the target that still has it was unavailable.
func (v *Vault) syncDocuments(ctx context.Context, cat Catalogue, t target.Target) []Copied {
	var done []Copied
	for _, e := range cat.Entries {
		id := e.Manifest.ID
		if len(cat.dropping[id]) > 0 || ctx.Err() != nil {
			continue
		}
		docs := cat.docs[id]
		hasBackup := sync.OnceValue(func() bool { return v.hasBackup(ctx, t, e) })
		for _, name := range slices.Sorted(maps.Keys(docs)) {
			d := docs[name]
			valid, exists := d.validOn[t.Name()]
			if d.bytes == nil || valid {
				continue
			}
			// A missing document is copied only if it is not a hold and the target has the backup.
			if !exists && (strings.HasPrefix(name, holdPrefix) || !hasBackup()) {
				continue
			}
			err := v.rewriteDocument(ctx, t, key(id, name), d.bytes, exists)
			if err != nil {
				err = i18n.Errorf("copy %s of backup %s to target %s: %w", name, id, t.Name(), err)
			}
			if err != nil || exists { // only repairs and failures are reported
				done = append(done, Copied{Backup: id, Target: t.Name(), Object: name, Err: err})
			}
		}
	}
	return done
}

// hasBackup reports whether a target has a copy of a backup, including one made since the listing.
func (v *Vault) hasBackup(ctx context.Context, t target.Target, e catalog.Entry) bool {
	if slices.ContainsFunc(e.Copies, func(c catalog.Copy) bool { return c.Target == t.Name() && c.State == catalog.Complete }) {
		return true
	}
	_, err := t.Stat(ctx, key(e.Manifest.ID, manifestName))
	return err == nil
}

func (v *Vault) rewriteDocument(ctx context.Context, t target.Target, k string, b []byte, exists bool) error {
	if exists {
		if err := removeIfDamaged(ctx, t, k, b); err != nil && !errors.Is(err, target.ErrNotFound) {
			return err
		}
	}
	return putDoc(ctx, t, k, b, time.Time{})
}
