package vault_test

import (
	"bytes"
	"errors"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/dir"
	"github.com/salvor-project/salvor/internal/vault/retention"
	"github.com/salvor-project/salvor/internal/vault/s3"
	"github.com/salvor-project/salvor/internal/vault/target"
	"github.com/salvor-project/salvor/test/s3server"
)

// lockedBucket creates a bucket with object lock, and a target in it.
func lockedBucket(t *testing.T, s *s3server.Server) (*minio.Client, *s3.Target) {
	t.Helper()
	c, err := minio.New(s.Endpoint, &minio.Options{Creds: credentials.NewStaticV4(s3server.AccessKey, s3server.SecretKey, "")})
	if err != nil {
		t.Fatal(err)
	}
	if err := c.MakeBucket(t.Context(), "vault", minio.MakeBucketOptions{ObjectLocking: true}); err != nil {
		t.Fatal(err)
	}
	o := bucketOptions(s.Endpoint)
	o.Lock = "compliance"
	one, err := s3.New("bucket", o, target.Properties{Media: "object", Offsite: true})
	if err != nil {
		t.Fatal(err)
	}
	return c, one
}

// A locked backup is kept by the policy, survives manual deletion, and is protected by the bucket
// even if the policy drops it.
func TestIntegrationLockedBucket(t *testing.T) {
	s := s3server.Start(t)
	c, bucket := lockedBucket(t, s)
	w := newWorld(t, 1)
	w.cfg.Targets = append(w.cfg.Targets, bucket)
	v := w.vault()
	until := time.Now().Add(90 * time.Minute)
	b, err := v.Begin(t.Context(), ours, until)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.Part(t.Context(), "etcd.snapshot", bytes.NewReader(snapshotOf(1))); err != nil {
		t.Fatal(err)
	}
	if _, err := b.Part(t.Context(), "bundle.tar", bytes.NewReader(bundleOf(1))); err != nil {
		t.Fatal(err)
	}
	if _, err := b.Commit(t.Context(), vault.Facts{Revision: 1}); err != nil {
		t.Fatal(err)
	}
	e := w.list().Entries[0]
	if got := e.LockedUntil(); !got.Equal(until.UTC()) {
		t.Errorf("locked until %s, want %s", got, until)
	}
	if d := retention.Keep(w.list().Entries, retention.Policy{}, w.now); len(d.Drop) != 0 || d.Keep[0].Code != retention.KeepLocked {
		t.Errorf("got %+v", d)
	}
	later := until.Add(time.Hour)
	if err := v.Retain(t.Context(), e, later); err != nil {
		t.Fatal(err)
	}
	if got := w.list().Entries[0].LockedUntil(); !got.Equal(later.UTC()) {
		t.Errorf("extended to %s, want %s", got, later)
	}
	// Overwrite and delete every object by name, as a cleanup script or ransomware would.
	removed := 0
	for o := range c.ListObjectsIter(t.Context(), "vault", minio.ListObjectsOptions{Recursive: true}) {
		if _, err := c.PutObject(t.Context(), "vault", o.Key, strings.NewReader("ransom"), 6, minio.PutObjectOptions{}); err != nil {
			t.Fatal(err)
		}
		if err := c.RemoveObject(t.Context(), "vault", o.Key, minio.RemoveObjectOptions{}); err != nil {
			t.Fatal(err)
		}
		removed++
	}
	if removed < 5 {
		t.Fatalf("removed %d objects", removed)
	}
	w.cfg.Targets = []target.Target{bucket}
	w.mustRead(w.list().Entries[0])
	fresh, err := s3.New("bucket", func() s3.Options { o := bucketOptions(s.Endpoint); o.Lock = "compliance"; return o }(), target.Properties{})
	if err != nil {
		t.Fatal(err)
	}
	w.cfg.Targets = []target.Target{fresh}
	cat := w.list()
	w.mustRead(cat.Entries[0])
	// With a clock that is far ahead, the policy drops the backup, but the bucket keeps it.
	w.advanceClock(1000 * time.Hour)
	w.cfg.Targets = []target.Target{bucket}
	p := cat.Entries[0]
	w.prove(p.Manifest.ID)
	w.advanceClock(time.Hour)
	w.backup(2)
	w.prove(w.list().Entries[0].Manifest.ID)
	_, dropped, err := w.vault().Prune(t.Context(), retention.Policy{ProofLevel: 4}, false)
	if err != nil || len(dropped) != 1 || !errors.Is(dropped[0].Err, target.ErrLocked) {
		t.Fatalf("dropped %+v, %v", dropped, err)
	}
	cat = w.list()
	if len(cat.Entries) != 2 || len(cat.Problems) != 0 {
		t.Errorf("%d entries, %s", len(cat.Entries), codes(cat))
	}
	for _, e := range cat.Entries {
		w.mustRead(e)
	}
}

// A bucket's default retention must not prevent pruning the disk, and the pruned disk copy must not
// be reported as lost.
func TestIntegrationPruneWithBucketDefaultRetention(t *testing.T) {
	t.Parallel()
	s := s3server.Start(t)
	c, _ := lockedBucket(t, s)
	mode, days, unit := minio.Compliance, uint(1), minio.Days
	must(t, c.SetBucketObjectLockConfig(t.Context(), "vault", &mode, &days, &unit))
	bucket, err := s3.New("bucket", bucketOptions(s.Endpoint), target.Properties{Media: "object"})
	must(t, err)
	w := newWorld(t, 1)
	w.cfg.Targets = append(w.cfg.Targets, bucket)
	w.backup(1)
	w.advanceClock(time.Hour)
	w.backup(2)
	w.prove(w.list().Entries[0].Manifest.ID)
	_, dropped, err := w.vault().Prune(t.Context(), retention.Policy{ProofLevel: 4}, false)
	if err != nil || len(dropped) != 2 || dropped[0].Err != nil || !errors.Is(dropped[1].Err, target.ErrLocked) {
		t.Fatalf("dropped %+v, %v", dropped, err)
	}
	if cat := w.list(); codes(cat) != "leftover bucket drop.json" || states(cat.Entries[1]) != "bucket whole" {
		t.Errorf("problems: %s; copies: %s", codes(cat), states(cat.Entries[1]))
	}
	_, _, err = w.vault().Prune(t.Context(), retention.Policy{ProofLevel: 4}, false)
	must(t, err)
	_, err = w.vault().Collect(t.Context())
	must(t, err)
	if got := codes(w.list()); got != "leftover bucket drop.json" {
		t.Errorf("after the next prune: %s", got)
	}
}

// The backup succeeds while the bucket is down, and its copy is completed later.
func TestIntegrationBucketGoesAwayAndComesBack(t *testing.T) {
	t.Parallel()
	s := s3server.Start(t)
	_, bucket := lockedBucket(t, s)
	w := newWorld(t, 1)
	w.cfg.Targets = append(w.cfg.Targets, bucket)
	s.Stop()
	res := w.backup(1)
	if len(res.Receipts) != 1 || res.Failed["bucket"] == nil || !strings.Contains(res.Failed["bucket"].Error(), "refused") {
		t.Fatalf("got %+v", res)
	}
	s.Run(t)
	if done, err := w.vault().Complete(t.Context(), nil); err != nil || len(done) != 1 || done[0].Err != nil {
		t.Fatalf("got %+v, %v", done, err)
	}
	if got := states(w.list().Entries[0]); got != "disk1 whole, bucket whole" {
		t.Errorf("got %s", got)
	}
	// The disk is lost, and only the bucket remains.
	w.cfg.Targets = w.cfg.Targets[1:]
	w.mustRead(w.list().Entries[0])
	// The access key has expired.
	o := bucketOptions(s.Endpoint)
	o.SecretKey = "expired"
	wrong, err := s3.New("bucket", o, target.Properties{})
	if err != nil {
		t.Fatal(err)
	}
	w.cfg.Targets = []target.Target{wrong}
	cat := w.list()
	if len(cat.Entries) != 0 || len(cat.Problems) != 1 || !errors.Is(cat.Problems[0].Err, target.ErrDenied) {
		t.Errorf("got %d entries, %+v", len(cat.Entries), cat.Problems)
	}
	if _, err := write(t.Context(), w.vault(), 2); !errors.Is(err, target.ErrDenied) {
		t.Errorf("backup with expired keys: %v", err)
	}
}

// This test mounts a small tmpfs. The backup succeeds on the other target, and the copy is
// completed once there is free space.
func TestFullAndReadOnlyTarget(t *testing.T) {
	w := newWorld(t, 1)
	small := t.TempDir()
	if err := unix.Mount("tmpfs", small, "tmpfs", 0, "size=400k"); err != nil {
		t.Skipf("mounting needs root: %v", err)
	}
	defer unix.Unmount(small, unix.MNT_DETACH)
	d, err := dir.New("small", small, target.Properties{Media: "disk"})
	if err != nil {
		t.Fatal(err)
	}
	w.cfg.Targets = append(w.cfg.Targets, d)
	if failed := w.vault().Try(t.Context()); len(failed) != 0 {
		t.Errorf("Try: got %v, want no failures", failed)
	}
	if left := w.files("try."); len(left) != 0 {
		t.Errorf("Try left objects behind: %v", left)
	}
	res := w.backup(1)
	if len(res.Receipts) != 1 || !errors.Is(res.Failed["small"], target.ErrFull) {
		t.Fatalf("got %+v", res)
	}
	if left, _ := filepath.Glob(small + "/backups/*"); len(left) > 0 {
		t.Errorf("the failed upload still fills the target: %v", left)
	}
	w.mustRead(w.list().Entries[0])
	if err := unix.Mount("", small, "", unix.MS_REMOUNT, "size=8m"); err != nil {
		t.Fatal(err)
	}
	if done, err := w.vault().Complete(t.Context(), nil); err != nil || len(done) != 1 || done[0].Err != nil {
		t.Fatalf("got %+v, %v", done, err)
	}
	if err := unix.Mount("", small, "", unix.MS_REMOUNT|unix.MS_RDONLY, ""); err != nil {
		t.Fatal(err)
	}
	if failed := w.vault().Try(t.Context()); len(failed) != 1 || !errors.Is(failed["small"], target.ErrReadOnly) {
		t.Errorf("Try: got %v, want only ErrReadOnly on small", failed)
	}
	w.advanceClock(time.Hour)
	res = w.backup(2)
	if len(res.Receipts) != 1 || !errors.Is(res.Failed["small"], target.ErrReadOnly) {
		t.Fatalf("got %+v", res)
	}
	if got := states(w.list().Entries[1]); got != "disk1 whole, small whole" {
		t.Errorf("older backup: got %s, want both copies whole", got)
	}
}

// Typical cleanup scripts match no file in a vault. If one is changed until it does, the other
// target still has everything.
func TestCleanupScriptOnOneTarget(t *testing.T) {
	w := newWorld(t, 2)
	for seed := range uint64(3) {
		w.backup(seed + 1)
		w.advanceClock(time.Hour)
	}
	before := len(w.files(""))
	for _, line := range []string{
		`find . -name '*.db' -mtime +30 -exec rm -vf {} \;`,
		`ls | awk '{print $1}' | sort -r | tail -n +30 | xargs -r rm`,
	} {
		cmd := exec.Command("sh", "-c", line)
		cmd.Dir = w.dirs["disk1"]
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	if after := len(w.files("")); after != before {
		t.Errorf("%d of %d objects are left", after, before)
	}
	cmd := exec.Command("sh", "-c", `find . -type f | sort -r | tail -n +10 | xargs rm`)
	cmd.Dir = w.dirs["disk1"]
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	cat := w.list()
	if len(cat.Entries) != 3 || len(cat.Problems) == 0 {
		t.Fatalf("%d entries, %s", len(cat.Entries), codes(cat))
	}
	for _, e := range cat.Entries {
		w.mustRead(e)
	}
	if _, err := w.vault().Complete(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	w.cfg.Targets = w.cfg.Targets[:1]
	for _, e := range w.list().Entries {
		w.mustRead(e)
	}
}

func (w *world) prove(id string) {
	w.t.Helper()
	p := proofOf(id)
	p.When = w.cfg.Now()
	if err := w.vault().Attest(w.t.Context(), p); err != nil {
		w.t.Fatal(err)
	}
}

func proofOf(id string) catalog.Proof {
	return catalog.Proof{Backup: id, Who: "test", Level: 4, Passed: true}
}
