package vault_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/vault/retention"
	"github.com/salvor-project/salvor/internal/vault/target"
	"github.com/salvor-project/salvor/internal/vault/targettest"
)

const thinTimeline = "000002-abc-x"

func (w *world) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// provenBackups takes four backups of about 10 kB, at the raft indexes 1 to 4.
func (w *world) provenBackups() (ids []string) {
	for i := range uint64(4) {
		w.advanceClock(time.Hour)
		b, err := w.vault().Begin(w.t.Context(), ours, time.Time{})
		w.check(err)
		_, err = b.Part(w.t.Context(), vault.SnapshotPart, bytes.NewReader(targettest.Bytes(i, 10_000)))
		w.check(err)
		_, err = b.Commit(w.t.Context(), vault.Facts{Revision: int64(i), Log: catalog.LogPosition{Timeline: thinTimeline, Index: i + 1}})
		w.check(err)
		w.prove(b.ID())
		ids = append(ids, b.ID())
	}
	return ids
}

func (w *world) thin(cluster string, goals ...int64) []string {
	done, err := w.vault().Thin(w.t.Context(), w.cfg.Targets[0], cluster, retention.Default(), goals...)
	w.check(err)
	return slices.Sorted(slices.Values(done.Backups))
}

func TestThinKeepsWhatIsNeeded(t *testing.T) {
	for name, c := range map[string]struct {
		change func(w *world, ids []string)
		want   []int
	}{
		"the last proven": {func(*world, []string) {}, []int{0, 1, 2}},
		"a held one":      {func(w *world, ids []string) { w.check(w.vault().Hold(t.Context(), catalog.Hold{Backup: ids[1]})) }, []int{0, 2}},
		"an unreadable hold": {func(w *world, ids []string) {
			w.check(os.WriteFile(w.object("disk2", ids[1], "hold.1.json"), []byte("{"), 0o600))
		}, []int{0, 2}},
		"the one before bit rot": {func(w *world, ids []string) {
			size := w.list().Entries[0].Manifest.StoredBytes()
			w.check(os.WriteFile(w.object("disk1", ids[3], "etcd.snapshot.zst.age"), make([]byte, size), 0o600))
		}, []int{0, 1}},
		"while another target is down": {func(w *world, _ []string) { w.check(os.RemoveAll(w.dirs["disk2"])) }, []int{0, 1, 2}},
	} {
		w := newWorld(t, 2)
		ids := w.provenBackups()
		c.change(w, ids)
		var want []string
		for _, i := range c.want {
			want = append(want, ids[i])
		}
		if got := w.thin("another", math.MaxInt64); len(got) > 0 {
			t.Errorf("%s: another cluster deleted %v", name, got)
		}
		if got := w.thin(ours.Name, math.MaxInt64); !slices.Equal(got, want) {
			t.Errorf("%s: deleted %v, want %v", name, got, want)
		}
	}
}

func TestThinnedCopyIsNotLost(t *testing.T) {
	w := newWorld(t, 2)
	w.provenBackups()
	if got := w.thin(ours.Name, 1<<30, 0); len(got) > 0 {
		t.Errorf("deleted %v for a goal that is out of reach", got)
	}
	gone := w.thin(ours.Name, 1<<30, 15_000, 0)
	if len(gone) != 2 {
		t.Fatalf("deleted %v, want two backups", gone)
	}
	wantCopies := func(copies, problems string) {
		t.Helper()
		cat := w.list()
		if e, _ := cat.Find(gone[0]); states(e) != copies || codes(cat) != problems {
			t.Errorf("got copies %q and problems %q, want %q and %q", states(e), codes(cat), copies, problems)
		}
	}
	wantCopies("disk2 whole", "")
	w.check(os.Rename(w.dirs["disk1"], w.dirs["disk1"]+".away"))
	wantCopies("disk2 whole", "target-down disk1")
	w.check(os.Rename(w.dirs["disk1"]+".away", w.dirs["disk1"]))

	w.advanceClock(time.Hour)
	_, err := w.vault().Complete(t.Context(), nil)
	w.check(err)
	wantCopies("disk1 whole, disk2 whole", "")
	w.check(os.RemoveAll(w.object("disk1", gone[0], "")))
	wantCopies("disk2 whole", "copy-lost disk1")
}

func TestThinKeepsTheLogAfterTheLastProvenBackup(t *testing.T) {
	w := newWorld(t, 1)
	w.provenBackups()
	store, err := w.vault().Log(t.Context(), ours.Name)
	w.check(err)
	for timeline, indexes := range map[raftlog.Timeline][]uint64{"000001-abc-x": {9}, thinTimeline: {2, 3, 4, 5}, "000003-abc-x": {1}} {
		for _, i := range indexes {
			h := raftlog.Header{Timeline: timeline, Marks: []raftlog.Mark{{Index: i, At: time.Now()}}}
			_, err := store.Put(t.Context(), w.cfg.Targets[0], h, []raftlog.Entry{{Index: i, Term: 1, Data: targettest.Bytes(i, 20_000)}})
			w.check(err)
		}
	}
	for _, step := range []struct {
		goal    int64
		backups int
		left    string
	}{{1, 0, "[2 3 4 5 1]"}, {25_000, 1, "[3 4 5 1]"}, {math.MaxInt64, 2, "[4 5 1]"}} {
		gone := w.thin(ours.Name, step.goal)
		all, _ := store.ListAll(t.Context())
		var left []uint64
		for _, one := range all {
			left = append(left, one.First)
		}
		if len(gone) != step.backups || fmt.Sprint(left) != step.left {
			t.Errorf("deleted %v and left entries %v, want %+v", gone, left, step)
		}
	}
}

// partReads calls before whenever a snapshot is read.
type partReads struct {
	target.Target
	before func() error
}

func (p partReads) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	if strings.Contains(key, vault.SnapshotPart) {
		if err := p.before(); err != nil {
			return nil, err
		}
	}
	return p.Target.Get(ctx, key, offset, length)
}

func TestThinWhileTheTargetChanges(t *testing.T) {
	w := newWorld(t, 1)
	ids, disk := w.provenBackups(), w.cfg.Targets[0]
	w.cfg.Targets[0] = partReads{disk, func() error { return os.ErrDeadlineExceeded }}
	done, err := w.vault().Thin(t.Context(), w.cfg.Targets[0], ours.Name, retention.Default(), math.MaxInt64)
	if !errors.Is(err, os.ErrDeadlineExceeded) || done.Bytes > 0 {
		t.Errorf("got %+v, %v; want the read error, and nothing deleted", done, err)
	}
	w.cfg.Targets[0] = partReads{disk, func() error { return w.vault().Hold(t.Context(), catalog.Hold{Backup: ids[0]}) }}
	if got := w.thin(ours.Name, math.MaxInt64); !slices.Equal(got, ids[1:3]) {
		t.Errorf("deleted %v, want %v, because the oldest was held meanwhile", got, ids[1:3])
	}
}
