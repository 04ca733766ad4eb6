package etcd_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/test/wait"
)

// TestLive queries a healthy member, a member without quorum and a stopped member.
func TestLive(t *testing.T) {
	t.Parallel()
	all := startCluster(t, 3)
	kv := rawClient(t, all[0].Member)
	for i := range 5 {
		if _, err := kv.Put(t.Context(), fmt.Sprintf("/registry/%d", i), "v"); err != nil {
			t.Fatal(err)
		}
	}
	live := etcd.Live(wait.Context(t), all[1].Member, cluster.TLS{})
	v := live.Value
	if !live.OK || !v.Linearizable.Value || len(v.Members.Value) != 3 || !v.Alarms.OK || v.Revision != 6 {
		t.Fatalf("got %+v, want a healthy member at revision 6", live)
	}
	if id := uint64(all[1].server.Server.MemberID()); uint64(v.MemberID) != id {
		t.Fatalf("member ID %s, want %x", v.MemberID, id)
	}
	all[0].stop()
	all[2].stop()
	live = etcd.Live(wait.Context(t), all[1].Member, cluster.TLS{})
	if !live.OK || !live.Value.Linearizable.OK || live.Value.Linearizable.Value || len(live.Value.Members.Value) != 3 {
		t.Fatalf("got %+v, want a member that responds but has no quorum", live)
	}
	live = etcd.Live(wait.Context(t), all[0].Member, cluster.TLS{})
	if live.OK || !strings.Contains(live.Why, "connection refused") {
		t.Fatalf("stopped member: got %+v, want connection refused", live)
	}
	// A snapshot does not need a quorum.
	out := filepath.Join(t.TempDir(), "s.db")
	s, err := dial(t, all[1].Member).SaveSnapshot(wait.Context(t), out, nil)
	if err != nil || s.Bytes == 0 {
		t.Fatalf("snapshot without quorum: %+v, %v", s, err)
	}
}

// TestContent compares a running member's content with that of its snapshot.
func TestContent(t *testing.T) {
	m := startCluster(t, 1)[0]
	kv := rawClient(t, m.Member)
	for i := range 1200 {
		if _, err := kv.Put(t.Context(), fmt.Sprintf("/registry/%d", i%1100), fmt.Sprint("value ", i)); err != nil {
			t.Fatal(err)
		}
	}
	c := dial(t, m.Member)
	out := filepath.Join(t.TempDir(), "s.db")
	var done, total int64
	saved, err := c.SaveSnapshot(t.Context(), out, func(d, n int64) { done, total = d, n })
	if err != nil {
		t.Fatal(err)
	}
	if done != saved.Bytes || total != saved.Bytes {
		t.Errorf("progress ended at %d of %d, the file has %d bytes", done, total, saved.Bytes)
	}
	live, err := c.Content(t.Context(), 1100)
	if err != nil {
		t.Fatal(err)
	}
	rest, err := datadir.ContentOf(t.Context(), out, 1100)
	if err != nil {
		t.Fatal(err)
	}
	if live != rest || live.Keys != 1099 {
		t.Errorf("got %+v from the member and %+v from the file, want the same 1099 keys", live, rest)
	}
	newest, err := c.Content(t.Context(), 0)
	if err != nil || newest.Revision != 1201 || newest.Keys != 1100 || newest.SHA256 == live.SHA256 {
		t.Errorf("got %+v, %v; want 1100 keys at revision 1201", newest, err)
	}
	if _, err := c.SaveSnapshot(t.Context(), out, nil); err == nil {
		t.Error("an existing file was overwritten")
	}
	b, err := os.ReadFile(out)
	if err != nil {
		t.Fatal(err)
	}
	b[5000]++
	bad := filepath.Join(t.TempDir(), "bad.db")
	if err := os.WriteFile(bad, b, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := etcd.CheckTrailer(t.Context(), bad); !errors.Is(err, etcd.ErrNoTrailer) {
		t.Errorf("a flipped byte: got %v, want ErrNoTrailer", err)
	}
}

// TestWatchAndCompact opens watches from before and after a compaction.
func TestWatchAndCompact(t *testing.T) {
	t.Parallel()
	m := startCluster(t, 1)[0]
	kv := rawClient(t, m.Member)
	for i := range 10 {
		if _, err := kv.Put(t.Context(), "/a", fmt.Sprint(i)); err != nil {
			t.Fatal(err)
		}
	}
	c := dial(t, m.Member)
	ctx := wait.Context(t)
	if s, _, err := c.WatchFrom(ctx, 5); err != nil || s != etcd.WatchOpen {
		t.Fatalf("before the compaction: got %s, %v; want an open watch", s, err)
	}
	if err := c.CheckRevision(ctx, 5); err != nil {
		t.Fatal(err)
	}
	if err := c.Compact(ctx, 8); err != nil {
		t.Fatal(err)
	}
	if err := c.Compact(ctx, 8); !errors.Is(err, etcd.ErrCompacted) {
		t.Errorf("second compaction: got %v, want ErrCompacted", err)
	}
	if s, at, err := c.WatchFrom(ctx, 5); err != nil || s != etcd.WatchCompacted || at != 8 {
		t.Errorf("watch from 5: got %s at %d, %v; want compacted at 8", s, at, err)
	}
	for _, rev := range []int64{9, 11, 1000} {
		if s, _, err := c.WatchFrom(ctx, rev); err != nil || s != etcd.WatchOpen {
			t.Errorf("from %d: got %s, %v; want an open watch", rev, s, err)
		}
	}
	if err := c.CheckRevision(ctx, 5); !errors.Is(err, etcd.ErrCompacted) {
		t.Errorf("read at 5: got %v, want ErrCompacted", err)
	}
	if _, err := c.Content(ctx, 5); !errors.Is(err, etcd.ErrCompacted) {
		t.Errorf("content at 5: got %v, want ErrCompacted", err)
	}
	rev, err := c.PutAndWatch(ctx, "/salvor/canary/x", "tweet", time.Minute)
	if err != nil || rev != 12 {
		t.Errorf("got revision %d, %v; want 12", rev, err)
	}
	if v, ok, err := c.Read(ctx, "/salvor/canary/x"); v != "tweet" || !ok || err != nil {
		t.Errorf("read %q, %v, %v; want tweet", v, ok, err)
	}
}

// TestAlarm fills a member beyond its quota.
func TestAlarm(t *testing.T) {
	m := startCluster(t, 1)[0]
	kv := rawClient(t, m.Member)
	big := strings.Repeat("x", 1<<20)
	for i := 0; ; i++ {
		if _, err := kv.Put(t.Context(), "/fill", big); err != nil {
			break
		}
		if i > 40 {
			t.Fatal("writes still succeed beyond the quota")
		}
	}
	c := dial(t, m.Member)
	s, err := c.Status(t.Context())
	if err != nil || len(s.Alarms.Value) != 1 || s.Alarms.Value[0] != (cluster.Alarm{MemberID: s.MemberID, Type: "NOSPACE"}) {
		t.Fatalf("got alarms %+v, %v; want NOSPACE", s.Alarms, err)
	}
	if s.DBQuota != 16<<20 {
		t.Errorf("got quota %d, want 16 MiB", s.DBQuota)
	}
	if err := c.Disarm(t.Context(), s.Alarms.Value[0]); err != nil {
		t.Fatal(err)
	}
	if s, err = c.Status(t.Context()); err != nil || len(s.Alarms.Value) != 0 {
		t.Errorf("after Disarm: got alarms %+v, %v; want none", s.Alarms, err)
	}
	if err := c.Disarm(t.Context(), cluster.Alarm{Type: "TIRED"}); err == nil {
		t.Error("Disarm of an unknown alarm type succeeded, want an error")
	}
}
