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
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// noting is a real target that notes what is written and deleted, by the first word of its
// name, and refuses one of these.
type noting struct {
	target.Target
	refused string
	with    error
	mu      sync.Mutex
	done    []string
}

func (w *world) note(i int) *noting {
	n := &noting{Target: w.cfg.Targets[i], with: target.ErrDenied}
	w.cfg.Targets[i] = n
	return n
}

func (n *noting) does(verb, key string) error {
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

func (n *noting) Put(ctx context.Context, key string, r io.Reader, o target.PutOptions) error {
	if err := n.does(map[bool]string{false: "put", true: "pass"}[o.Passing], key); err != nil {
		return err
	}
	return n.Target.Put(ctx, key, r, o)
}

func (n *noting) Delete(ctx context.Context, key string) error {
	if err := n.does("delete", key); err != nil {
		return err
	}
	return n.Target.Delete(ctx, key)
}

// did wants what was done since it was last asked.
func (n *noting) did(t *testing.T, want string) {
	t.Helper()
	if got := strings.Join(n.done, ", "); got != want {
		t.Errorf("done: %s\nwant: %s", got, want)
	}
	n.done = nil
}

// TestInWhichOrderATargetIsChanged: the manifest comes last and goes first, a mark outlives
// what it marks, and what passes is not left to a bucket's own lock.
func TestInWhichOrderATargetIsChanged(t *testing.T) {
	w := newWorld(t, 1)
	disk := w.note(0)
	old := w.backup(1).Manifest.ID
	disk.did(t, "pass lock, put etcd, put bundle, put manifest, put receipts, delete lock")
	must(t, w.vault().Hold(t.Context(), catalog.Hold{Backup: old}))
	must(t, w.vault().Release(t.Context(), old))
	disk.did(t, "pass hold, delete hold")
	w.pass(time.Hour)
	w.prove(w.backup(2).Manifest.ID)
	disk.done = nil
	_, err := w.prune()
	must(t, err)
	slices.Sort(disk.done[2:5])
	disk.did(t, "pass drop, delete manifest, delete bundle, delete etcd, delete receipts, delete drop")
}

func TestOfADamagedCopyOnlyWhatIsWrongIsReplaced(t *testing.T) {
	w := newWorld(t, 2)
	m := w.backup(1).Manifest
	disk := w.note(0)
	for object, want := range map[string]string{
		m.Parts[1].Object: "delete bundle, put bundle, put manifest", // which is there, and stays
		"manifest.json":   "delete manifest, put manifest",
	} {
		change(t, w.object("disk1", m.ID, object), func(b []byte) []byte { return b[:100] })
		w.complete()
		disk.did(t, "pass lock, "+want+", put receipts, delete lock")
	}
}

func TestADamagedProofIsWrittenAnewUnlessItsBackupIsBeingDropped(t *testing.T) {
	w := newWorld(t, 2)
	id := w.backup(1).Manifest.ID
	w.prove(id)
	disk := w.note(0)
	change(t, w.glob("disk1", "backups/*/proof.*")[0], func(b []byte) []byte { return b[1:] })
	must(t, os.WriteFile(w.object("disk2", id, "drop.json"), nil, 0o600))
	w.complete()
	disk.did(t, "")
	must(t, os.Remove(w.object("disk2", id, "drop.json")))
	disk.refused = "delete proof"
	done, err := w.vault().Complete(t.Context(), nil)
	if err != nil || len(done) != 1 {
		t.Fatalf("%+v, %v", done, err)
	}
	says(t, done[0].Err, "denied")
	disk.did(t, "delete proof")
	disk.refused = ""
	if done := w.complete(); len(done) != 1 || !strings.HasPrefix(done[0].Object, "proof.") {
		t.Errorf("told is %+v", done)
	}
	disk.did(t, "delete proof, put proof")
}

func TestATargetThatRefusesADocumentSaysWhy(t *testing.T) {
	w := newWorld(t, 1)
	id := w.backup(1).Manifest.ID
	disk := w.note(0)
	disk.refused = "put proof"
	if err := w.vault().Attest(t.Context(), proofOf(id)); err == nil || strings.Contains(err.Error(), "read back") {
		t.Errorf("got %v, want the refusal alone", err)
	}
	must(t, w.vault().Hold(t.Context(), catalog.Hold{Backup: id}))
	disk.refused, disk.with = "delete hold", target.ErrAbsent
	if err := w.vault().Release(t.Context(), id); err != nil {
		t.Errorf("a medium that was taken out is an error: %v", err)
	}
}

func TestOneReceiptOnSeveralTargetsCountsOnce(t *testing.T) {
	w := newWorld(t, 2)
	w.backup(1)
	if got := w.list().Entries[0].Receipts; len(got) != 2 {
		t.Errorf("two copies have the receipts %+v", got)
	}
}

// TestOnAFullTargetTheManifestGoesLast, since no mark tells what the rest is.
func TestOnAFullTargetTheManifestGoesLast(t *testing.T) {
	w := newWorld(t, 1)
	w.oldAndProven()
	disk := w.note(0)
	disk.refused, disk.with = "pass drop", target.ErrFull
	_, err := w.prune()
	must(t, err)
	disk.done = slices.DeleteFunc(disk.done, func(s string) bool { return s == disk.refused })
	disk.did(t, "delete etcd, delete bundle, delete receipts, delete manifest")
}

func TestAnUnfinishedPartWithoutAMarkIsAnOrphanToo(t *testing.T) {
	w := newWorld(t, 1)
	says(t, w.cfg.Targets[0].Put(t.Context(), "backups/old/part", io.MultiReader(strings.NewReader("begun"), failing{errors.New("cut")}), target.PutOptions{}), "cut")
	if got := codes(w.list()); got != "orphan disk1" {
		t.Errorf("problems: %s", got)
	}
}

// TestAnUploadWithHalfALockIsLeftAlone: nothing tells whose it is.
func TestAnUploadWithHalfALockIsLeftAlone(t *testing.T) {
	w := newWorld(t, 1)
	says(t, w.cfg.Targets[0].Put(t.Context(), "backups/new/lock.1.a.json", io.MultiReader(strings.NewReader("{"), failing{errors.New("cut")}), target.PutOptions{}), "cut")
	if done, err := w.vault().Collect(t.Context()); err != nil || done != nil {
		t.Errorf("collected %+v, %v", done, err)
	}
}
