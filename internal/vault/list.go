package vault

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"errors"
	"maps"
	"slices"
	"sort"
	"strings"
	"sync"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// Catalogue is the combined contents of all targets, built from their manifests.
type Catalogue struct {
	Entries  []catalog.Entry // newest first
	Problems []Problem
	Targets  []TargetState
	dropping map[string][]string // by backup: the targets that have a prune's deletion marker
	docs     map[string]backupDocs
}

// TargetState is the result of listing one target.
type TargetState struct {
	Name       string
	Properties target.Properties
	Medium     string // the label of the mounted medium
	Err        error  // nil if the listing succeeded
}

// ProblemCode identifies a kind of problem.
type ProblemCode string

// The kinds of problems.
const (
	TargetDown        ProblemCode = "target-down"
	ManifestDamaged   ProblemCode = "manifest-damaged"
	ManifestForged    ProblemCode = "manifest-forged"    // modified, or signed by an untrusted key
	ManifestMisplaced ProblemCode = "manifest-misplaced" // the directory holds another backup's manifest
	ManifestDiffers   ProblemCode = "manifest-differs"   // two correctly signed manifests differ
	PartMissing       ProblemCode = "part-missing"
	PartSize          ProblemCode = "part-size"
	CopyLost          ProblemCode = "copy-lost"    // a target has a receipt, but no longer the copy
	DocumentBad       ProblemCode = "document-bad" // a proof, hold or receipt failed verification
	Orphan            ProblemCode = "orphan"       // parts whose manifest was removed externally; never deleted
	Leftover          ProblemCode = "leftover"     // from an interrupted upload or prune; the next prune removes it
	KeysFromVault     ProblemCode = "keys-from-vault"
)

// Problem is a problem found in the vault, and its location.
type Problem struct {
	Code   ProblemCode
	Target string
	Backup string
	Object string
	Err    error
}

// Find returns the backup with the given ID.
func (c Catalogue) Find(id string) (catalog.Entry, bool) {
	for _, e := range c.Entries {
		if e.Manifest.ID == id {
			return e, true
		}
	}
	return catalog.Entry{}, false
}

// listing is the contents of one backup's directory on one target.
type listing struct {
	objects map[string]target.Object // complete objects, by name
	partial map[string]target.Object
	docs    map[string][]byte // the contents of the manifest and other documents
	errs    map[string]error  // errors from reading those documents
}

// List builds the catalogue from all targets. An unreachable target is reported as a Problem.
// List fails only if ctx is done, or with ErrSeveralSigners.
func (v *Vault) List(ctx context.Context) (Catalogue, error) { return v.list(ctx, backupsKey) }

// ListOne is like List, but reads only one backup, so its result must not be used to decide about
// deletions. If id is not a valid name, it lists all backups.
func (v *Vault) ListOne(ctx context.Context, id string) (Catalogue, error) {
	if catalog.CheckName(id) != nil {
		return v.List(ctx)
	}
	return v.list(ctx, key(id, ""))
}

// list builds the catalogue from the objects whose keys start with prefix.
func (v *Vault) list(ctx context.Context, prefix string) (Catalogue, error) {
	keys, trust := v.trustedKeys(ctx)
	var mu sync.Mutex
	found := map[string]map[string]*listing{} // target → backup
	errs := v.eachTargetWithin(ctx, 5*v.cfg.IdleTimeout, func(ctx context.Context, t target.Target) error {
		all, err := v.listTarget(ctx, t, prefix)
		if err == nil && len(all) == 0 {
			err = v.checkPrepared(ctx, t) // distinguish an empty target from a wrong location
		}
		if err == nil {
			mu.Lock()
			found[t.Name()] = all
			mu.Unlock()
		}
		return err
	})
	if err := ctx.Err(); err != nil {
		return Catalogue{}, i18n.Errorf("list vault: %w", err)
	}
	mu.Lock()
	defer mu.Unlock()
	b := builder{v: v, keys: keys, trust: trust, listings: found, entries: map[string]*catalog.Entry{}, signedManifests: map[string][]byte{}}
	b.bySigner, b.keysInVault = map[string][]string{}, sync.OnceValue(func() []ed25519.PublicKey { return v.Keys(ctx) })
	b.cat.dropping, b.cat.docs = map[string][]string{}, map[string]backupDocs{}
	for _, t := range v.cfg.Targets {
		err := errs[t.Name()]
		b.cat.Targets = append(b.cat.Targets, TargetState{t.Name(), t.Properties(), mediumLabel(t), err})
		if err != nil {
			b.addProblem(TargetDown, t.Name(), "", "", err)
		}
	}
	cat := b.build()
	forgetDocuments(ctx, cat.Problems)
	if err := v.checkSigners(keys, trust, b.bySigner); err != nil {
		return Catalogue{}, err
	}
	return cat, nil
}

// listTarget returns a listing for each backup on a target, by ID. It reads the documents concurrently.
func (v *Vault) listTarget(ctx context.Context, t target.Target, prefix string) (map[string]*listing, error) {
	objects, err := t.List(ctx, prefix)
	if err != nil {
		return nil, err
	}
	listings := map[string]*listing{}
	var wg sync.WaitGroup
	var mu sync.Mutex
	slots := make(chan struct{}, 16)
	for _, o := range objects {
		id, name, ok := splitKey(o.Key)
		if !ok {
			continue
		}
		l := listings[id]
		if l == nil {
			l = &listing{map[string]target.Object{}, map[string]target.Object{}, map[string][]byte{}, map[string]error{}}
			listings[id] = l
		}
		if o.Partial {
			l.partial[name] = o
			continue
		}
		l.objects[name] = o
		if !isDocument(name) {
			continue
		}
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			b, err := v.readDocument(ctx, t, o)
			mu.Lock()
			defer mu.Unlock()
			l.docs[name], l.errs[name] = b, err
		})
	}
	wg.Wait()
	for id, l := range listings {
		if err := findPartialUploads(ctx, t, id, l); err != nil {
			return nil, err
		}
		for name, err := range l.errs {
			if errors.Is(err, target.ErrNotFound) { // deleted since it was listed
				delete(l.objects, name)
				delete(l.docs, name)
				delete(l.errs, name)
			}
		}
	}
	return listings, nil
}

func isDocument(name string) bool {
	return name == manifestName || strings.HasPrefix(name, proofPrefix) ||
		strings.HasPrefix(name, holdPrefix) || strings.HasPrefix(name, receiptsName)
}

func isMarker(name string) bool { return name == dropName || strings.HasPrefix(name, lockPrefix) }

// builder combines listings into a catalogue.
type builder struct {
	v               *Vault
	keys            []ed25519.PublicKey
	trust           catalog.Trust
	listings        map[string]map[string]*listing
	entries         map[string]*catalog.Entry
	signedManifests map[string][]byte   // the accepted manifest of each backup
	bySigner        map[string][]string // the IDs of the backups, whether or not their signer is trusted
	keysInVault     func() []ed25519.PublicKey
	cat             Catalogue
}

func (b *builder) addProblem(code ProblemCode, targetName, id, object string, err error) {
	b.cat.Problems = append(b.cat.Problems, Problem{code, targetName, id, object, err})
}

func (b *builder) build() Catalogue {
	if b.trust == catalog.TrustVault {
		b.addProblem(KeysFromVault, "", "", "", i18n.Errorf("no verification key is configured, so the keys stored in the vault are trusted"))
	}
	b.visit(b.addManifest)
	b.visit(b.addCopy)
	b.visit(b.addDocuments)
	for _, row := range b.entries {
		b.applyReceipts(row)
		sort.Slice(row.Proofs, func(i, j int) bool { return row.Proofs[i].When.Before(row.Proofs[j].When) })
		b.cat.Entries = append(b.cat.Entries, *row)
	}
	sort.Slice(b.cat.Entries, func(i, j int) bool {
		return catalog.Newer(b.cat.Entries[i].Manifest, b.cat.Entries[j].Manifest)
	})
	return b.cat
}

// visit calls do for every listing, in a deterministic order.
func (b *builder) visit(do func(t, id string, l *listing)) {
	for _, t := range b.v.cfg.Targets {
		for _, id := range slices.Sorted(maps.Keys(b.listings[t.Name()])) {
			do(t.Name(), id, b.listings[t.Name()][id])
		}
	}
}

// addManifest verifies a target's manifest of a backup, and creates the backup's entry or a problem.
func (b *builder) addManifest(targetName, id string, l *listing) {
	if _, ok := l.objects[manifestName]; !ok {
		return
	}
	if err := l.errs[manifestName]; err != nil {
		b.addProblem(ManifestDamaged, targetName, id, manifestName, err)
		return
	}
	before, known := b.signedManifests[id]
	if known && bytes.Equal(before, l.docs[manifestName]) {
		return // identical to a manifest already verified on another target
	}
	var m catalog.Manifest
	err := catalog.Verify(catalog.KindManifest, l.docs[manifestName], b.keys, &m)
	signer := catalog.Signer(l.docs[manifestName], b.keys)
	if errors.Is(err, catalog.ErrKey) { // the operator needs the whole key in order to trust it
		signer = catalog.Signer(l.docs[manifestName], b.keysInVault())
		err, b.bySigner[signer] = i18n.Errorf("%w: %s", catalog.ErrKey, signer), append(b.bySigner[signer], id)
	}
	if err == nil {
		b.bySigner[signer] = append(b.bySigner[signer], id)
		if err = m.Check(); err != nil {
			err = i18n.Errorf("%w: %w", catalog.ErrDamaged, err)
		}
	}
	switch {
	case errors.Is(err, catalog.ErrDamaged):
		b.addProblem(ManifestDamaged, targetName, id, manifestName, err)
		return
	case err != nil:
		b.addProblem(ManifestForged, targetName, id, manifestName, err)
		return
	case m.ID != id:
		b.addProblem(ManifestMisplaced, targetName, id, manifestName, i18n.Errorf("the manifest belongs to backup %s", m.ID))
		return
	case b.trust == catalog.TrustVault && b.v.cfg.HasKey && !isEncrypted(m):
		b.addProblem(ManifestForged, targetName, id, manifestName, i18n.Errorf("not encrypted, and %w: %s", catalog.ErrKey, signer))
		return
	}
	if !known {
		b.signedManifests[id] = l.docs[manifestName]
		b.entries[id] = &catalog.Entry{Manifest: m, Trust: b.trust, Signer: signer}
	} else {
		b.addProblem(ManifestDiffers, targetName, id, manifestName, i18n.Errorf("the backup has two different manifests with valid signatures"))
	}
}

// addCopy determines the state of a target's copy from object names and sizes.
func (b *builder) addCopy(targetName, id string, l *listing) {
	entry := b.entries[id]
	if _, ok := l.objects[dropName]; ok {
		b.cat.dropping[id] = append(b.cat.dropping[id], targetName)
		if entry != nil {
			b.addProblem(Leftover, targetName, id, dropName, i18n.Errorf("a prune was interrupted or is blocked by a lock; the next prune reconsiders this backup"))
		}
	}
	if entry == nil || !bytes.Equal(l.docs[manifestName], b.signedManifests[id]) {
		b.reportUncommitted(targetName, id, l)
		if entry != nil {
			c := catalog.Copy{Target: targetName}
			c.SetState(catalog.Incomplete, i18n.Textf("no valid manifest"))
			entry.Copies = append(entry.Copies, c)
		}
		return
	}
	c := catalog.Copy{Target: targetName, State: catalog.Complete}
	if tt, ok := b.v.target(targetName); ok {
		c.Medium = mediumLabel(tt)
	}
	for _, p := range entry.Manifest.Parts {
		o, ok := l.objects[p.Object]
		switch {
		case !ok:
			c.SetState(catalog.Damaged, i18n.Textf("%s is missing", p.Object))
			b.addProblem(PartMissing, targetName, id, p.Object, target.ErrNotFound)
		case o.Size != p.Sealed.Size:
			c.SetState(catalog.Damaged, i18n.Textf("%s has the wrong size", p.Object))
			b.addProblem(PartSize, targetName, id, p.Object, i18n.Errorf("size is %d {byte|bytes}, but the manifest says %d", o.Size, p.Sealed.Size))
		}
	}
	entry.Copies = append(entry.Copies, c)
}

// reportUncommitted reports the objects in a directory that has no valid manifest.
func (b *builder) reportUncommitted(targetName, id string, l *listing) {
	if _, ok := l.objects[manifestName]; ok {
		return // already reported as damaged, forged or misplaced
	}
	names := slices.AppendSeq(slices.Collect(maps.Keys(l.objects)), maps.Keys(l.partial))
	if slices.ContainsFunc(names, isMarker) {
		b.addProblem(Leftover, targetName, id, "", i18n.Errorf("an upload or prune is in progress or was interrupted"))
	} else if len(names) > 0 {
		b.addProblem(Orphan, targetName, id, "", i18n.Errorf("the manifest was removed by something other than salvor; the remaining objects are not touched"))
	}
}
