package etcd_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/test/wait"
)

// TestHistory reads what was deleted, and what was written, back to a compaction.
func TestHistory(t *testing.T) {
	t.Parallel()
	m := run(t, 1)[0]
	kv := plainClient(t, m.Member)
	put := func(key, value string) {
		t.Helper()
		if _, err := kv.Put(t.Context(), key, value); err != nil {
			t.Fatal(err)
		}
	}
	remove := func(key string) {
		t.Helper()
		if _, err := kv.Delete(t.Context(), key); err != nil {
			t.Fatal(err)
		}
	}
	put("/r/old", "1")    // 2
	remove("/r/old")      // 3
	put("/r/a", "1")      // 4
	put("/r/a", "2")      // 5
	put("/r/b", "1")      // 6
	put("/elsewhere", "") // 7
	remove("/r/a")        // 8
	remove("/elsewhere")  // 9
	put("/r/a", "3")      // 10
	remove("/r/b")        // 11

	c := dial(t, m.Member)
	ctx := wait.Context(t)
	read := func(since int64, deletions bool) (out []string) {
		t.Helper()
		reach, err := c.History(ctx, "/r/", since, deletions, func(x etcd.Change) error {
			out = append(out, fmt.Sprintf("%s@%d=%s (%d-%d)", x.Key, x.Revision, x.Value, x.Created, x.Modified))
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		return append(out, fmt.Sprint(reach))
	}
	want := []string{"/r/old@3=1 (2-2)", "/r/a@8=2 (4-5)", "/r/b@11=1 (6-6)", "{1 11}"}
	if d := cmp.Diff(want, read(0, true)); d != "" {
		t.Error(d)
	}
	if d := cmp.Diff([]string{"/r/b@6=1 (6-6)", "/r/a@10=3 (10-10)", "{6 11}"}, read(6, false)); d != "" {
		t.Error(d)
	}
	if d := cmp.Diff([]string{"{12 11}"}, read(12, true)); d != "" {
		t.Errorf("nothing has happened since: %s", d)
	}
	if err := c.Compact(ctx, 5); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff([]string{"/r/a@8=2 (4-5)", "/r/b@11=1 (6-6)", "{5 11}"}, read(0, true)); d != "" {
		t.Errorf("compacted: %s", d)
	}
	if x, ok, err := c.At(ctx, "/r/a", 7); err != nil || !ok || string(x.Value) != "2" || x.Modified != 5 {
		t.Errorf("at revision 7: %+v, %v, %v", x, ok, err)
	}
	if _, ok, err := c.At(ctx, "/r/a", 9); err != nil || ok {
		t.Errorf("at revision 9 it was deleted: %v, %v", ok, err)
	}
	if _, _, err := c.At(ctx, "/r/a", 4); !errors.Is(err, etcd.ErrCompacted) {
		t.Errorf("at a compacted revision: %v", err)
	}
	stop := errors.New("enough")
	if _, err := c.History(ctx, "/r/", 0, true, func(etcd.Change) error { return stop }); !errors.Is(err, stop) {
		t.Errorf("an error of the caller's: %v", err)
	}
}
