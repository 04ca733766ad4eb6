package vault_test

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/target"
)

func TestALongBackupRenewsItsLock(t *testing.T) {
	w := newWorld(t, 1)
	w.cfg.LockFor = 3 * time.Hour
	b, err := w.vault().Begin(t.Context(), ours, time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	first, _ := filepath.Glob(w.object("disk1", "*", "lock.*"))
	for i, renewed := range []bool{false, true} {
		w.advanceClock(time.Hour)
		_, err := b.Part(t.Context(), fmt.Sprint("part", i), strings.NewReader("data"))
		if now, _ := filepath.Glob(w.object("disk1", "*", "lock.*")); err != nil || len(now) != 1 || slices.Equal(now, first) == renewed {
			t.Errorf("after %d of 3 hours the locks are %v, were %v (%v)", i+1, now, first, err)
		}
	}
}

func TestPruneClearsStaleDeletionMarker(t *testing.T) {
	w := newWorld(t, 2)
	id := w.backup(1).Manifest.ID
	for _, disk := range []string{"disk1", "disk2"} {
		if err := os.WriteFile(w.object(disk, id, "drop.json"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if _, _, err := w.vault().Prune(t.Context(), onlyNewest(), false); err != nil || codes(w.list()) != "" {
		t.Errorf("afterwards: %s (%v)", codes(w.list()), err)
	}
}

func TestTruncatedPartIsRecopiedWithProgress(t *testing.T) {
	w := newWorld(t, 2)
	m := w.backup(1).Manifest
	var told atomic.Int64
	w.cfg.Progress = func(_, _ string, n int64) {
		if told.Add(n); n == 0 {
			t.Error("Progress was called with 0 bytes")
		}
	}
	change(t, w.object("disk2", m.ID, m.Parts[0].Object), func(b []byte) []byte { return b[:100] })
	done, err := w.vault().Complete(t.Context(), nil)
	if err != nil || len(done) != 1 || done[0].Err != nil || told.Load() < m.Parts[0].Sealed.Size {
		t.Errorf("got %+v with %d bytes of progress, %v", done, told.Load(), err)
	}
}

func TestTwoTargetsCannotShareAName(t *testing.T) {
	w := newWorld(t, 1)
	w.cfg.Targets = append(w.cfg.Targets, w.dirTarget("disk1"))
	if _, err := vault.New(w.cfg); err == nil {
		t.Error("New accepted two targets with the same name")
	}
}

func TestEachSignerStoresItsKey(t *testing.T) {
	w := newWorld(t, 1)
	w.backup(1)
	other := newWorld(t, 0).cfg
	w.cfg.Signer, w.cfg.Trusted = other.Signer, append(w.cfg.Trusted, other.Trusted...)
	w.backup(2)
	if keys, _ := filepath.Glob(filepath.Join(w.dirs["disk1"], "*", "*.pub")); len(keys) != 2 {
		t.Errorf("got keys %v, want 2", keys)
	}
}

// delayedPut waits before it accepts a part.
type delayedPut struct{ target.Target }

func (h delayedPut) Put(ctx context.Context, key string, r io.Reader, o target.PutOptions) error {
	if strings.HasSuffix(key, ".age") {
		time.Sleep(300 * time.Millisecond)
	}
	return h.Target.Put(ctx, key, r, o)
}

func TestOnlyTargetHasNoSlowTimeout(t *testing.T) {
	w := newWorld(t, 1)
	w.cfg.Targets[0], w.cfg.SlowTargetTimeout = delayedPut{w.cfg.Targets[0]}, time.Nanosecond
	if res := w.backup(5); len(res.Receipts) != 1 {
		t.Errorf("receipts: %+v", res.Receipts)
	}
}
