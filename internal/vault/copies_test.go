package vault_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// complete creates all missing copies, and fails the test on any error.
func (w *world) complete() []vault.Copied {
	w.t.Helper()
	done, err := w.vault().Complete(w.t.Context(), nil)
	for _, c := range done {
		err = errors.Join(err, c.Err)
	}
	must(w.t, err)
	return done
}

func TestDeferredTargetGetsSelectedBackups(t *testing.T) {
	w := newWorld(t, 2)
	w.cfg.DeferredTargets = map[string]bool{"disk2": true}
	_, wanted := w.oldAndProven()
	if early := w.glob("disk2", "backups/*/*"); len(early) > 0 {
		t.Errorf("the deferred target already has %v", early)
	}
	var sent atomic.Int64
	w.cfg.Throttle = func(_ context.Context, n int64) { sent.Add(n) }
	done, err := w.vault().Complete(t.Context(), func(e catalog.Entry, _ string) bool { return e.Manifest.ID == wanted })
	if err != nil || !slices.Equal(done, []vault.Copied{{Backup: wanted, Target: "disk2"}}) || len(w.glob("disk2", "backups/*")) != 1 {
		t.Fatalf("copied %+v, %v", done, err)
	}
	if parts := w.list().Entries[0].Manifest.Parts; sent.Load() != parts[0].Sealed.Size+parts[1].Sealed.Size {
		t.Errorf("throttled %d bytes, want the size of the parts %+v", sent.Load(), parts)
	}
	if len(w.glob("disk2", "backups/*/proof.*")) != 1 || len(w.glob("disk2", "backups/*/lock.*")) > 0 {
		t.Errorf("want its proof and no lock there: %v", w.glob("disk2", "backups/*/*"))
	}
}

func TestCopyResumesOnlyFromValidPrefix(t *testing.T) {
	for name, x := range map[string]struct {
		left    func(part []byte) []byte
		resumed bool
	}{
		"a prefix":      {func(b []byte) []byte { return b[:100_000] }, true},
		"all of it":     {func(b []byte) []byte { return b }, true},
		"other data":    {func(b []byte) []byte { return b[1:100_000] }, false},
		"too much data": {func(b []byte) []byte { return append(b, 0) }, false},
	} {
		w := newWorld(t, 2)
		w.cfg.DeferredTargets = map[string]bool{"disk2": true}
		m := w.backup(1).Manifest
		part, err := os.ReadFile(w.object("disk1", m.ID, m.Parts[0].Object))
		must(t, err)
		left := x.left(part)
		assertErrorContains(t, w.cfg.Targets[1].Put(t.Context(), "backups/"+m.ID+"/"+m.Parts[0].Object, io.MultiReader(bytes.NewReader(left), failingReader{errors.New("cut")}), target.PutOptions{}), "cut")
		want := vault.Copied{Backup: m.ID, Target: "disk2"}
		if x.resumed {
			want.Resumed = int64(len(left))
		}
		if done := w.complete(); len(done) != 1 || done[0] != want {
			t.Errorf("partial with %s: got %+v, want %+v", name, done, want)
		}
	}
}

// stalePartial is a target that reports an unfinished upload that it no longer has.
type stalePartial struct{ target.Target }

func (s stalePartial) List(ctx context.Context, prefix string) ([]target.Object, error) {
	if strings.HasSuffix(prefix, ".age") {
		return []target.Object{{Key: prefix, Size: 7, Partial: true}}, nil
	}
	return s.Target.List(ctx, prefix)
}

func TestCopyStartsOverIfThePartialIsGone(t *testing.T) {
	w := newWorld(t, 2)
	w.cfg.DeferredTargets = map[string]bool{"disk2": true}
	want := vault.Copied{Backup: w.backup(1).Manifest.ID, Target: "disk2"}
	w.cfg.Targets[1] = stalePartial{w.cfg.Targets[1]}
	if done := w.complete(); len(done) != 1 || done[0] != want {
		t.Errorf("got %+v, want %+v", done, want)
	}
}

func TestResumedPartIsKeptIfItCannotBeReadBack(t *testing.T) {
	w := newWorld(t, 2)
	w.cfg.DeferredTargets = map[string]bool{"disk2": true}
	m := w.backup(1).Manifest
	part, err := os.ReadFile(w.object("disk1", m.ID, m.Parts[0].Object))
	must(t, err)
	cut := io.MultiReader(bytes.NewReader(part[:7]), failingReader{errors.New("cut")})
	assertErrorContains(t, w.cfg.Targets[1].Put(t.Context(), "backups/"+m.ID+"/"+m.Parts[0].Object, cut, target.PutOptions{}), "cut")
	disk := w.record(1)
	w.cfg.Targets[1] = brokenDownloads{disk}
	_, err = w.vault().Complete(t.Context(), nil)
	must(t, err)
	disk.assertOps(t, "pass lock, put etcd")
}

func TestCheckVerifiesEveryReachableCopy(t *testing.T) {
	w := newWorld(t, 4)
	m := w.backup(1).Manifest
	must(t, os.Remove(w.object("disk2", m.ID, "manifest.json")))
	change(t, w.object("disk3", m.ID, m.Parts[1].Object), func(b []byte) []byte { return append(b, 0) })
	w.down(3)
	got := w.vault().Check(t.Context(), w.list().Entries[0])
	if len(got) != 3 || got[0].Err != nil {
		t.Fatalf("got %+v", got)
	}
	assertErrorContains(t, got[1].Err, "no valid manifest")
	assertErrorContains(t, got[2].Err, "differs from what was written")
}

func TestCompleteReadsCopiesOnlyWhenAsked(t *testing.T) {
	w := newWorld(t, 2)
	m := w.backup(1).Manifest
	change(t, w.object("disk2", m.ID, m.Parts[0].Object), func(b []byte) []byte { b[0] ^= 1; return b })
	if done := w.complete(); len(done) != 0 {
		t.Errorf("without VerifyCopies: copied %+v, want nothing", done)
	}
	w.cfg.VerifyCopies = true
	if done := w.complete(); len(done) != 1 || done[0].Target != "disk2" {
		t.Errorf("with VerifyCopies: copied %+v, want only the copy on disk2", done)
	}
}

// Together, the damaged copies still yield the backup, so none of them may be deleted.
func TestCompleteKeepsDamagedPartsWithoutAnIntactCopy(t *testing.T) {
	for name, damage := range map[string][]func([]byte) []byte{
		"the only copy is too long": {func(b []byte) []byte { return append(b, 0) }},
		"different chunks are corrupt": {
			func(b []byte) []byte { b[0] ^= 1; return b },
			func(b []byte) []byte { b[len(b)-1] ^= 1; return b },
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, len(damage))
			m := w.backup(1).Manifest
			for i, how := range damage {
				change(t, w.object(fmt.Sprint("disk", i+1), m.ID, m.Parts[0].Object), how)
			}
			w.cfg.VerifyCopies = true
			done, err := w.vault().Complete(t.Context(), nil)
			if err != nil || len(done) != len(damage) {
				t.Fatalf("got %+v, %v; want one result for each copy", done, err)
			}
			for _, c := range done {
				assertErrorContains(t, c.Err, "no other target has an intact copy")
			}
			w.mustRead(w.list().Entries[0])
		})
	}
}

func TestCheckKeyUsesNewestBackups(t *testing.T) {
	w := newWorld(t, 1)
	_, err := w.vault().CheckKey(t.Context(), nil, 1)
	assertErrorContains(t, err, "has no reachable backup")
	_, newest := w.oldAndProven()
	got, err := w.vault().CheckKey(t.Context(), []age.Identity{w.id}, 1)
	if err != nil || len(got) != 2 || slices.ContainsFunc(got, func(k vault.KeyCheck) bool { return k.Backup != newest || k.Plain || k.Err != nil }) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestOpenFromUsesOnlyNamedTargets(t *testing.T) {
	w := newWorld(t, 3)
	part := w.backup(1).Manifest.Parts[0]
	w.down(2)
	e := w.list().Entries[0]
	_, err := w.vault().OpenFrom(e, nil, []string{"disk3"})
	assertErrorContains(t, err, "no reachable target")
	o, err := w.vault().OpenFrom(e, []age.Identity{w.id}, []string{"disk2", "disk3"})
	must(t, err)
	r, err := o.Unverified(t.Context(), part.Name)
	must(t, err)
	got, err := io.ReadAll(r)
	if err = errors.Join(err, r.Close()); err != nil || !bytes.Equal(got, snapshotOf(1)) {
		t.Errorf("%d bytes, %v", len(got), err)
	}
	if from := o.Fetched(); len(from) != 1 || from[0].Target != "disk2" || from[0].Bytes != part.Sealed.Size || from[0].Speed <= 0 {
		t.Errorf("fetched %+v, want %d bytes from disk2", from, part.Sealed.Size)
	}
	_, err = o.Unverified(t.Context(), "absent")
	assertErrorContains(t, err, `part "absent" not found`)
}

func TestMissingCopyWithReceiptIsLost(t *testing.T) {
	w := newWorld(t, 2)
	id := w.backup(1).Manifest.ID
	must(t, os.RemoveAll(w.object("disk2", id, "")))
	if got := codes(w.list()); got != "copy-lost disk2" {
		t.Errorf("problems: %s", got)
	}
	must(t, os.WriteFile(w.object("disk1", id, "drop.json"), nil, 0o600))
	if got := codes(w.list()); got != "leftover disk1 drop.json" {
		t.Errorf("in the middle of a prune: %s", got)
	}
}

func TestUnavailableTargetShowsLatestReceipt(t *testing.T) {
	w := newWorld(t, 3)
	m := w.backup(1).Manifest
	must(t, os.Remove(w.object("disk3", m.ID, m.Parts[0].Object)))
	w.advanceClock(time.Hour)
	w.complete()
	w.down(1)
	w.down(2)
	var got []string
	for _, c := range w.list().Entries[0].Copies {
		got = append(got, fmt.Sprint(c.Target, " ", c.State, " ", w.now.Sub(c.ReadBack).Round(time.Hour)))
	}
	if slices.Sort(got); strings.Join(got, ", ") != "disk1 whole 1h0m0s, disk2 away 1h0m0s, disk3 away 0s" {
		t.Errorf("copies, and how long ago they were read: %q", got)
	}
}

func TestListIgnoresUnrelatedObjects(t *testing.T) {
	w := newWorld(t, 1)
	id := w.backup(1).Manifest.ID
	for _, key := range []string{"backups/notes.txt", "backups/other/deeper/manifest.json", "backups/" + id + "/deeper/hold.1.json"} {
		must(t, w.cfg.Targets[0].Put(t.Context(), key, strings.NewReader("mine"), target.PutOptions{}))
	}
	if cat := w.list(); len(cat.Entries) != 1 || codes(cat) != "" {
		t.Errorf("%d backups; %s", len(cat.Entries), codes(cat))
	}
}
