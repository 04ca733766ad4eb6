package vault_test

import (
	"context"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// oldAndProven takes a backup that can be pruned, and a newer one that is proven.
func (w *world) oldAndProven() (old, proven string) {
	old = w.backup(1).Manifest.ID
	w.advanceClock(time.Hour)
	proven = w.backup(2).Manifest.ID
	w.prove(proven)
	return old, proven
}

func (w *world) prune() ([]vault.Dropped, error) {
	_, dropped, err := w.vault().Prune(w.t.Context(), onlyNewest(), false)
	return dropped, err
}

func TestPruneRefusesWhenUncertain(t *testing.T) {
	for words, doubt := range map[string]func(w *world, old string){
		"is unreachable":    func(w *world, _ string) { w.down(1) },
		"set vault.trusted": func(w *world, _ string) { w.cfg.Trusted = nil },
		"may be a hold":     func(w *world, old string) { must(t, os.WriteFile(w.object("disk2", old, "hold.1.json"), nil, 0o600)) },
	} {
		w := newWorld(t, 2)
		old, _ := w.oldAndProven()
		doubt(w, old)
		dropped, err := w.prune()
		if assertErrorContains(t, err, words); dropped != nil || len(w.list().Entries) != 2 {
			t.Errorf("%s: dropped %+v", words, dropped)
		}
	}
}

func TestUnmountedMediumDoesNotBlockPrune(t *testing.T) {
	w := newWorld(t, 2)
	old, _ := w.oldAndProven()
	w.down(1)
	w.cfg.Targets[1] = withProperties{w.cfg.Targets[1], target.Properties{Absent: true}}
	if dropped, err := w.prune(); err != nil || !slices.Equal(dropped, []vault.Dropped{{Backup: old, Target: "disk1"}}) {
		t.Errorf("dropped %+v, %v", dropped, err)
	}
}

// The marker stays even though the backup is now kept. Without it, the remaining parts would be an
// orphan, which is never deleted.
func TestDeletionMarkerStaysWithoutManifest(t *testing.T) {
	w := newWorld(t, 2)
	id := w.backup(1).Manifest.ID
	for _, disk := range []string{"disk1", "disk2"} {
		must(t, os.WriteFile(w.object(disk, id, "drop.json"), nil, 0o600))
	}
	must(t, os.Remove(w.object("disk1", id, "manifest.json")))
	if _, err := w.prune(); err != nil || codes(w.list()) != "leftover disk1 drop.json, leftover disk1" {
		t.Errorf("afterwards: %s (%v)", codes(w.list()), err)
	}
	w.complete()
	if _, err := w.prune(); err != nil || codes(w.list()) != "" || states(w.list().Entries[0]) != "disk1 whole, disk2 whole" {
		t.Errorf("copied there again: %s; %s (%v)", states(w.list().Entries[0]), codes(w.list()), err)
	}
}

func TestPruneSkipsRecentlyVerifiedBackup(t *testing.T) {
	for name, x := range map[string]struct {
		after   time.Duration // time since the receipt and the proof
		again   bool
		trusted bool
	}{
		"at once":                  {0, false, true},
		"in the last second":       {time.Hour - time.Second, false, true},
		"too long ago":             {time.Hour, false, false},
		"proven again":             {2 * time.Hour, true, true},
		"by a clock that was fast": {-time.Second, false, false},
	} {
		w := newWorld(t, 1)
		w.cfg.ReverifyAfter = time.Hour
		_, proven := w.oldAndProven()
		change(t, w.object("disk1", proven, "bundle.tar.zst.age"), func(b []byte) []byte { b[100] ^= 1; return b })
		if w.advanceClock(x.after); x.again {
			w.prove(proven)
		}
		if dropped, err := w.prune(); (len(dropped) == 1) != x.trusted || (err == nil) != x.trusted {
			t.Errorf("%s: dropped %+v, %v", name, dropped, err)
		}
	}
}

func TestPruneVerifiesOnlyIfItWouldDelete(t *testing.T) {
	w := newWorld(t, 1)
	id := w.backup(1).Manifest.ID
	w.prove(id)
	change(t, w.object("disk1", id, "bundle.tar.zst.age"), func(b []byte) []byte { b[100] ^= 1; return b })
	if _, err := w.prune(); err != nil {
		t.Error(err)
	}
}

// fakeRetainer is a directory target that records the calls to Retain.
type fakeRetainer struct {
	withProperties
	locked map[string]time.Time
	err    error
}

func (r fakeRetainer) Retain(_ context.Context, key string, until time.Time) error {
	r.locked[key] = until
	return r.err
}

func TestRetainExtendsOnlyCompleteImmutableCopies(t *testing.T) {
	w := newWorld(t, 5)
	locked := map[string]map[string]time.Time{}
	for i, one := range w.cfg.Targets[:4] {
		locked[one.Name()] = map[string]time.Time{}
		w.cfg.Targets[i] = fakeRetainer{withProperties{one, target.Properties{Immutable: i != 1}}, locked[one.Name()], map[int]error{3: target.ErrDenied}[i]}
	}
	w.cfg.Targets[4] = withProperties{w.cfg.Targets[4], target.Properties{Immutable: true}}
	day, week := w.now.Add(24*time.Hour), w.now.Add(7*24*time.Hour)
	res, err := write(t.Context(), w.vault(), 1, day)
	must(t, err)
	must(t, os.Remove(w.object("disk3", res.Manifest.ID, "bundle.tar.zst.age")))
	assertErrorContains(t, w.vault().Retain(t.Context(), w.list().Entries[0], week), "denied")
	receipts := w.glob("disk1", "backups/*/receipts.*")
	must(t, w.vault().Retain(t.Context(), w.list().Entries[0], day))
	if now := w.glob("disk1", "backups/*/receipts.*"); !slices.Equal(now, receipts) {
		t.Errorf("no lock was extended, but there is a new receipt: %v", now)
	}
	for i, want := range []time.Time{week, {}, day, day, day} {
		if c := w.list().Entries[0].Copies[i]; !c.LockedUntil.Equal(want) {
			t.Errorf("%s is locked until %s, want %s", c.Target, c.LockedUntil, want)
		}
	}
	if len(locked["disk1"]) != 3 || len(locked["disk2"])+len(locked["disk3"]) > 0 {
		t.Errorf("got %v, want the manifest and both parts on disk1, and nothing on mutable or damaged copies", locked)
	}
}
