package vault

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/crypt"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// Backup is a backup in progress. Call Vault.Begin, then Part for each stream, then Commit.
// The backup does not exist until Commit succeeds. Abandon cleans up an uncommitted backup, and
// Vault.Collect cleans up after a process that was killed.
type Backup struct {
	vault       *Vault
	manifest    catalog.Manifest
	retainUntil time.Time
	live        []target.Target   // targets without an error so far
	failed      map[string]error  // by target name
	locks       map[string]string // the current lock file, by target name
	lockRenewed time.Time
	uploads     []*upload // the uploads of all parts
}

// Result is the outcome of Commit. Failed has an error for each target that did not get a copy;
// Vault.Complete creates those copies later.
type Result struct {
	Manifest catalog.Manifest
	Receipts []catalog.Receipt
	Failed   map[string]error
}

// Begin starts a backup on every reachable target except those in Config.DeferredTargets, which get a copy
// afterwards. It fails if no target is left. Targets with object lock protect the backup until
// retainUntil, unless that is zero.
func (v *Vault) Begin(ctx context.Context, cluster catalog.Cluster, retainUntil time.Time) (*Backup, error) {
	if len(v.cfg.Recipients) == 0 && !v.cfg.Plain {
		return nil, i18n.Errorf("begin backup: no encryption recipient is configured, and unencrypted backups are not enabled")
	}
	if v.cfg.Signer == nil {
		return nil, i18n.Errorf("begin backup: no signing key")
	}
	now := v.cfg.Now().UTC()
	var salt [4]byte
	_, _ = rand.Read(salt[:]) // never fails
	id := now.Format("20060102T150405Z") + "-" + hex.EncodeToString(salt[:])
	b := &Backup{vault: v, retainUntil: retainUntil, failed: map[string]error{}, locks: map[string]string{}, manifest: catalog.Manifest{
		Format: catalog.Format, ID: id, Created: now.Truncate(time.Millisecond), Cluster: cluster,
	}}
	if !v.cfg.Plain {
		b.manifest.Recipients = crypt.Fingerprints(v.cfg.Recipients)
	}
	errs := v.eachTarget(ctx, v.prepareForWriting)
	for _, t := range v.cfg.Targets {
		if err := errs[t.Name()]; err != nil {
			b.failed[t.Name()] = err
		} else if !v.cfg.DeferredTargets[t.Name()] {
			b.live = append(b.live, t)
		}
	}
	if err := b.lock(ctx); err != nil {
		b.Abandon(ctx) // a full disk may be left with a partial lock file
		return nil, i18n.Errorf("begin backup: %w", err)
	}
	return b, nil
}

// ID returns the backup's ID. IDs sort by creation time.
func (b *Backup) ID() string { return b.manifest.ID }

// lock writes or renews the lock file that marks an upload in progress. A target that rejects
// the lock is dropped from the backup.
func (b *Backup) lock(ctx context.Context) error {
	v, id := b.vault, b.manifest.ID
	now := v.cfg.Now()
	until := now.Add(v.cfg.LockFor)
	name := lockName(until, v.uniqueSuffix())
	failed, locks := maps.Clone(b.failed), maps.Clone(b.locks) // a target that responds late must not race with the writes below
	errs := v.eachTarget(ctx, func(ctx context.Context, t target.Target) error {
		if failed[t.Name()] != nil || v.cfg.DeferredTargets[t.Name()] {
			return nil
		}
		if err := v.putLock(ctx, t, id, name, until, "upload"); err != nil {
			return err
		}
		if old := locks[t.Name()]; old != "" {
			return t.Delete(ctx, key(id, old))
		}
		return nil
	})
	for _, t := range b.live {
		if err := errs[t.Name()]; err != nil {
			b.dropTarget(t, err)
			continue
		}
		b.locks[t.Name()] = name
	}
	b.lockRenewed = now
	if len(b.live) == 0 {
		return b.withTargetErrors(i18n.Errorf("no target is writable"))
	}
	return nil
}

// withTargetErrors returns summary, followed by the error of each target.
func (b *Backup) withTargetErrors(summary error) error {
	return errors.Join(slices.AppendSeq([]error{summary}, maps.Values(b.failed))...)
}

func (v *Vault) putLock(ctx context.Context, t target.Target, id, name string, until time.Time, why string) error {
	who, err := os.Hostname()
	if err != nil {
		who = "unknown host"
	}
	return putDoc(ctx, t, key(id, name), marker{Who: who, Why: why, At: v.cfg.Now().UTC(), Until: until.UTC(), Process: processID(os.Getpid())}.bytes(), time.Time{})
}

// dropTarget drops a target from the backup. It allocates a new slice, because the uploads of a part
// may still refer to the old one.
func (b *Backup) dropTarget(t target.Target, err error) {
	b.failed[t.Name()] = err
	b.live = slices.DeleteFunc(slices.Clone(b.live), func(l target.Target) bool { return l.Name() == t.Name() })
}

// Part compresses and encrypts a stream and uploads it to all remaining targets concurrently, in
// one pass and with bounded memory. It fails if reading r fails or if every target has failed.
func (b *Backup) Part(ctx context.Context, name string, r io.Reader) (catalog.Part, error) {
	return b.store(ctx, name, r, false)
}

// ErrTrailer means that a snapshot was damaged before it reached the vault.
var ErrTrailer = i18n.Errorf("the snapshot does not match its own checksum")

// Snapshot is like Part for an etcd snapshot. It fails with ErrTrailer unless its checksum trailer is right.
func (b *Backup) Snapshot(ctx context.Context, r io.Reader) (catalog.Part, error) {
	return b.store(ctx, SnapshotPart, r, true)
}

func (b *Backup) store(ctx context.Context, name string, r io.Reader, needsTrailer bool) (catalog.Part, error) {
	part := catalog.Part{Name: name, Object: name + ".zst", Chunk: b.vault.cfg.Chunk}
	if err := catalog.CheckName(name); err != nil {
		return part, i18n.Errorf("back up part: %w", err)
	}
	if b.vault.cfg.Now().Sub(b.lockRenewed) > b.vault.cfg.LockFor/3 { // renew the lock well before it expires
		if err := b.lock(ctx); err != nil {
			return part, i18n.Errorf("back up %s: %w", name, err)
		}
	}
	var recipients []crypt.Recipient
	if !b.vault.cfg.Plain {
		part.Object += ".age"
		recipients = b.vault.cfg.Recipients
	}
	out := b.vault.newFanout(ctx, key(b.manifest.ID, part.Object), b.live, b.retainUntil)
	b.uploads = append(b.uploads, out.uploads...)
	w, err := b.encryptTo(ctx, out, recipients, r)
	if err == nil && needsTrailer && !w.HasTrailer() {
		err = ErrTrailer
	}
	if err == nil {
		err = out.finish()
	}
	if err != nil {
		out.abort(err)
		return part, i18n.Errorf("back up %s: %w", name, err)
	}
	for _, d := range out.uploads {
		d.stop(nil)
		if d.dropped != nil {
			b.dropTarget(d.target, d.dropped)
		}
	}
	part.Encoding, part.Plain, part.Sealed, part.Chunks = w.Encoding(), w.Plain(), w.Sealed(), out.chunkDigests
	part.Frames = w.Frames()
	b.manifest.Parts = append(b.manifest.Parts, part)
	return part, nil
}

// encryptTo streams r to the fanout. The returned writer has the digests.
func (b *Backup) encryptTo(ctx context.Context, f *fanout, recipients []crypt.Recipient, r io.Reader) (*crypt.Writer, error) {
	w, err := crypt.NewWriter(f, recipients)
	if err != nil {
		return nil, err
	}
	_, err = io.CopyBuffer(struct{ io.Writer }{w}, target.WithContext(ctx, r), make([]byte, 1<<20))
	return w, cmp.Or(err, w.Close())
}

// Facts describe a backup. They are known once its parts have been uploaded.
type Facts struct {
	Cluster       catalog.Cluster // replaces the cluster passed to Begin, unless empty
	Revision      int64
	Highest       int64 // the highest revision seen on any member; zero if unknown
	Source        string
	Salvaged      bool
	WithoutQuorum bool
	History       catalog.History
	Unchecked     bool // the cluster could not be compared with earlier backups
	Log           catalog.LogPosition
	Members       []catalog.Member
	Comparison    *catalog.Comparison
	Objects       *catalog.Objects
	Tools         map[string]string
	Missing       []catalog.Note
	// Fence, if not nil, is called for each target after the parts are verified and just before
	// the manifest is written. The manifest is not written if Fence fails, or once the deadline
	// that it returns has passed.
	Fence func(ctx context.Context) (until time.Time, err error)
	// Tee, if not nil, receives the parts as they are read back from one of the targets.
	Tee Tee
}

// Commit verifies every part by reading it back from each remaining target, and then writes the
// manifest, which makes the backup exist on that target. It fails if no target succeeds.
func (b *Backup) Commit(ctx context.Context, facts Facts) (Result, error) {
	m := &b.manifest
	m.Revision, m.Source, m.Salvaged, m.Log = facts.Revision, facts.Source, facts.Salvaged, facts.Log
	m.Unchecked, m.WithoutQuorum, m.History = facts.Unchecked, facts.WithoutQuorum, facts.History
	m.Members, m.Missing, m.Tools, m.Highest = facts.Members, facts.Missing, maps.Clone(facts.Tools), facts.Highest
	m.Cluster, m.Objects, m.Comparison = cmp.Or(facts.Cluster, m.Cluster), facts.Objects, facts.Comparison
	if err := m.Check(); err != nil {
		return Result{}, i18n.Errorf("commit backup: %w", err)
	}
	signed, err := catalog.Sign(catalog.KindManifest, m, b.vault.cfg.Signer)
	if err != nil {
		return Result{}, i18n.Errorf("commit backup: %w", err)
	}
	answers := wait.Parallel(b.live, func(t target.Target) commitResult {
		if facts.Tee != nil && t.Name() == b.live[0].Name() {
			t = teeTarget{t, *m, facts.Tee}
		}
		return b.vault.withWatchdog(ctx, t, func(ctx context.Context, alive func()) (catalog.Receipt, error) {
			return b.vault.commitOn(ctx, alive, facts.Fence, t, *m, signed, b.retainUntil)
		})
	})
	res := Result{Manifest: *m, Failed: b.failed}
	for _, a := range answers {
		if a.err != nil {
			b.dropTarget(a.target, a.err)
			continue
		}
		res.Receipts = append(res.Receipts, a.receipt)
	}
	if len(res.Receipts) == 0 {
		return res, i18n.Errorf("commit backup %s: %w", m.ID, b.withTargetErrors(i18n.Errorf("no target has a complete copy")))
	}
	err = b.vault.signAndStore(ctx, m.ID, receiptsName+b.vault.uniqueSuffix()+".json", catalog.KindReceipts, res.Receipts)
	b.unlock(ctx)
	if err != nil {
		return res, i18n.Errorf("backup %s was committed, but writing its receipts failed: %w", m.ID, err)
	}
	return res, nil
}

type commitResult struct {
	target  target.Target
	receipt catalog.Receipt
	err     error
}

// withWatchdog runs a commit on one target. If it does not call alive for Config.IdleTimeout, its
// context is canceled. If it ignores that too, withWatchdog returns without waiting for it.
func (v *Vault) withWatchdog(ctx context.Context, t target.Target, do func(ctx context.Context, alive func()) (catalog.Receipt, error)) commitResult {
	watched, alive, end := v.withIdleTimeout(ctx)
	defer end()
	done := make(chan commitResult, 1)
	go func() {
		r, err := do(watched, alive)
		done <- commitResult{t, r, err}
	}()
	select {
	case a := <-done:
		return a
	case <-watched.Done():
	}
	select {
	case a := <-done:
		return a
	case <-time.After(2 * time.Second):
		return commitResult{target: t, err: maybeCommittedError{context.Cause(watched)}}
	}
}

// commitOn verifies the parts on one target and writes the manifest there. fence is as in Facts.
func (v *Vault) commitOn(ctx context.Context, alive func(), fence func(context.Context) (time.Time, error), t target.Target, m catalog.Manifest, signedManifest []byte, retainUntil time.Time) (catalog.Receipt, error) {
	receipt := catalog.Receipt{Backup: m.ID, Target: t.Name(), Medium: mediumLabel(t)}
	if t.Properties().Immutable {
		receipt.LockedUntil = retainUntil.UTC()
	}
	for _, p := range m.Parts {
		if err := v.readBack(ctx, t, m.ID, p, alive); err != nil {
			return receipt, err
		}
		receipt.Sealed = append(receipt.Sealed, p.Sealed)
	}
	if fence != nil {
		deadline, err := fence(ctx)
		if err != nil {
			return receipt, err
		}
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline)
		defer cancel()
	}
	if err := putDoc(ctx, t, key(m.ID, manifestName), signedManifest, retainUntil); err != nil {
		return receipt, maybeCommittedError{err}
	}
	receipt.When = v.cfg.Now().UTC()
	return receipt, nil
}

// readBack reads a part from a target and compares every chunk with its digest. It calls alive
// whenever data arrives.
func (v *Vault) readBack(ctx context.Context, t target.Target, id string, p catalog.Part, alive func()) error {
	ctx, beat, end := v.withIdleTimeout(ctx)
	defer end()
	src, err := t.Get(ctx, key(id, p.Object), 0, -1)
	if err != nil {
		return err
	}
	defer src.Close()
	buf := make([]byte, min(p.Chunk, max(p.Sealed.Size, 1)))
	for i, want := range p.Chunks {
		n := min(p.Chunk, p.Sealed.Size-int64(i)*p.Chunk)
		if _, err := io.ReadFull(observedReader{src, func(int64) { beat(); alive() }}, buf[:n]); err != nil {
			return i18n.Errorf("read back %s from target %s: %w", p.Object, t.Name(), err)
		}
		sum := sha256.Sum256(buf[:n])
		if hex.EncodeToString(sum[:]) != want {
			return i18n.Errorf("read back %s from target %s: chunk %d: %w", p.Object, t.Name(), i, errReadBack)
		}
	}
	// Every chunk matched in order, so the whole part matches unless there is trailing data.
	if n, _ := io.ReadFull(src, buf[:1]); n != 0 {
		return i18n.Errorf("read back %s from target %s: %w", p.Object, t.Name(), errReadBack)
	}
	return nil
}

// withIdleTimeout returns a context that is canceled if alive is not called for Config.IdleTimeout.
func (v *Vault) withIdleTimeout(ctx context.Context) (_ context.Context, alive, end func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(v.cfg.IdleTimeout, func() { cancel(errNotResponding) })
	return ctx, func() { timer.Reset(v.cfg.IdleTimeout) }, func() { timer.Stop(); cancel(nil) }
}

// unlock removes this upload's locks from the targets where the backup is committed, and its
// partial copies from full disks. Complete or Collect deals with the other targets.
func (b *Backup) unlock(ctx context.Context) {
	failed, locks, id := maps.Clone(b.failed), maps.Clone(b.locks), b.manifest.ID
	b.vault.eachTarget(ctx, func(ctx context.Context, t target.Target) error {
		if name := locks[t.Name()]; name != "" && failed[t.Name()] == nil {
			return t.Delete(ctx, key(id, name))
		}
		return discardIfFull(ctx, t, id, failed[t.Name()])
	})
}

// mediumLabel returns the label of a target's mounted medium, or "" if it is not removable.
func mediumLabel(t target.Target) string {
	if l, ok := t.(interface{ MediumLabel() string }); ok {
		return l.MediumLabel()
	}
	return ""
}

func lockName(until time.Time, stamp string) string {
	return fmt.Sprintf("%s%d.%s.json", lockPrefix, until.Unix(), stamp)
}
