package vault_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/internal/vault/dir"
	"github.com/salvor-project/salvor/internal/vault/retention"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// onlyNewest keeps the last proven backup and any newer ones.
func onlyNewest() retention.Policy { return retention.Policy{ProofLevel: 4} }

// Prune works on a completely full disk, and the next backup fits.
func TestPruneOfAFullDisk(t *testing.T) {
	w := newWorld(t, 0)
	small := t.TempDir()
	if err := unix.Mount("tmpfs", small, "tmpfs", 0, "size=3m"); err != nil {
		t.Skipf("mounting needs root: %v", err)
	}
	defer unix.Unmount(small, unix.MNT_DETACH)
	d, err := dir.New("small", small, target.Properties{Media: "disk"})
	if err != nil {
		t.Fatal(err)
	}
	w.cfg.Targets = []target.Target{d}
	for seed := range uint64(3) {
		w.backup(seed + 1)
		w.advanceClock(time.Hour)
	}
	w.prove(w.list().Entries[0].Manifest.ID)
	if err := os.WriteFile(filepath.Join(small, "ballast"), make([]byte, 4<<20), 0o600); !errors.Is(err, unix.ENOSPC) {
		t.Fatalf("the disk is not full: %v", err)
	}
	if _, err := write(t.Context(), w.vault(), 3); !errors.Is(err, target.ErrFull) {
		t.Fatalf("a backup on a full disk: %v", err)
	}
	decided, dropped, err := w.vault().Prune(t.Context(), onlyNewest(), false)
	if err != nil || len(decided.Drop) != 2 || len(dropped) != 2 || errors.Join(dropped[0].Err, dropped[1].Err) != nil {
		t.Fatalf("dropped %+v, %v", dropped, err)
	}
	if cat := w.list(); len(cat.Entries) != 1 || len(cat.Problems) != 0 {
		t.Errorf("%d backups, %s", len(cat.Entries), codes(cat))
	}
	w.backup(4)
}

// fullTarget rejects writes while it is full, and simulates a crash after a number of deletions.
type fullTarget struct {
	target.Target
	empty bool // empty objects still fit
	until int  // deletions until there is free space; negative for never
	left  int  // deletions until the crash; negative for never
}

func (c *fullTarget) Put(ctx context.Context, key string, r io.Reader, o target.PutOptions) error {
	b, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	if c.left == 0 {
		return errors.New("killed")
	}
	if c.until != 0 && !(c.empty && len(b) == 0) {
		return target.ErrFull
	}
	return c.Target.Put(ctx, key, bytes.NewReader(b), o)
}

func (c *fullTarget) Delete(ctx context.Context, key string) error {
	if c.left == 0 {
		return errors.New("killed")
	}
	c.left--
	if c.until > 0 {
		c.until--
	}
	return c.Target.Delete(ctx, key)
}

// The prune of a full target is interrupted after each possible number of deletions. Kept backups
// stay complete, nothing becomes an orphan, and the next prune finishes the job.
func TestIntegrationPruneOfAFullTargetKilled(t *testing.T) {
	for name, full := range map[string]fullTarget{
		"an empty marker fits":   {empty: true, until: -1},
		"deletions free space":   {until: 1},
		"nothing fits for hours": {until: -1},
	} {
		for left := range 12 {
			t.Run(fmt.Sprintf("%s, %d deletions", name, left), func(t *testing.T) {
				w := newWorld(t, 2)
				old := w.backup(1).Manifest.ID
				w.advanceClock(time.Hour)
				kept := w.backup(2).Manifest.ID
				w.prove(kept)
				raw, one := w.cfg.Targets[0], full
				one.Target, one.left = raw, left
				w.cfg.Targets[0] = &one
				if _, _, err := w.vault().Prune(t.Context(), onlyNewest(), false); err != nil {
					t.Fatal(err)
				}
				w.cfg.Targets[0] = raw
				cat := w.list()
				if strings.Contains(codes(cat), "orphan") {
					t.Errorf("after it was killed: %s", codes(cat))
				}
				if e, ok := cat.Find(kept); !ok || states(e) != "disk1 whole, disk2 whole" {
					t.Errorf("the backup that is kept: %s", states(e))
				}
				if _, dropped, err := w.vault().Prune(t.Context(), onlyNewest(), false); err != nil {
					t.Errorf("the next prune: %+v, %v", dropped, err)
				}
				if _, err := w.vault().Collect(t.Context()); err != nil {
					t.Error(err)
				}
				if files := w.files(old); len(files) != 0 {
					t.Errorf("never deleted: %v", files)
				}
			})
		}
	}
}

// Names and sizes do not reveal bit rot, so the last proven backup is read before older ones go.
func TestADamagedProvenBackupDropsNothing(t *testing.T) {
	w := newWorld(t, 2)
	older := w.backup(1).Manifest.ID
	w.prove(older)
	w.advanceClock(time.Hour)
	oldest := older
	older = w.backup(2).Manifest.ID
	w.prove(older)
	w.advanceClock(time.Hour)
	newest := w.backup(3).Manifest.ID
	w.prove(newest)
	flip := func(b []byte) []byte { b[1000] ^= 1; return b }
	change(t, w.object("disk1", newest, "etcd.snapshot.zst.age"), flip)
	if d, _, err := w.vault().Prune(t.Context(), onlyNewest(), true); err != nil || len(d.Drop) != 2 {
		t.Errorf("with one intact copy of the newest: got drops %+v, %v; want 2", d.Drop, err)
	}
	change(t, w.object("disk2", newest, "etcd.snapshot.zst.age"), flip)
	d, _, err := w.vault().Prune(t.Context(), onlyNewest(), false)
	if err == nil || !strings.Contains(err.Error(), newest) {
		t.Errorf("want an error that names the damaged backup %s, got %v", newest, err)
	}
	if len(d.Drop) != 1 || d.Drop[0].Backup != oldest {
		t.Errorf("dropped %+v, want only %s: the last intact proven backup is %s", d.Drop, oldest, older)
	}
	if e, ok := w.list().Find(older); !ok || len(e.Copies) != 2 {
		t.Fatal("the last good backup is gone")
	} else {
		w.mustRead(e)
	}
}

// A failed upload must not occupy space on its targets for a day.
func TestAbandonFreesSpace(t *testing.T) {
	w := newWorld(t, 2)
	b, err := w.vault().Begin(t.Context(), ours, time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.Part(t.Context(), "bundle.tar", bytes.NewReader(bundleOf(1))); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	if _, err := b.Part(ctx, "etcd.snapshot", io.MultiReader(bytes.NewReader(snapshotOf(1)), &onRead{cancel}, failingReader{errors.New("gone")})); err == nil {
		t.Fatal("Part succeeded although its source failed")
	}
	// The truncated part must not appear as a complete object.
	for _, tgt := range w.cfg.Targets {
		if o, err := tgt.Stat(t.Context(), "backups/"+b.ID()+"/etcd.snapshot.zst.age"); err == nil {
			t.Errorf("%d bytes on %s appear as a complete object", o.Size, tgt.Name())
		}
	}
	b.Abandon(ctx)
	if left := w.files("backups/"); len(left) != 0 {
		t.Errorf("left: %v", left)
	}
}

// Abandon deletes nothing once a manifest exists.
func TestAbandonKeepsCommittedBackup(t *testing.T) {
	w := newWorld(t, 1)
	b, err := w.vault().Begin(t.Context(), ours, time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.Part(t.Context(), "etcd.snapshot", bytes.NewReader(snapshotOf(1))); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(w.object("disk1", b.ID(), "manifest.json"), []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	b.Abandon(t.Context())
	if left := w.files("etcd.snapshot"); len(left) != 1 {
		t.Errorf("left: %v", left)
	}
}

// A lock is respected until it expires, however long ago the last object was written.
func TestCollectRespectsActiveLock(t *testing.T) {
	w := newWorld(t, 1)
	w.cfg.LockFor = 96 * time.Hour
	b, err := w.vault().Begin(t.Context(), ours, time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.Part(t.Context(), "etcd.snapshot", bytes.NewReader(snapshotOf(1))); err != nil {
		t.Fatal(err)
	}
	w.advanceClock(72 * time.Hour)
	if done, err := w.vault().Collect(t.Context()); err != nil || len(done) != 0 {
		t.Errorf("collected %+v, %v", done, err)
	}
	w.advanceClock(25 * time.Hour)
	if done, err := w.vault().Collect(t.Context()); err != nil || len(done) != 1 {
		t.Errorf("collected %+v, %v after its lock expired", done, err)
	}
}
