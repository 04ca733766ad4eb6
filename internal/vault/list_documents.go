package vault

import (
	"crypto/ed25519"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// addDocuments adds a backup's proofs, holds and receipts to its entry. A document stored on several
// targets is added once.
func (b *builder) addDocuments(targetName, id string, l *listing) {
	entry := b.entries[id]
	if entry == nil {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(l.docs)) {
		var err error
		doc := l.docs[name]
		switch {
		case l.errs[name] != nil:
			err = l.errs[name]
		case b.cat.alreadyVerified(id, name, doc): // already added from another target
		case strings.HasPrefix(name, proofPrefix):
			entry.Proofs, err = appendVerified(entry.Proofs, catalog.KindProof, doc, b.keys, func(p catalog.Proof) string { return p.Backup }, id)
		case strings.HasPrefix(name, holdPrefix):
			entry.Holds, err = appendVerified(entry.Holds, catalog.KindHold, doc, b.keys, func(h catalog.Hold) string { return h.Backup }, id)
		case strings.HasPrefix(name, receiptsName):
			err = b.addReceipts(entry, doc, id)
		}
		if name == manifestName {
			continue
		}
		b.cat.recordDocument(id, name, targetName, doc, err)
		if err != nil {
			b.addProblem(DocumentBad, targetName, id, name, err)
		}
	}
}

// addReceipts verifies a receipts document, and adds its receipts to the entry unless they are there.
func (b *builder) addReceipts(entry *catalog.Entry, doc []byte, id string) error {
	var list []catalog.Receipt
	if err := catalog.Verify(catalog.KindReceipts, doc, b.keys, &list); err != nil {
		return err
	}
	for _, r := range list {
		if r.Backup != id {
			return i18n.Errorf("the receipt belongs to backup %s", r.Backup)
		}
		isSame := func(o catalog.Receipt) bool {
			return o.Target == r.Target && o.Medium == r.Medium && o.When.Equal(r.When) && o.LockedUntil.Equal(r.LockedUntil) && o.Thinned == r.Thinned
		}
		if !slices.ContainsFunc(entry.Receipts, isSame) {
			entry.Receipts = append(entry.Receipts, r)
		}
	}
	return nil
}

// appendVerified verifies a document of backup id and appends it to list, unless it is already there.
func appendVerified[T any](list []T, kind catalog.Kind, doc []byte, keys []ed25519.PublicKey, backupOf func(T) string, id string) ([]T, error) {
	var document T
	if err := catalog.Verify(kind, doc, keys, &document); err != nil {
		return list, err
	}
	if backupOf(document) != id {
		return list, i18n.Errorf("the %s belongs to backup %s", kind, backupOf(document))
	}
	if slices.ContainsFunc(list, func(o T) bool { return fmt.Sprint(o) == fmt.Sprint(document) }) {
		return list, nil
	}
	return append(list, document), nil
}

// applyReceipts adds what the receipts record: object locks, and copies on targets and media that
// are currently unavailable. It also reports copies that have a receipt but are gone.
func (b *builder) applyReceipts(entry *catalog.Entry) {
	mounted := map[string]string{} // the mounted medium of each target that responded
	for _, t := range b.cat.Targets {
		if t.Err == nil {
			mounted[t.Name] = t.Medium
		}
	}
	lost := map[string]bool{}
	for _, r := range entry.Receipts {
		if entry.Thinned(r.Target) {
			continue
		}
		medium, responded := mounted[r.Target]
		if !responded || medium != r.Medium {
			if _, configured := b.v.target(r.Target); configured {
				addUnavailableCopy(entry, r)
			}
			continue
		}
		hasCopy := false
		for i := range entry.Copies {
			if c := &entry.Copies[i]; c.Target == r.Target && c.State != catalog.Unavailable {
				hasCopy = true
				c.ReadBack = later(c.ReadBack, r.When)
				c.LockedUntil = later(c.LockedUntil, r.LockedUntil)
			}
		}
		if !hasCopy && !lost[r.Target] && len(b.cat.dropping[entry.Manifest.ID]) == 0 {
			lost[r.Target] = true
			b.addProblem(CopyLost, r.Target, entry.Manifest.ID, "", i18n.Errorf("the copy was verified at %s but is now missing", r.When.Format(time.RFC3339)))
		}
	}
}

// addUnavailableCopy records the copy that a receipt vouches for, or updates its times.
func addUnavailableCopy(entry *catalog.Entry, r catalog.Receipt) {
	for i := range entry.Copies {
		if c := &entry.Copies[i]; c.Target == r.Target && c.Medium == r.Medium {
			c.ReadBack, c.LockedUntil = later(c.ReadBack, r.When), later(c.LockedUntil, r.LockedUntil)
			return
		}
	}
	entry.Copies = append(entry.Copies, catalog.Copy{Target: r.Target, State: catalog.Unavailable, Medium: r.Medium,
		LockedUntil: r.LockedUntil, ReadBack: r.When})
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// lockExpiry parses the expiry time in a lock file's name. It returns false for any other name.
func lockExpiry(name string) (time.Time, bool) {
	text, _, ok := strings.Cut(strings.TrimPrefix(name, lockPrefix), ".")
	n, err := strconv.ParseInt(text, 10, 64)
	return time.Unix(n, 0), ok && err == nil && strings.HasPrefix(name, lockPrefix)
}
