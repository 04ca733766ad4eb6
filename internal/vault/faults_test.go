package vault_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	mathrand "math/rand/v2"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/media"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// deniedTarget rejects every request.
type deniedTarget struct {
	target.Target
	name, where string
}

func (g deniedTarget) Name() string { return g.name }
func (g deniedTarget) err() error {
	return &target.Error{Target: g.name, Op: "reach", Key: g.where, Err: target.ErrDenied}
}
func (g deniedTarget) Put(context.Context, string, io.Reader, target.PutOptions) error {
	return g.err()
}
func (g deniedTarget) Get(context.Context, string, int64, int64) (io.ReadCloser, error) {
	return nil, g.err()
}
func (g deniedTarget) Stat(context.Context, string) (target.Object, error) {
	return target.Object{}, g.err()
}
func (g deniedTarget) List(context.Context, string) ([]target.Object, error) { return nil, g.err() }
func (g deniedTarget) Delete(context.Context, string) error                  { return g.err() }

// slowTarget simulates a slow link: every read of a part's upload waits.
type slowTarget struct {
	target.Target
	wait time.Duration
	on   *atomic.Bool
}

func (s slowTarget) Put(ctx context.Context, key string, r io.Reader, o target.PutOptions) error {
	if s.on.Load() && strings.HasSuffix(key, ".age") {
		r = slowReader{r, s.wait}
	}
	return s.Target.Put(ctx, key, r, o)
}

type slowReader struct {
	io.Reader
	wait time.Duration
}

func (w slowReader) Read(p []byte) (int, error) {
	time.Sleep(w.wait)
	return w.Reader.Read(p[:min(len(p), 16<<10)])
}

// discardingTarget acknowledges a part without storing it.
type discardingTarget struct{ target.Target }

func (f discardingTarget) Put(ctx context.Context, key string, r io.Reader, o target.PutOptions) error {
	if strings.HasSuffix(key, ".age") {
		_, err := io.Copy(io.Discard, r)
		return err
	}
	return f.Target.Put(ctx, key, r, o)
}

// corruptingTarget flips a bit in a part and acknowledges it.
type corruptingTarget struct{ target.Target }

func (f corruptingTarget) Put(ctx context.Context, key string, r io.Reader, o target.PutOptions) error {
	b, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	if strings.HasSuffix(key, ".age") {
		b[len(b)/2] ^= 1
	}
	return f.Target.Put(ctx, key, bytes.NewReader(b), o)
}

// hangingPut blocks in the Put of a part, and ignores its context.
type hangingPut struct {
	target.Target
	until chan struct{}
}

func (h hangingPut) Put(ctx context.Context, key string, r io.Reader, o target.PutOptions) error {
	if strings.HasSuffix(key, ".age") {
		<-h.until
		return errors.New("hung")
	}
	return h.Target.Put(ctx, key, r, o)
}

// A slow target does not delay the others, and its upload is resumed from them later.
// This test and those of hanging targets use a fake clock, so that a busy disk does
// not make the healthy targets too slow as well.
func TestSlowTargetIsDroppedAndCompletedLater(t *testing.T) {
	t.Parallel()
	synctest.Test(t, testSlowTargetIsDroppedAndCompletedLater)
}

func testSlowTargetIsDroppedAndCompletedLater(t *testing.T) {
	w := newWorld(t, 3)
	on := new(atomic.Bool)
	on.Store(true)
	w.cfg.SlowTargetTimeout = time.Second
	w.cfg.Targets[1] = slowTarget{w.cfg.Targets[1], 500 * time.Millisecond, on}
	res := w.backup(1)
	if len(res.Receipts) != 2 || res.Failed["disk2"] == nil || !strings.Contains(res.Failed["disk2"].Error(), "too slow") {
		t.Fatalf("got %+v", res)
	}
	time.Sleep(time.Second) // the abandoned upload ends when its last read returns
	cat := w.list()
	if len(cat.Entries) != 1 || states(cat.Entries[0]) != "disk1 whole, disk2 partly, disk3 whole" {
		t.Fatalf("got %s; %s", states(cat.Entries[0]), codes(cat))
	}
	on.Store(false)
	done, err := w.vault().Complete(t.Context(), nil)
	if err != nil || len(done) != 1 || done[0].Err != nil {
		t.Fatalf("got %+v, %v", done, err)
	}
	if done[0].Resumed == 0 {
		t.Error("the upload started over instead of resuming")
	}
	if e := w.list().Entries[0]; states(e) != "disk1 whole, disk2 whole, disk3 whole" {
		t.Errorf("got %s", states(e))
	}
	w.advanceClock(25 * time.Hour)
	if _, err := w.vault().Collect(t.Context()); err != nil {
		t.Fatal(err)
	}
	if left := w.files("lock."); len(left) != 0 {
		t.Errorf("locks left: %v", left)
	}
}

func TestHangingTargetDoesNotBlockOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, testHangingTargetDoesNotBlockOthers)
}

func testHangingTargetDoesNotBlockOthers(t *testing.T) {
	w := newWorld(t, 2)
	until := make(chan struct{})
	defer close(until)
	w.cfg.SlowTargetTimeout = time.Second
	w.cfg.Targets[0] = hangingPut{w.cfg.Targets[0], until}
	res := w.backup(1)
	if len(res.Receipts) != 1 || res.Failed["disk1"] == nil {
		t.Errorf("got %+v", res)
	}
	w.mustRead(w.list().Entries[0])
}

// hangingGet accepts all writes, but blocks when a part is read.
type hangingGet struct {
	target.Target
	until chan struct{}
}

func (d hangingGet) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	if strings.HasSuffix(key, ".age") {
		<-d.until
	}
	return d.Target.Get(ctx, key, offset, length)
}

func TestTargetThatHangsAtCommit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, testTargetThatHangsAtCommit)
}

func testTargetThatHangsAtCommit(t *testing.T) {
	w := newWorld(t, 2)
	w.cfg.IdleTimeout = 3 * time.Second
	until := make(chan struct{})
	w.cfg.Targets[0] = hangingGet{w.cfg.Targets[0], until}
	res := w.backup(1)
	close(until)
	if len(res.Receipts) != 1 || res.Failed["disk1"] == nil {
		t.Errorf("got %+v", res)
	}
}

func TestReadBackDetectsSilentWriteFailures(t *testing.T) {
	for name, lie := range map[string]func(target.Target) target.Target{
		"discards": func(t target.Target) target.Target { return discardingTarget{t} },
		"corrupts": func(t target.Target) target.Target { return corruptingTarget{t} },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 2)
			w.cfg.Targets[0] = lie(w.cfg.Targets[0])
			res := w.backup(1)
			if len(res.Receipts) != 1 || res.Receipts[0].Target != "disk2" || res.Failed["disk1"] == nil {
				t.Fatalf("got %+v", res)
			}
			if e := w.list().Entries[0]; !strings.Contains(states(e), "disk1 partly") {
				t.Errorf("got %s", states(e))
			}
			w.cfg.Targets = w.cfg.Targets[:1]
			if _, err := write(t.Context(), w.vault(), 2); err == nil {
				t.Error("a backup that no target kept was committed")
			}
		})
	}
}

// A target that no longer has its copy is reported.
func TestLostCopyIsReportedAndRestored(t *testing.T) {
	w := newWorld(t, 2)
	id := w.backup(1).Manifest.ID
	if err := os.RemoveAll(w.object("disk1", id, "")); err != nil {
		t.Fatal(err)
	}
	if cat := w.list(); len(cat.Entries) != 1 || codes(cat) != "copy-lost disk1" {
		t.Errorf("got %s", codes(cat))
	}
	if done, err := w.vault().Complete(t.Context(), nil); err != nil || len(done) != 1 || done[0].Err != nil {
		t.Fatalf("got %+v, %v", done, err)
	}
	if cat := w.list(); len(cat.Problems) != 0 || states(cat.Entries[0]) != "disk1 whole, disk2 whole" {
		t.Errorf("got %s; %s", codes(cat), states(cat.Entries[0]))
	}
}

// A backup whose source fails midway is not listed.
func TestSourceBreaks(t *testing.T) {
	w := newWorld(t, 2)
	b, err := w.vault().Begin(t.Context(), ours, time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	broken := errors.New("etcd went away")
	if _, err := b.Part(t.Context(), "etcd.snapshot", io.MultiReader(bytes.NewReader(snapshotOf(1)), failingReader{broken})); !errors.Is(err, broken) {
		t.Fatalf("got %v", err)
	}
	if cat := w.list(); len(cat.Entries) != 0 || !strings.Contains(codes(cat), "leftover disk1") {
		t.Errorf("got %d entries, %s", len(cat.Entries), codes(cat))
	}
	for _, hours := range []time.Duration{1, 23} { // recent leftovers are kept
		if done, err := w.vault().Collect(t.Context()); err != nil || len(done) != 0 {
			t.Errorf("collected %+v, %v", done, err)
		}
		w.advanceClock(hours * time.Hour)
	}
	w.advanceClock(time.Hour)
	if done, err := w.vault().Collect(t.Context()); err != nil || len(done) != 2 {
		t.Errorf("collected %+v, %v", done, err)
	}
	if left := w.files("backups/"); len(left) != 0 {
		t.Errorf("left: %v", left)
	}
}

type failingReader struct{ err error }

func (f failingReader) Read([]byte) (int, error) { return 0, f.err }

// Parts whose manifest was removed externally can still be decrypted, so they are kept.
func TestOrphanIsNeverCollected(t *testing.T) {
	w := newWorld(t, 1)
	id := w.backup(1).Manifest.ID
	if err := os.Remove(w.object("disk1", id, "manifest.json")); err != nil {
		t.Fatal(err)
	}
	w.advanceClock(1000 * time.Hour)
	if done, err := w.vault().Collect(t.Context()); err != nil || len(done) != 0 {
		t.Errorf("collected %+v, %v", done, err)
	}
	if left := w.files("etcd.snapshot"); len(left) != 1 {
		t.Errorf("left: %v", left)
	}
}

// files lists the objects on all targets whose key contains text.
func (w *world) files(text string) []string {
	w.t.Helper()
	var all []string
	for _, tgt := range w.cfg.Targets {
		objects, err := tgt.List(w.t.Context(), "")
		if err != nil {
			w.t.Fatal(err)
		}
		for _, o := range objects {
			if strings.Contains(o.Key, text) {
				all = append(all, tgt.Name()+":"+o.Key)
			}
		}
	}
	return all
}

// Copies are made when a tape is mounted, and stay listed while the drive is empty.
func TestTapesThatRotate(t *testing.T) {
	w := newWorld(t, 1)
	mounts := map[string]string{"A": t.TempDir(), "B": t.TempDir()}
	open := func(mount string) *media.Target {
		tape, err := media.New("tape", mount, target.Properties{Media: "tape", Offsite: true})
		if err != nil {
			t.Fatal(err)
		}
		return tape
	}
	for label, m := range mounts {
		if err := open(m).Label(label, w.now); err != nil {
			t.Fatal(err)
		}
	}
	disks, empty := w.cfg.Targets, t.TempDir()
	put := func(mount string) { w.cfg.Targets = append(disks[:1:1], open(mount)) }
	put(empty)
	res := w.backup(1)
	if len(res.Receipts) != 1 || !errors.Is(res.Failed["tape"], target.ErrAbsent) {
		t.Fatalf("got %+v", res)
	}
	put(mounts["A"])
	if done, err := w.vault().Complete(t.Context(), nil); err != nil || len(done) != 1 || done[0].Err != nil {
		t.Fatalf("got %+v, %v", done, err)
	}
	put(empty)
	w.advanceClock(time.Hour)
	w.backup(2)
	put(mounts["B"])
	if done, err := w.vault().Complete(t.Context(), nil); err != nil || len(done) != 2 {
		t.Fatalf("got %+v, %v", done, err)
	}
	put(empty)
	cat := w.list()
	if got := states(cat.Entries[0]); got != "disk1 whole, tape away B" {
		t.Errorf("newest: %s", got)
	}
	if got := states(cat.Entries[1]); got != "disk1 whole, tape away A, tape away B" && got != "disk1 whole, tape away B, tape away A" {
		t.Errorf("oldest: %s", got)
	}
	w.cfg.Targets = []target.Target{open(mounts["A"])} // the disk is lost, and only one tape remains
	found := w.list()
	if len(found.Entries) != 1 {
		t.Fatalf("tape A: %s", codes(found))
	}
	w.mustRead(found.Entries[0])
}

// A large part is read only once, and memory use does not grow with its size.
func TestMemoryAndOnePass(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	w := newWorld(t, 2)
	w.cfg.Chunk = 4 << 20
	const size = 96 << 20
	src := &countingReader{r: io.LimitReader(mathrand.NewChaCha8([32]byte{9}), size)}
	b, err := w.vault().Begin(t.Context(), ours, time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	var p catalog.Part
	if p, err = b.Part(t.Context(), "etcd.snapshot", src); err != nil {
		t.Fatal(err)
	}
	if p.Plain.Size != size || p.Sealed.Size < size || src.n != size {
		t.Errorf("%d bytes in the manifest, %d were read", p.Plain.Size, src.n)
	}
	if src.peak > 200<<20 {
		t.Errorf("the heap grew to %d MiB", src.peak>>20)
	}
	t.Logf("peak of the heap in use: %d MiB", src.peak>>20)
	if _, err := b.Commit(t.Context(), vault.Facts{Revision: 1}); err != nil {
		t.Fatal(err)
	}
}

type countingReader struct {
	r    io.Reader
	n    int64
	peak uint64
}

func (o *countingReader) Read(p []byte) (int, error) {
	n, err := o.r.Read(p)
	o.n += int64(n)
	if o.n%(16<<20) < int64(n) {
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		o.peak = max(o.peak, m.HeapInuse)
	}
	return n, err
}

// highLatencyTarget delays every Get.
type highLatencyTarget struct {
	target.Target
	wait time.Duration
}

func (l highLatencyTarget) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	time.Sleep(l.wait)
	return l.Target.Get(ctx, key, offset, length)
}

// Chunks come from the fastest target, and from a slower one if they are corrupt there.
// On the fake clock, a pause of this process does not count against a target's speed.
func TestFetchPrefersTheFastest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, testFetchPrefersTheFastest)
}

func testFetchPrefersTheFastest(t *testing.T) {
	w := newWorld(t, 2)
	w.cfg.Chunk = 16 << 10
	id := w.backup(1).Manifest.ID
	w.cfg.Targets[0] = highLatencyTarget{w.cfg.Targets[0], 300 * time.Millisecond}
	fetched := w.mustRead(w.list().Entries[0]).Fetched()
	if fetched[0].Bytes == 0 || fetched[1].Bytes < 4*fetched[0].Bytes {
		t.Errorf("fetched %d bytes from the slow target and %d from the fast one, want most from the fast one", fetched[0].Bytes, fetched[1].Bytes)
	}
	change(t, w.object("disk2", id, "etcd.snapshot.zst.age"), func(b []byte) []byte { b[len(b)-20_000] ^= 1; return b })
	fetched = w.mustRead(w.list().Entries[0]).Fetched()
	if len(fetched[1].Bad) != 1 || !errors.Is(fetched[1].Bad[0], vault.ErrChunk) || len(fetched[0].Bad) != 0 {
		t.Errorf("got %v and %v", fetched[0].Bad, fetched[1].Bad)
	}
}

// A process that has lost its lease must not commit, whether the fence fails or its deadline passes.
func TestFence(t *testing.T) {
	w := newWorld(t, 2)
	lost := errors.New("another agent holds the lease")
	for name, fence := range map[string]func(context.Context) (time.Time, error){
		"lost":     func(context.Context) (time.Time, error) { return time.Time{}, lost },
		"too late": func(context.Context) (time.Time, error) { return time.Now().Add(-time.Second), nil },
	} {
		b, err := w.vault().Begin(t.Context(), ours, time.Time{})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := b.Part(t.Context(), "etcd.snapshot", bytes.NewReader(snapshotOf(1))); err != nil {
			t.Fatal(err)
		}
		_, err = b.Commit(t.Context(), vault.Facts{Revision: 1, Fence: fence})
		if !errors.Is(err, lost) && !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%s: got %v", name, err)
		}
	}
	if cat := w.list(); len(cat.Entries) != 0 {
		t.Errorf("got backups %v, want none", cat.Entries)
	}
	w.advanceClock(48 * time.Hour)
	if _, err := w.vault().Collect(t.Context()); err != nil {
		t.Fatal(err)
	}
	if left := w.files("backups/"); len(left) != 0 {
		t.Errorf("left: %v", left)
	}
}

// Throttle is called for every byte sent to each target, also by Complete. Begin skips a deferred
// target without counting it as failed.
func TestThrottle(t *testing.T) {
	w := newWorld(t, 3)
	var mu sync.Mutex
	var announced int64
	w.cfg.Throttle = func(_ context.Context, n int64) { mu.Lock(); defer mu.Unlock(); announced += n }
	w.cfg.DeferredTargets = map[string]bool{"disk3": true}
	res := w.backup(5)
	var sealed int64
	for _, p := range res.Manifest.Parts {
		sealed += p.Sealed.Size
	}
	if announced != 2*sealed || len(res.Failed) != 0 || len(res.Receipts) != 2 {
		t.Errorf("announced %d bytes, want twice %d; failed %v", announced, sealed, res.Failed)
	}
	if left := w.files("disk3:backups"); len(left) != 0 {
		t.Errorf("the later target has %v", left)
	}
	if _, err := w.vault().Complete(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	if announced != 3*sealed {
		t.Errorf("announced %d bytes in all, want three times %d", announced, sealed)
	}
	if e := w.list().Entries[0]; states(e) != "disk1 whole, disk2 whole, disk3 whole" {
		t.Errorf("copies: %s", states(e))
	}
}
