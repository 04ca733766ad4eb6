package datadir_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/authpb"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"
)

// altered returns a copy of the snapshot with changed records in its small buckets and a valid
// trailer. A nil value deletes a record.
func (c crashed) altered(t *testing.T, change map[string]map[string][]byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "altered.db")
	copyFile(t, c.saved, path)
	edit(t, path, func(b []byte) []byte { return b[:len(b)-32] })
	db := must(bolt.Open(path, 0o600, &bolt.Options{NoFreelistSync: true}))(t)
	err := db.Update(func(tx *bolt.Tx) error {
		for name, pairs := range change {
			b, err := tx.CreateBucketIfNotExists([]byte(name))
			if err != nil {
				return err
			}
			for k, v := range pairs {
				if v == nil {
					err = b.Delete([]byte(k))
				} else {
					err = b.Put([]byte(k), v)
				}
				if err != nil {
					return err
				}
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	appendTrailer(t, path)
	return path
}

// appendTrailer appends a valid trailer to a db that has none.
func appendTrailer(t *testing.T, path string) {
	t.Helper()
	edit(t, path, func(b []byte) []byte {
		sum := sha256.Sum256(b)
		return append(b, sum[:]...)
	})
}

func asJSON(t *testing.T, v any) []byte {
	t.Helper()
	return must(json.Marshal(v))(t)
}

// oldClusterState returns the state that a snapshot can carry over from its cluster: a learner, a
// removed member, an alarm, a pending downgrade, a ConfState and versions.
func oldClusterState(t *testing.T) map[string]map[string][]byte {
	t.Helper()
	alarm := must(proto.Marshal(&etcdserverpb.AlarmMember{MemberID: 7, Alarm: etcdserverpb.AlarmType_CORRUPT}))(t)
	return map[string]map[string][]byte{
		"members": {"0000000000000007": asJSON(t, map[string]any{
			"id": 7, "peerURLs": []string{"http://old:1"}, "isLearner": true, "name": "old"})},
		"members_removed": {"0000000000000009": []byte("removed")},
		"alarm":           {string(alarm): {}},
		"cluster":         {"downgrade": asJSON(t, map[string]any{"target-version": "3.5.0", "enabled": true}), "clusterVersion": []byte("3.6.0")},
		"meta": {"confState": asJSON(t, map[string]any{"voters": []uint64{7, 9}, "learners": []uint64{8}, "auto_leave": false}),
			"storageVersion": []byte("3.6.0")},
	}
}

// restoreDropsOldState checks that, for every target, a restore drops the old cluster's state but
// keeps leases, users and roles.
func (c crashed) restoreDropsOldState(t *testing.T) {
	source := c.altered(t, oldClusterState(t))
	was := buckets(t, source)
	if s := must(datadir.InspectSnapshot(t.Context(), source))(t); len(s.DB.Value.Alarms) != 1 || len(s.DB.Value.RemovedMembers) != 1 || s.Trailer != cluster.TrailerGood {
		t.Fatalf("%+v: the test proves nothing", s)
	}
	versions := map[datadir.Target][2]string{
		datadir.TargetAsIs: {"3.6.0", "3.6.0"}, datadir.Target34: {"3.4.0", ""}, datadir.Target35: {"3.5.0", ""},
		datadir.Target36: {"3.6.0", "3.6.0"}, datadir.Target37: {"3.7.0", "3.7.0"},
	}
	for target, version := range versions {
		for _, compact := range []bool{false, true} {
			name := fmt.Sprintf("for %q, compact %v", target, compact)
			o := options(source, filepath.Join(t.TempDir(), "n"))
			o.Target, o.Compact = target, compact
			r := must(datadir.Restore(t.Context(), o, nil))(t)
			now := buckets(t, dbOf(o.Members[0].Dir))
			id := uint64(r.Members[0].MemberID)
			if len(now["members"]) != 1 || now["members"][fmt.Sprintf("%016x", id)] == "" || len(now["members_removed"]) != 0 || len(now["alarm"]) != 0 {
				t.Errorf("%s: members %v, removed %v, alarms %v", name, now["members"], now["members_removed"], now["alarm"])
			}
			if _, pending := now["cluster"]["downgrade"]; pending || now["cluster"]["clusterVersion"] != version[0] || now["meta"]["storageVersion"] != version[1] {
				t.Errorf("%s: versions %v %q", name, now["cluster"], now["meta"]["storageVersion"])
			}
			conf := now["meta"]["confState"]
			if target == datadir.Target34 && conf != "" || target != datadir.Target34 && !strings.Contains(conf, fmt.Sprintf(`"voters":[%d]`, id)) {
				t.Errorf("%s: ConfState %s", name, conf)
			}
			if index := binary.BigEndian.Uint64([]byte(now["meta"]["consistent_index"])); index != 1 {
				t.Errorf("%s: consistent index %d, want 1: etcd would skip the entries up to it", name, index)
			}
			for _, b := range []string{"lease", "auth", "authUsers", "authRoles"} {
				if diff := cmp.Diff(was[b], now[b]); diff != "" || b == "authUsers" && len(was[b]) == 0 {
					t.Errorf("%s: bucket %s: %s", name, b, diff)
				}
			}
		}
	}
}

// goodTrailer checks that damage is found despite a valid trailer, which proves only that the file
// is what etcd streamed.
func (c crashed) goodTrailer(t *testing.T) {
	whole := must(os.ReadFile(c.saved))(t)
	at := c.findInUsedPage(t, whole, " xxxxxxxx")
	size := int(binary.NativeEndian.Uint32(whole[24:]))
	leaf := keyLeaf(t, whole[:len(whole)-32], size)
	for name, x := range map[string]struct {
		fails  string
		change func(b []byte)
	}{
		"a record's key": {"L3", func(b []byte) {
			for at--; b[at] >= '0' && b[at] <= '9'; at-- {
				b[at] = 'Z'
			}
		}},
		"an element's place": {"L2", func(b []byte) { b[leaf+16+7] = 0x7f }},
		"a page's number":    {"L2", func(b []byte) { b[leaf] ^= 1 }},
	} {
		path := filepath.Join(t.TempDir(), "x")
		b := slices.Clone(whole[:len(whole)-32])
		x.change(b)
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
		appendTrailer(t, path)
		r := check(t, path, datadir.L3)
		if r.Passed || r.Trailer != cluster.TrailerGood || !strings.Contains(failedLevels(r), x.fails) || strings.Contains(failedLevels(r), "L1") {
			t.Errorf("%s: got failed levels %q and trailer %s, want %s to fail with a good trailer", name, failedLevels(r), r.Trailer, x.fails)
		}
	}
}

// tornCopy simulates copying a db while etcd writes to it, which mixes pages from two points in
// time. Each copy must either fail the check or be a real state of the db.
func (c crashed) tornCopy(t *testing.T) {
	early, late := must(os.ReadFile(dbOf(c.dir)))(t), must(os.ReadFile(dbOf(c.stopped)))(t)
	path := filepath.Join(t.TempDir(), "torn.db")
	found, sound := 0, 0
	for cut := 4096; cut < len(late); cut += 4096 * (1 + len(late)/4096/60) {
		for _, pair := range [][2][]byte{{early, late}, {late, early}} {
			b := slices.Clone(pair[0][:min(cut, len(pair[0]))])
			if cut < len(pair[1]) {
				b = append(b, pair[1][cut:]...)
			}
			if err := os.WriteFile(path, b, 0o600); err != nil {
				t.Fatal(err)
			}
			r := must(datadir.Check(t.Context(), path, datadir.CheckOptions{Level: datadir.L3, SkipHashCheck: true}))(t)
			if !r.Passed {
				found++
				continue
			}
			got := must(datadir.ContentOf(t.Context(), path, 0))(t)
			if want := must(datadir.ContentOf(t.Context(), dbOf(c.stopped), got.Revision))(t); got != want {
				t.Errorf("cut at %d: passes with %+v, which the db never contained; want %+v", cut, got, want)
			}
			sound++
		}
	}
	if found < 10 {
		t.Errorf("%d torn copies found, %d valid: the test proves nothing", found, sound)
	}
}

// leftovers checks that stray files from etcd or operators count as neither damage nor data, and
// are never overwritten.
func (c crashed) leftovers(t *testing.T) {
	dir := c.copy(t, c.dir)
	for _, name := range []string{"member/snap/db.tmp.123", "member/snap/tmp456", "member/snap/00000000000000ff.snap.db",
		"member/wal/0000000000000000-0000000000000000.wal.broken", "member/wal/0.tmp", "revision.json", "safe_guard"} {
		if err := os.WriteFile(filepath.Join(dir, name), bytes.Repeat([]byte("x"), 600), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	d := must(datadir.Inspect(t.Context(), dir, ""))(t)
	if len(d.Damage) > 0 || !d.Log.Value.Intact || d.Log.Value.LastIndex != c.status.RaftIndex {
		t.Errorf("got %+v, want an intact data dir", d)
	}
	before := treeState(t, dir)
	if r := c.salvagePrefix(t, dir); r.Content != c.live {
		t.Errorf("got content %+v, want %+v", r.Content, c.live)
	}
	if _, err := datadir.Restore(t.Context(), options(c.saved, dir), nil); err == nil || !strings.Contains(err.Error(), "aside first") {
		t.Errorf("restore over the data dir: got %v, want a request to move it aside", err)
	}
	if diff := cmp.Diff(before, treeState(t, dir)); diff != "" {
		t.Error(diff)
	}
}

// grown checks that stale data after a db's last page is not damage, and is not copied into the image.
func (c crashed) grown(t *testing.T) {
	dir := c.copy(t, c.dir)
	edit(t, dbOf(dir), func(b []byte) []byte { return append(b, bytes.Repeat(b[4096:8192], 40)...) })
	if d := must(datadir.Inspect(t.Context(), dir, ""))(t); len(d.Damage) > 0 {
		t.Errorf("got damage %+v, want none", d.Damage)
	}
	r := must(datadir.Salvage(t.Context(), source(dir), filepath.Join(t.TempDir(), "i"), nil))(t)
	if r.Content != c.live {
		t.Errorf("got content %+v, want %+v", r.Content, c.live)
	}
	b := must(os.ReadFile(r.Image))(t)
	metas := [2]uint64{}
	for i := range metas {
		at := b[i*4096+16:]
		if end := binary.NativeEndian.Uint64(at[40:]); int64(end)*4096+32 != r.Bytes {
			t.Errorf("meta %d ends with page %d, the file has %d bytes", i, end, r.Bytes)
		}
		metas[i] = binary.NativeEndian.Uint64(at[16:])
	}
	if metas[0] != metas[1] {
		t.Errorf("the meta pages have different roots: %v", metas)
	}
}

// storedFreelist checks a db that stores its freelist, which etcd normally does not. A page that is
// both free and in use must be detected.
func (c crashed) storedFreelist(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	copyFile(t, dbOf(c.stopped), path)
	db := must(bolt.Open(path, 0o600, &bolt.Options{FreelistType: bolt.FreelistMapType}))(t)
	for range 3 {
		err := db.Update(func(tx *bolt.Tx) error { return tx.Bucket([]byte("meta")).Put([]byte("x"), make([]byte, 9000)) })
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	if r := check(t, path, datadir.L2); failedLevels(r) != "L1" { // it has no trailer
		t.Fatalf("got %+v, want only L1 to fail", r)
	}
	edit(t, path, func(b []byte) []byte {
		meta := b[16:]
		if other := b[4096+16:]; binary.NativeEndian.Uint64(other[48:]) > binary.NativeEndian.Uint64(meta[48:]) {
			meta = other
		}
		list, root := binary.NativeEndian.Uint64(meta[32:]), binary.NativeEndian.Uint64(meta[16:])
		if list == ^uint64(0) || binary.NativeEndian.Uint16(b[list*4096+10:]) == 0 {
			t.Fatal("no freelist: the test proves nothing")
		}
		binary.NativeEndian.PutUint64(b[list*4096+16:], root)
		return b
	})
	r := check(t, path, datadir.L2)
	if !strings.Contains(failedLevels(r), "L2") || !strings.Contains(fmt.Sprint(r.Levels), "in use and in the freelist") {
		t.Errorf("got %+v, want L2 to report a page that is both used and free", r)
	}
}

// inconsistent checks that references to missing leases, roles and users are reported.
func (c crashed) inconsistent(t *testing.T) {
	gone := map[string][]byte{}
	for lease := range buckets(t, c.saved)["lease"] {
		gone[lease] = nil
	}
	user := must(proto.Marshal(&authpb.User{Name: []byte("u"), Roles: []string{"nowhere"}}))(t)
	for says, change := range map[string]map[string]map[string][]byte{
		"1 live key is attached to a lease that does not exist": {"lease": gone},
		"which does not exist":   {"authUsers": {"u": user}},
		"cannot be administered": {"auth": {"authEnabled": {1}}},
	} {
		r := check(t, c.altered(t, change), datadir.L3)
		if failedLevels(r) != "L3" || !strings.Contains(fmt.Sprint(r.Levels), says) {
			t.Errorf("want L3 to report %q, got failed levels %q: %+v", says, failedLevels(r), r.Levels)
		}
	}
}

// olderDB checks a db that is older than the WAL's snapshot. Check must report it before etcd
// would, and a salvage must still recover everything.
func (c crashed) olderDB(t *testing.T) {
	dir := c.copy(t, c.dir)
	w := must(wal.Open(zap.NewNop(), walOf(dir), &walpb.Snapshot{}))(t)
	_, state, entries, err := w.ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	last := entries[len(entries)-1]
	state.Commit = last.Index // etcd ignores an uncommitted snapshot
	err = errors.Join(w.Save(state, nil), w.SaveSnapshot(&walpb.Snapshot{Index: last.Index, Term: last.Term, ConfState: &raftpb.ConfState{Voters: []uint64{1}}}), w.Close())
	if err != nil {
		t.Fatal(err)
	}
	r := must(datadir.Check(t.Context(), dir, datadir.CheckOptions{Level: datadir.L3}))(t)
	if failedLevels(r) != "L2" || !strings.Contains(fmt.Sprint(r.Levels), "an outdated db") {
		t.Errorf("want L2 to report an outdated db, got failed levels %q: %+v", failedLevels(r), r.Levels)
	}
	if got := c.salvagePrefix(t, dir); got.Content != c.live {
		t.Errorf("got content %+v, want %+v", got.Content, c.live)
	}
}
