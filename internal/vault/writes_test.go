package vault_test

import (
	"context"
	"errors"
	"io"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// recordingTarget wraps a target and records each write and deletion, using the first word of the
// object's name. It can reject one such operation. "pass" is a put of a temporary object.
type recordingTarget struct {
	target.Target
	refused string
	with    error
	mu      sync.Mutex
	done    []string
}

func (w *world) record(i int) *recordingTarget {
	n := &recordingTarget{Target: w.cfg.Targets[i], with: target.ErrDenied}
	w.cfg.Targets[i] = n
	return n
}

func (n *recordingTarget) record(verb, key string) error {
	kind, _, _ := strings.Cut(path.Base(key), ".")
	n.mu.Lock()
	defer n.mu.Unlock()
	if strings.HasPrefix(key, "backups/") {
		n.done = append(n.done, verb+" "+kind)
	}
	if verb+" "+kind == n.refused {
		return n.with
	}
	return nil
}

func (n *recordingTarget) Put(ctx context.Context, key string, r io.Reader, o target.PutOptions) error {
	if err := n.record(map[bool]string{false: "put", true: "pass"}[o.Temporary], key); err != nil {
		return err
	}
	return n.Target.Put(ctx, key, r, o)
}

func (n *recordingTarget) Delete(ctx context.Context, key string) error {
	if err := n.record("delete", key); err != nil {
		return err
	}
	return n.Target.Delete(ctx, key)
}

// assertOps checks the operations recorded since the last call.
func (n *recordingTarget) assertOps(t *testing.T, want string) {
	t.Helper()
	if got := strings.Join(n.done, ", "); got != want {
		t.Errorf("got:  %s\nwant: %s", got, want)
	}
	n.done = nil
}

// The manifest is written last and deleted first, and a marker is deleted after the objects that it
// covers. Temporary objects are exempt from a bucket's default retention.
func TestOrderOfWritesAndDeletes(t *testing.T) {
	w := newWorld(t, 1)
	disk := w.record(0)
	old := w.backup(1).Manifest.ID
	disk.assertOps(t, "pass lock, put etcd, put bundle, put manifest, put receipts, delete lock")
	must(t, w.vault().Hold(t.Context(), catalog.Hold{Backup: old}))
	must(t, w.vault().Release(t.Context(), old))
	disk.assertOps(t, "pass hold, delete hold")
	w.advanceClock(time.Hour)
	w.prove(w.backup(2).Manifest.ID)
	disk.done = nil
	_, err := w.prune()
	must(t, err)
	slices.Sort(disk.done[2:5])
	disk.assertOps(t, "pass drop, delete manifest, delete bundle, delete etcd, delete receipts, delete drop")
}

func TestCompleteReplacesOnlyDamagedObjects(t *testing.T) {
	w := newWorld(t, 2)
	m := w.backup(1).Manifest
	disk := w.record(0)
	for object, want := range map[string]string{
		m.Parts[1].Object: "delete bundle, put bundle, put manifest", // the manifest already exists and is kept
		"manifest.json":   "delete manifest, put manifest",
	} {
		change(t, w.object("disk1", m.ID, object), func(b []byte) []byte { return b[:100] })
		w.complete()
		disk.assertOps(t, "pass lock, "+want+", put receipts, delete lock")
	}
}

// brokenDownloads is a target whose downloads of backup parts end early, as on a dropped connection.
type brokenDownloads struct{ target.Target }

func (b brokenDownloads) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	if strings.HasSuffix(key, ".age") {
		length = 1
	}
	return b.Target.Get(ctx, key, offset, length)
}

func TestCompleteKeepsAPartThatItCannotRead(t *testing.T) {
	w := newWorld(t, 2)
	w.backup(1)
	w.cfg.Targets[0], w.cfg.VerifyCopies = brokenDownloads{w.cfg.Targets[0]}, true
	disk := w.record(0)
	done, err := w.vault().Complete(t.Context(), nil)
	if err != nil || len(done) != 1 {
		t.Fatalf("got %+v, %v; want one result", done, err)
	}
	assertErrorContains(t, done[0].Err, "read back")
	disk.assertOps(t, "pass lock")
}

// failingReads is a target on which every read of the objects with a name prefix fails.
type failingReads struct {
	target.Target
	prefix string
	err    error
}

func (f failingReads) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	if strings.HasPrefix(path.Base(key), f.prefix) {
		return nil, f.err
	}
	return f.Target.Get(ctx, key, offset, length)
}

func TestUnreadableDocumentIsDeletedOnlyAfterAnIOError(t *testing.T) {
	for _, document := range []string{"proof", "manifest"} {
		for readErr, want := range map[error]bool{syscall.ECONNRESET: false, syscall.EIO: true} {
			w := newWorld(t, 2)
			w.prove(w.backup(1).Manifest.ID)
			w.cfg.Targets[0] = failingReads{w.cfg.Targets[0], document, readErr}
			disk := w.record(0)
			_, err := w.vault().Complete(t.Context(), nil)
			must(t, err)
			if got := slices.Contains(disk.done, "delete "+document); got != want {
				t.Errorf("%s, %v: deleted is %t, want %t", document, readErr, got, want)
			}
		}
	}
}

func TestDamagedProofIsRepairedUnlessPruning(t *testing.T) {
	w := newWorld(t, 2)
	id := w.backup(1).Manifest.ID
	w.prove(id)
	disk := w.record(0)
	change(t, w.glob("disk1", "backups/*/proof.*")[0], func(b []byte) []byte { return b[1:] })
	must(t, os.WriteFile(w.object("disk2", id, "drop.json"), nil, 0o600))
	w.complete()
	disk.assertOps(t, "")
	must(t, os.Remove(w.object("disk2", id, "drop.json")))
	disk.refused = "delete proof"
	done, err := w.vault().Complete(t.Context(), nil)
	if err != nil || len(done) != 1 {
		t.Fatalf("%+v, %v", done, err)
	}
	assertErrorContains(t, done[0].Err, "denied")
	disk.assertOps(t, "delete proof")
	disk.refused = ""
	if done := w.complete(); len(done) != 1 || !strings.HasPrefix(done[0].Object, "proof.") {
		t.Errorf("got %+v, want one repaired proof", done)
	}
	disk.assertOps(t, "delete proof, put proof")
}

func TestATargetThatRefusesADocumentSaysWhy(t *testing.T) {
	w := newWorld(t, 1)
	id := w.backup(1).Manifest.ID
	disk := w.record(0)
	disk.refused = "put proof"
	if err := w.vault().Attest(t.Context(), proofOf(id)); err == nil || strings.Contains(err.Error(), "read back") {
		t.Errorf("got %v, want the refusal alone", err)
	}
	must(t, w.vault().Hold(t.Context(), catalog.Hold{Backup: id}))
	disk.refused, disk.with = "delete hold", target.ErrAbsent
	if err := w.vault().Release(t.Context(), id); err != nil {
		t.Errorf("with an unmounted medium: got %v, want no error", err)
	}
}

func TestOneReceiptOnSeveralTargetsCountsOnce(t *testing.T) {
	w := newWorld(t, 2)
	w.backup(1)
	if got := w.list().Entries[0].Receipts; len(got) != 2 {
		t.Errorf("got receipts %+v, want one for each of the two copies", got)
	}
}

// Without a deletion marker, only the manifest keeps the remaining objects from becoming orphans.
func TestOnAFullTargetTheManifestGoesLast(t *testing.T) {
	w := newWorld(t, 1)
	w.oldAndProven()
	disk := w.record(0)
	disk.refused, disk.with = "pass drop", target.ErrFull
	_, err := w.prune()
	must(t, err)
	disk.done = slices.DeleteFunc(disk.done, func(s string) bool { return s == disk.refused })
	disk.assertOps(t, "delete etcd, delete bundle, delete receipts, delete manifest")
}

func TestPartialWithoutMarkerIsOrphan(t *testing.T) {
	w := newWorld(t, 1)
	assertErrorContains(t, w.cfg.Targets[0].Put(t.Context(), "backups/old/part", io.MultiReader(strings.NewReader("begun"), failingReader{errors.New("cut")}), target.PutOptions{}), "cut")
	if got := codes(w.list()); got != "orphan disk1" {
		t.Errorf("problems: %s", got)
	}
}

// A partial lock file does not identify its process, so the upload is kept.
func TestCollectKeepsUploadWithPartialLock(t *testing.T) {
	w := newWorld(t, 1)
	assertErrorContains(t, w.cfg.Targets[0].Put(t.Context(), "backups/new/lock.1.a.json", io.MultiReader(strings.NewReader("{"), failingReader{errors.New("cut")}), target.PutOptions{}), "cut")
	if done, err := w.vault().Collect(t.Context()); err != nil || done != nil {
		t.Errorf("collected %+v, %v", done, err)
	}
}
