package datadir_test

import (
	"context"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	clientv3 "go.etcd.io/etcd/client/v3"
	savesnap "go.etcd.io/etcd/client/v3/snapshot"
	"go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.uber.org/zap"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

func dbOf(dir string) string  { return filepath.Join(dir, "member", "snap", "db") }
func walOf(dir string) string { return filepath.Join(dir, "member", "wal") }

// crashed is a copy of a running member's files, which looks like a crash, together with the
// member's true state.
type crashed struct {
	dir     string // the copy, whose db lags behind its WAL
	stopped string // the data dir after a clean shutdown
	saved   string // a snapshot that etcd's client saved
	live    cluster.Content
	status  *clientv3.StatusResponse
	lease   clientv3.LeaseID
	last    clientv3.LeaseID // still has a key at the end
}

// crash starts one member, runs a workload, copies its files while it runs, and stops it.
func crash(t *testing.T) crashed {
	t.Helper()
	root := t.TempDir()
	m := newMembers(t, root, 1)[0]
	start(t, m)
	ctx := t.Context()
	workload(t, m.client, 60)
	rev := must(m.client.Get(ctx, "leased"))(t).Header.Revision
	must(m.client.Compact(ctx, rev-10, clientv3.WithCompactPhysical()))(t)
	c := crashed{dir: filepath.Join(root, "crashed"), stopped: m.dir, saved: filepath.Join(root, "saved.db")}
	c.lease = workload(t, m.client, 150)
	waitForLastFlush(t, m)
	rev = must(m.client.Get(ctx, "leased"))(t).Header.Revision
	must(m.client.Compact(ctx, rev-100, clientv3.WithCompactPhysical()))(t)
	c.last = workload(t, m.client, 300)
	c.live = liveContent(t, m.client)
	endpoint := m.cfg.ListenClientUrls[0].String()
	c.status = must(m.client.Status(ctx, endpoint))(t)
	copyTree(t, m.dir, c.dir)

	d := must(datadir.Inspect(ctx, m.dir, ""))(t)
	if !d.DB.OK || !d.Log.OK || len(d.Damage) > 0 || d.DB.Value.InUse != 0 || len(d.DB.Value.Members) != 1 {
		t.Errorf("Inspect while etcd runs: got %+v, want metadata without damage or InUse", d)
	}
	if _, err := datadir.Salvage(ctx, cluster.MemberFiles{DB: dbOf(m.dir), WALDir: walOf(m.dir)}, filepath.Join(root, "x"), nil); !errors.Is(err, datadir.ErrInUse) {
		t.Errorf("Salvage while etcd runs: got %v, want ErrInUse", err)
	}
	if _, err := datadir.ContentOf(ctx, dbOf(m.dir), 0); !errors.Is(err, datadir.ErrInUse) {
		t.Errorf("ContentOf while etcd runs: got %v, want ErrInUse", err)
	}
	must(savesnap.SaveWithVersion(ctx, zap.NewNop(), clientv3.Config{Endpoints: []string{endpoint}, Logger: zap.NewNop()}, c.saved))(t)
	m.stop()
	return c
}

func TestSingleMember(t *testing.T) {
	c := crash(t)
	t.Run("inspect", c.inspect)
	t.Run("salvage", c.salvage)
	t.Run("stopped", c.inspectStopped)
	t.Run("snapshot", c.snapshots)
	t.Run("objects", c.liveObjects)
	t.Run("in use", c.unlocked)
	t.Run("snapshots in one pass", c.snapshotsInOnePass)
	t.Run("not a snapshot", notSnapshots)
	t.Run("changes", c.changes)
	t.Run("log flipped", c.walFlipped)
	t.Run("log flipped before the db", c.walFlippedEarly)
	t.Run("log length flipped", c.walLengthFlipped)
	t.Run("log torn", c.walTorn)
	t.Run("log hole", c.walHole)
	t.Run("log segment missing", c.walSegmentMissing)
	t.Run("log missing", c.walMissing)
	t.Run("log purged", c.walPurged)
	t.Run("log flips", c.walRandomFlips)
	t.Run("log tail", c.walUncommittedTail)
	t.Run("snapshot of a leader", c.snapshotFromLeader)
	t.Run("log of another history", c.otherHistory)
	t.Run("mismatched db and WAL", c.mismatchedDBAndWAL)
	t.Run("revision forecast", c.revisionForecast)
	t.Run("page recovery", c.recoverPages)
	t.Run("start values", c.startValues)
	t.Run("start values of a newer etcd", c.newerEtcd)
	t.Run("start values in a salvage", c.salvageBadMark)
	t.Run("db pages", c.dbPages)
	t.Run("db's first element", c.firstElement)
	t.Run("db flips", c.dbFlips)
	t.Run("build alone", c.build)
	t.Run("restore", c.restores)
	t.Run("restore refused", c.restoreRejected)
	t.Run("restore from a stream", c.restoreStream)
	t.Run("restore from a wrong stream", c.restoreBadStream)
	t.Run("received snapshot", c.verifyReceived)
	t.Run("ladder", c.checkLevels)
	t.Run("served", c.served)
	t.Run("restore repeated", c.restoreTwice)
	t.Run("restore leaves the old life", c.restoreDropsOldState)
	t.Run("good trailer", c.goodTrailer)
	t.Run("torn copy", c.tornCopy)
	t.Run("leftovers", c.leftovers)
	t.Run("grown db", c.grown)
	t.Run("older db", c.olderDB)
	t.Run("stored freelist", c.storedFreelist)
	t.Run("inconsistent", c.inconsistent)
}

// copy returns a fresh copy of the data dir from.
func (c crashed) copy(t *testing.T, from string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "etcd")
	copyTree(t, from, dir)
	return dir
}

func source(dir string) cluster.MemberFiles {
	return cluster.MemberFiles{DB: dbOf(dir), WALDir: walOf(dir)}
}

func (c crashed) inspect(t *testing.T) {
	before := treeState(t, c.dir)
	d := must(datadir.Inspect(t.Context(), c.dir, ""))(t)
	if d.State != cluster.DirData || len(d.Damage) > 0 || !d.DB.OK || !d.Log.OK {
		t.Fatalf("got %+v, want an intact data dir", d)
	}
	db, log := d.DB.Value, d.Log.Value
	if uint64(d.ClusterID.Value) != c.status.Header.ClusterId || uint64(d.MemberID.Value) != c.status.Header.MemberId {
		t.Errorf("got IDs %s and %s, want those in the member's status", d.ClusterID.Value, d.MemberID.Value)
	}
	if log.LastIndex != c.status.RaftIndex || log.ReachIndex != log.LastIndex || log.LastTerm != c.status.RaftTerm || !log.Intact {
		t.Errorf("log %+v, want last index %d", log, c.status.RaftIndex)
	}
	if len(log.Segments) < 2 {
		t.Errorf("got %d segments, want several", len(log.Segments))
	}
	if db.ConsistentIndex >= log.LastIndex || db.Revision >= c.live.Revision {
		t.Errorf("the db (entry %d, revision %d) does not lag behind the WAL: the test proves nothing", db.ConsistentIndex, db.Revision)
	}
	if beyond := c.live.Revision - db.Revision; log.RevisionsBeyondDB < beyond || log.RevisionsBeyondDB > 2*beyond {
		t.Errorf("got RevisionsBeyondDB %d, want at least %d and at most twice that", log.RevisionsBeyondDB, beyond)
	}
	if db.InUse <= 0 || db.InUse > db.Size || db.CompactRevision == 0 || len(db.Members) != 1 || db.Members[0].Name != "m1" {
		t.Errorf("got db %+v, want a verified, compacted db with member m1", db)
	}
	if last := log.Terms[len(log.Terms)-1]; last.Term != log.LastTerm || last.Sum == 0 || log.TermAt(log.LastIndex) != log.LastTerm || log.TermAt(last.From-1) >= last.Term {
		t.Errorf("got terms %+v, want them to end with the last term and its checksum", log.Terms)
	}
	if diff := cmp.Diff(before, treeState(t, c.dir)); diff != "" {
		t.Errorf("Inspect changed files: %s", diff)
	}
}

func (c crashed) salvage(t *testing.T) {
	out := filepath.Join(t.TempDir(), "image.db")
	before := treeState(t, c.dir)
	var done, total int64
	r := must(datadir.Salvage(t.Context(), source(c.dir), out, func(d, n int64) { done, total = d, n }))(t)
	if diff := cmp.Diff(c.live, r.Content); diff != "" {
		t.Errorf("content: %s", diff)
	}
	if r.LastIndex != c.status.RaftIndex || r.Applied == 0 || r.Revision != c.live.Revision || r.Keys != c.live.Keys {
		t.Errorf("got report %+v, want the member's last index, revision and key count", r)
	}
	if done != total || total == 0 {
		t.Errorf("progress ended at %d of %d", done, total)
	}
	if diff := cmp.Diff(before, treeState(t, c.dir)); diff != "" {
		t.Errorf("Salvage changed its source: %s", diff)
	}
	again := must(datadir.Salvage(t.Context(), source(c.dir), out, nil))(t)
	if diff := cmp.Diff(r, again); diff != "" {
		t.Errorf("repeated: %s", diff)
	}
	if _, err := datadir.Salvage(t.Context(), source(c.stopped), out, nil); err == nil || !strings.Contains(err.Error(), "not created from this source") {
		t.Errorf("another source over the same image: got %v, want it rejected", err)
	}
	s := must(snapshot.NewV3(zap.NewNop()).Status(out))(t)
	if s.Revision != c.live.Revision || int64(s.TotalKey) != c.live.Keys {
		t.Errorf("etcdutl reads %+v", s)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	other := filepath.Join(t.TempDir(), "cancelled.db")
	if _, err := datadir.Salvage(ctx, source(c.dir), other, nil); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want context.Canceled", err)
	}
	if left, _ := filepath.Glob(other + "*"); len(left) > 0 {
		t.Errorf("a cancelled salvage left %v", left)
	}
}

func (c crashed) inspectStopped(t *testing.T) {
	d := must(datadir.Inspect(t.Context(), c.stopped, ""))(t)
	if len(d.Damage) > 0 || d.DB.Value.Revision != c.live.Revision || d.Log.Value.RevisionsBeyondDB != 0 {
		t.Errorf("got %+v, want an intact db that has applied the whole WAL", d)
	}
	r := must(datadir.Salvage(t.Context(), source(c.stopped), filepath.Join(t.TempDir(), "i"), nil))(t)
	if r.Applied != 0 || r.Content != c.live {
		t.Errorf("got %+v, want all data and no entries applied", r)
	}
}

func (c crashed) changes(t *testing.T) {
	d := must(datadir.Inspect(t.Context(), c.stopped, ""))(t)
	since := d.DB.Value.CompactRevision
	ch := must(datadir.ChangesSince(t.Context(), dbOf(c.stopped), since, datadir.ChangeListOptions{}))(t)
	if ch.Since != since || ch.Revisions != c.live.Revision-since || ch.Changed == 0 || ch.Deleted == 0 {
		t.Errorf("got %+v, want changed and deleted keys", ch)
	}
	none := must(datadir.ChangesSince(t.Context(), dbOf(c.stopped), c.live.Revision, datadir.ChangeListOptions{}))(t)
	if diff := cmp.Diff(cluster.Changes{Since: c.live.Revision}, none); diff != "" {
		t.Error(diff)
	}
	old := must(datadir.ContentOf(t.Context(), dbOf(c.stopped), since))(t)
	lagging := must(datadir.ContentOf(t.Context(), dbOf(c.dir), since))(t)
	if old != lagging || old.SHA256 == c.live.SHA256 {
		t.Errorf("content at %d: %+v and %+v", since, old, lagging)
	}
	for _, r := range []int64{since - 1, c.live.Revision + 1} {
		if _, err := datadir.ContentOf(t.Context(), dbOf(c.stopped), r); err == nil {
			t.Errorf("content at revision %d: no error", r)
		}
	}
}

// frames returns the offset of each record in a WAL segment.
func frames(b []byte) []int {
	var at []int
	for off := 0; off+8 <= len(b); {
		head := binary.LittleEndian.Uint64(b[off:])
		if head == 0 {
			break
		}
		size := int(head &^ (0xff << 56))
		if int64(head) < 0 {
			size += int(head>>56) & 7
		}
		at = append(at, off)
		off += 8 + size
	}
	return at
}

// segments returns the WAL files of a data dir in order.
func segments(t *testing.T, dir string) []string {
	t.Helper()
	names := must(filepath.Glob(filepath.Join(walOf(dir), "*.wal")))(t)
	slices.Sort(names)
	return names
}

func kinds(ds []cluster.Damage) []cluster.DamageKind {
	var ks []cluster.DamageKind
	for _, d := range ds {
		ks = append(ks, d.Kind)
	}
	return ks
}

// expectOneDamage inspects dir and requires exactly one damage, of the given kind and location.
func expectOneDamage(t *testing.T, dir string, kind cluster.DamageKind, file string, off int64) cluster.DataDir {
	t.Helper()
	d := must(datadir.Inspect(t.Context(), dir, ""))(t)
	if len(d.Damage) != 1 || d.Damage[0].Kind != kind || d.Damage[0].File != file || d.Damage[0].Offset != off {
		t.Fatalf("damage %+v, want %s in %s at %d", d.Damage, kind, file, off)
	}
	return d
}

// salvagePrefix salvages a data dir whose WAL may be cut short, and compares the result with the
// full history at the same revision.
func (c crashed) salvagePrefix(t *testing.T, dir string) datadir.Report {
	t.Helper()
	r := must(datadir.Salvage(t.Context(), source(dir), filepath.Join(t.TempDir(), "i"), nil))(t)
	want := must(datadir.ContentOf(t.Context(), dbOf(c.stopped), r.Revision))(t)
	if diff := cmp.Diff(want, r.Content); diff != "" {
		t.Errorf("content at revision %d: %s", r.Revision, diff)
	}
	return r
}

func (c crashed) walFlipped(t *testing.T) {
	dir := c.copy(t, c.dir)
	last := segments(t, dir)[len(segments(t, dir))-1]
	var at int
	edit(t, last, func(b []byte) []byte {
		all := frames(b)
		at = all[len(all)-5]
		b[at+60] ^= 0x40
		return b
	})
	d := expectOneDamage(t, dir, cluster.DamageWAL, last, int64(at))
	if l := d.Log.Value; l.Intact || l.LastIndex >= c.status.RaftIndex || l.LastIndex < d.DB.Value.ConsistentIndex {
		t.Errorf("got WAL %+v, want it cut short after the db's applied index", l)
	}
	r := c.salvagePrefix(t, dir)
	if r.LastIndex != d.Log.Value.LastIndex || len(r.Damage) != 1 || r.Revision >= c.live.Revision {
		t.Errorf("got report %+v, want one damage and a result that ends at it", r)
	}
}

// walFlippedEarly checks that damage in entries that the db has already applied loses nothing.
func (c crashed) walFlippedEarly(t *testing.T) {
	dir := c.copy(t, c.dir)
	first := segments(t, dir)[0]
	var at int
	edit(t, first, func(b []byte) []byte {
		all := frames(b)
		i := 12
		for all[i+1]-all[i] <= 40 { // a small record ends in bytes that no checksum covers
			i++
		}
		at = all[i]
		b[at+30] ^= 1
		return b
	})
	d := expectOneDamage(t, dir, cluster.DamageWAL, first, int64(at))
	if l := d.Log.Value; l.LastIndex >= d.DB.Value.ConsistentIndex || l.ReachIndex != c.status.RaftIndex {
		t.Errorf("got WAL %+v, want early damage that does not limit ReachIndex", l)
	}
	if r := c.salvagePrefix(t, dir); r.Content != c.live {
		t.Errorf("content %+v, want everything", r.Content)
	}
}

// walLengthFlipped corrupts a record's length, which etcd would mistake for a torn tail and truncate.
func (c crashed) walLengthFlipped(t *testing.T) {
	dir := c.copy(t, c.dir)
	last := segments(t, dir)[len(segments(t, dir))-1]
	var at int
	edit(t, last, func(b []byte) []byte {
		all := frames(b)
		at = all[len(all)-8]
		b[at+3] ^= 0x20
		return b
	})
	expectOneDamage(t, dir, cluster.DamageWAL, last, int64(at))
	c.salvagePrefix(t, dir)
}

func (c crashed) walTorn(t *testing.T) {
	dir := c.copy(t, c.dir)
	last := segments(t, dir)[len(segments(t, dir))-1]
	var at int
	edit(t, last, func(b []byte) []byte {
		all := frames(b)
		for i := len(all) - 1; ; i-- { // the last record that is longer than a sector
			end := len(b)
			if i+1 < len(all) {
				end = all[i+1]
			}
			if end-all[i] > 600 && end != len(b) {
				at = all[i]
				return append(b[:at+200], make([]byte, len(b)-at-200)...)
			}
		}
	})
	d := expectOneDamage(t, dir, cluster.DamageTornTail, last, int64(at))
	if !d.Log.Value.Intact {
		t.Error("torn tail: got Whole = false, want true")
	}
	c.salvagePrefix(t, dir)
	edit(t, last, func(b []byte) []byte { return b[:at+200] })
	expectOneDamage(t, dir, cluster.DamageTornTail, last, int64(at))
}

func (c crashed) walHole(t *testing.T) {
	dir := c.copy(t, c.dir)
	last := segments(t, dir)[len(segments(t, dir))-1]
	var at int
	edit(t, last, func(b []byte) []byte {
		all := frames(b)
		at = all[len(all)-9]
		clear(b[at:all[len(all)-7]])
		return b
	})
	expectOneDamage(t, dir, cluster.DamageWAL, last, int64(at))
	c.salvagePrefix(t, dir)
}

func (c crashed) walSegmentMissing(t *testing.T) {
	dir := c.copy(t, c.dir)
	all := segments(t, dir)
	if len(all) < 3 {
		t.Fatalf("only %d segments", len(all))
	}
	gone := all[len(all)-2]
	if err := os.Rename(gone, gone+".away"); err != nil {
		t.Fatal(err)
	}
	d := expectOneDamage(t, dir, cluster.DamageWALMissing, all[len(all)-1], -1)
	if d.Log.Value.Intact {
		t.Error("missing segment: got Whole = true, want false")
	}
	if d.Log.Value.LastIndex >= d.DB.Value.ConsistentIndex {
		c.salvagePrefix(t, dir)
	}
	for _, s := range all[:len(all)-2] {
		if err := os.Remove(s); err != nil {
			t.Fatal(err)
		}
	}
	_, err := datadir.Salvage(t.Context(), source(dir), filepath.Join(t.TempDir(), "i"), nil)
	if err == nil || !strings.Contains(err.Error(), "are missing") {
		t.Errorf("gap between db and WAL: got %v, want an error about missing entries", err)
	}
}
