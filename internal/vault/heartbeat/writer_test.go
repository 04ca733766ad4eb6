package heartbeat

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/salvor-project/salvor/internal/vault/dir"
	"github.com/salvor-project/salvor/internal/vault/s3"
	"github.com/salvor-project/salvor/internal/vault/target"
	"github.com/salvor-project/salvor/test/s3server"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func write(t *testing.T, w *Writer, text string) error {
	time.Sleep(time.Millisecond) // the resolution of a key
	return w.Write(t.Context(), func(string, time.Time) ([]byte, error) { return []byte(text), nil })
}

func wantContent(t *testing.T, from target.Target, want string) {
	t.Helper()
	if _, got, err := Read(t.Context(), from, "prod"); string(got) != want {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}

func TestWritersTakeTurns(t *testing.T) {
	disk, err := dir.New("disk", t.TempDir(), target.Properties{})
	must(t, err)
	a, b := NewWriter(disk, "prod"), NewWriter(disk, "prod")
	wantActive := func(w *Writer, maxAge time.Duration, want bool) {
		t.Helper()
		if got, err := w.OtherIsActive(t.Context(), maxAge); got != want || err != nil {
			t.Errorf("got %v, %v, want %v", got, err, want)
		}
	}
	must(t, disk.Put(t.Context(), Key("prod", "wrong-clock", time.Now().Add(time.Hour)), strings.NewReader("future"), target.PutOptions{}))
	wantActive(a, time.Hour, false)
	must(t, write(t, a, "a"))
	wantContent(t, disk, "a")
	wantActive(a, time.Hour, false)
	wantActive(b, time.Hour, true)
	wantActive(b, 0, false)
	must(t, write(t, b, "b"))
	wantActive(a, time.Hour, true)
	if err := write(t, b, strings.Repeat("x", MaxSize+1)); !errors.Is(err, ErrTooLarge) {
		t.Errorf("got %v, want %v", err, ErrTooLarge)
	}
	wantContent(t, disk, "b")
}

func TestTargetDecidesWhoseClockIsWrong(t *testing.T) {
	root, ahead := t.TempDir(), time.Now().Add(10*time.Minute)
	disk, err := dir.New("disk", root, target.Properties{})
	must(t, err)
	key := Key("prod", "other", ahead)
	must(t, disk.Put(t.Context(), key, strings.NewReader("status"), target.PutOptions{}))
	for want, stored := range map[bool]time.Time{true: ahead, false: time.Now()} {
		must(t, os.Chtimes(filepath.Join(root, key), stored, stored))
		if got, err := NewWriter(disk, "prod").OtherIsActive(t.Context(), time.Minute); got != want || err != nil {
			t.Errorf("stored at %s: got %v, %v, want %v", stored, got, err, want)
		}
	}
}

func TestIntegrationNoVersionsPileUpUnderDefaultRetention(t *testing.T) {
	s := s3server.Start(t)
	admin, err := minio.New(s.Endpoint, &minio.Options{Creds: credentials.NewStaticV4(s3server.AccessKey, s3server.SecretKey, "")})
	must(t, err)
	must(t, admin.MakeBucket(t.Context(), "locked", minio.MakeBucketOptions{ObjectLocking: true}))
	must(t, admin.SetBucketObjectLockConfig(t.Context(), "locked", new(minio.Compliance), new(uint(30)), new(minio.Days)))
	// publish starts a writer, which writes five times. refuse may reject its requests for the lock settings.
	publish := func(wantVersions int, refuse func(http.ResponseWriter) bool) (err error) {
		t.Helper()
		endpoint := s.Proxy(t, func(w http.ResponseWriter, r *http.Request) bool {
			return r.URL.Query().Has("object-lock") && refuse(w)
		})
		bucket, err := s3.New("s3", s3.Options{Endpoint: endpoint, Plain: true, Bucket: "locked", Lock: "compliance",
			AccessKey: s3server.AccessKey, SecretKey: s3server.SecretKey}, target.Properties{})
		must(t, err)
		w, versions := NewWriter(bucket, "prod"), 0
		for i := range 5 {
			if err = write(t, w, fmt.Sprint(i)); err == nil {
				wantContent(t, bucket, fmt.Sprint(i))
			}
		}
		for o := range admin.ListObjectsIter(t.Context(), "locked", minio.ListObjectsOptions{Recursive: true, WithVersions: true}) {
			must(t, o.Err)
			versions++
		}
		if versions != wantVersions {
			t.Errorf("got %d versions and delete markers, want %d", versions, wantVersions)
		}
		return err
	}
	err = publish(3, func(w http.ResponseWriter) bool {
		s3server.Refuse(w, http.StatusForbidden, "AccessDenied", "denied")
		return true
	})
	if !strings.Contains(fmt.Sprint(err), "GetBucketObjectLockConfiguration") {
		t.Errorf("got %v, want the missing permission", err)
	}
	// The permission is granted, but the server fails once, which leaves one more locked version.
	var failed atomic.Bool
	must(t, publish(3+1+2, func(w http.ResponseWriter) bool {
		if failed.Swap(true) {
			return false
		}
		s3server.Refuse(w, http.StatusInsufficientStorage, "Failure", "failure")
		return true
	}))
}
