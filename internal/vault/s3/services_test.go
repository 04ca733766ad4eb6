package s3_test

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/salvor-project/salvor/internal/vault/s3"
	"github.com/salvor-project/salvor/internal/vault/target"
	"github.com/salvor-project/salvor/internal/vault/targettest"
	"github.com/salvor-project/salvor/test/s3server"
)

// bucket creates a bucket on a server.
func bucket(t *testing.T, s *s3server.Server, name string, o minio.MakeBucketOptions) *minio.Client {
	t.Helper()
	c := admin(t, s)
	if err := c.MakeBucket(t.Context(), name, o); err != nil {
		t.Fatal(err)
	}
	return c
}

// viaProxy returns a target whose requests go to answer first, and to the server if it returns false.
func viaProxy(t *testing.T, s *s3server.Server, name string, answer func(http.ResponseWriter, *http.Request) bool, change ...func(*s3.Options)) *s3.Target {
	t.Helper()
	o := options(s, name)
	o.Endpoint = s.Proxy(t, answer)
	for _, c := range change {
		c(&o)
	}
	return open(t, o)
}

func isQuery(r *http.Request, query string) bool {
	return r.Method == http.MethodGet && r.URL.Query().Has(query)
}

// putAndRead writes an object, reads it back, and checks that it cannot be overwritten.
func putAndRead(t *testing.T, one *s3.Target, key string, size int) {
	t.Helper()
	b := targettest.Bytes(uint64(size), size)
	if err := one.Put(t.Context(), key, bytes.NewReader(b), target.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	if got, err := target.ReadAll(t.Context(), one, key, 20<<20); err != nil || !bytes.Equal(got, b) {
		t.Fatalf("%s: %d bytes, %v", key, len(got), err)
	}
	if err := one.Put(t.Context(), key, bytes.NewReader(b), target.PutOptions{}); !errors.Is(err, target.ErrExists) {
		t.Errorf("%s was put again: %v", key, err)
	}
}

// An omitted region is discovered from the server, whichever request comes first.
func TestIntegrationRegionIsFound(t *testing.T) {
	s := s3server.StartIn(t, "eu-north-9")
	c, err := minio.New(s.Endpoint, &minio.Options{Region: "eu-north-9", Creds: credentials.NewStaticV4(s3server.AccessKey, s3server.SecretKey, "")})
	if err == nil {
		err = c.MakeBucket(t.Context(), "vault", minio.MakeBucketOptions{Region: "eu-north-9"})
	}
	if err != nil {
		t.Fatal(err)
	}
	putAndRead(t, open(t, options(s, "vault")), "a/f", 100)
	if err := open(t, options(s, "vault")).Probe(t.Context()); err != nil {
		t.Errorf("probe: %v", err)
	}
	if _, err := open(t, options(s, "vault")).Stat(t.Context(), "a/f"); err != nil {
		t.Errorf("stat: %v", err)
	}
	if all, err := open(t, options(s, "vault")).List(t.Context(), ""); err != nil || len(all) != 1 {
		t.Errorf("list: %v, %v", all, err)
	}
	o := options(s, "vault")
	o.Region = "eu-central-1"
	if _, err := open(t, o).List(t.Context(), ""); err == nil || !strings.Contains(err.Error(), "eu-north-9") || !strings.Contains(err.Error(), "set region") {
		t.Errorf("a wrong region: %v", err)
	}
}

// Backblaze returns 501 for If-None-Match.
func TestIntegrationServerWithoutConditionalWrites(t *testing.T) {
	s := s3server.Start(t)
	bucket(t, s, "vault", minio.MakeBucketOptions{})
	one := viaProxy(t, s, "vault", func(w http.ResponseWriter, r *http.Request) bool {
		if r.Header.Get("If-None-Match") == "" {
			return false
		}
		_, _ = io.Copy(io.Discard, r.Body)
		s3server.Refuse(w, http.StatusNotImplemented, "NotImplemented", "A header you provided implies functionality that is not implemented")
		return true
	})
	putAndRead(t, one, "a/large", 11<<20)
	putAndRead(t, one, "a/small", 10)
}

// AWS returns 409 while another write to the same key is in progress. That does not mean that the
// object exists.
func TestIntegrationConflictsAreRetried(t *testing.T) {
	s := s3server.Start(t)
	bucket(t, s, "vault", minio.MakeBucketOptions{})
	var left atomic.Int32
	one := viaProxy(t, s, "vault", func(w http.ResponseWriter, r *http.Request) bool {
		if r.Header.Get("If-None-Match") == "" || left.Add(-1) < 0 {
			return false
		}
		_, _ = io.Copy(io.Discard, r.Body)
		s3server.Refuse(w, http.StatusConflict, "ConditionalRequestConflict", "The conditional request cannot succeed due to a conflicting operation against this resource.")
		return true
	})
	for key, size := range map[string]int{"a/small": 10, "a/large": 11 << 20} {
		left.Store(2)
		putAndRead(t, one, key, size)
	}
	left.Store(1000)
	if err := one.Put(t.Context(), "a/never", strings.NewReader("x"), target.PutOptions{}); err == nil || errors.Is(err, target.ErrExists) {
		t.Errorf("persistent conflict: got %v, want an error other than ErrExists", err)
	}
}

// An access key that may not read the bucket's versioning setting still reads the oldest version.
func TestIntegrationVersionsWithoutVersioningPermission(t *testing.T) {
	s := s3server.Start(t)
	denied := func(w http.ResponseWriter, r *http.Request) bool {
		if !isQuery(r, "versioning") {
			return false
		}
		s3server.Refuse(w, http.StatusForbidden, "AccessDenied", "Access Denied")
		return true
	}
	c := bucket(t, s, "versions", minio.MakeBucketOptions{})
	if err := c.EnableVersioning(t.Context(), "versions"); err != nil {
		t.Fatal(err)
	}
	one := viaProxy(t, s, "versions", denied)
	if err := one.Put(t.Context(), "a/f", strings.NewReader("true"), target.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	if _, err := c.PutObject(t.Context(), "versions", "k8s/vault/a/f", strings.NewReader("false!"), 6, minio.PutObjectOptions{}); err != nil {
		t.Fatal(err)
	}
	for _, who := range []*s3.Target{one, viaProxy(t, s, "versions", denied)} {
		if b, err := target.ReadAll(t.Context(), who, "a/f", 100); err != nil || string(b) != "true" {
			t.Errorf("%q, %v", b, err)
		}
	}
	if err := one.Delete(t.Context(), "a/f"); err != nil {
		t.Error(err)
	}
	for o := range c.ListObjectsIter(t.Context(), "versions", minio.ListObjectsOptions{Recursive: true, WithVersions: true}) {
		t.Errorf("left: %s %s", o.Key, o.VersionID)
	}
	bucket(t, s, "plain", minio.MakeBucketOptions{})
	plain := viaProxy(t, s, "plain", denied)
	putAndRead(t, plain, "a/f", 10)
	if err := plain.Delete(t.Context(), "a/f"); err != nil {
		t.Error(err)
	}
	if all, err := plain.List(t.Context(), ""); err != nil || len(all) != 0 {
		t.Errorf("a bucket without versions, after delete: %v, %v", all, err)
	}
}

// The error lists all permissions at once, so that the operator need not find them one by one.
func TestIntegrationDeniedNamesAllPermissions(t *testing.T) {
	s := s3server.Start(t)
	bucket(t, s, "vault", minio.MakeBucketOptions{})
	one := viaProxy(t, s, "vault", func(w http.ResponseWriter, _ *http.Request) bool {
		s3server.Refuse(w, http.StatusForbidden, "AccessDenied", "Access Denied")
		return true
	}, func(o *s3.Options) { o.Lock = "governance" })
	_, err := one.List(t.Context(), "")
	if !errors.Is(err, target.ErrDenied) {
		t.Fatal(err)
	}
	for _, p := range []string{"ListBucket,", "GetObject,", "PutObject,", "DeleteObject,", "ListBucketMultipartUploads", "ListMultipartUploadParts", "AbortMultipartUpload",
		"GetBucketVersioning", "ListBucketVersions", "GetObjectVersion", "DeleteObjectVersion", "GetObjectRetention", "PutObjectRetention", "GetBucketObjectLockConfiguration"} {
		if !strings.Contains(err.Error(), p) {
			t.Errorf("%s is not in %q", p, err)
		}
	}
}

// In a bucket with default retention, temporary objects can be deleted and backups cannot.
func TestIntegrationDefaultRetention(t *testing.T) {
	s := s3server.Start(t)
	c := bucket(t, s, "locked", minio.MakeBucketOptions{ObjectLocking: true})
	mode, days, unit := minio.Compliance, uint(1), minio.Days
	if err := c.SetBucketObjectLockConfig(t.Context(), "locked", &mode, &days, &unit); err != nil {
		t.Fatal(err)
	}
	one := open(t, options(s, "locked"))
	if err := one.Put(t.Context(), "a/lock.1.json", strings.NewReader("{}"), target.PutOptions{Temporary: true}); err != nil {
		t.Fatal(err)
	}
	if err := one.Put(t.Context(), "a/part", strings.NewReader("data"), target.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	if err := one.Delete(t.Context(), "a/lock.1.json"); err != nil {
		t.Error(err)
	}
	if err := one.Delete(t.Context(), "a/part"); !errors.Is(err, target.ErrLocked) {
		t.Errorf("a part that the bucket locks: %v", err)
	}
}

// Objects written before versioning was enabled have no version ID.
func TestIntegrationVersioningEnabledLater(t *testing.T) {
	s := s3server.Start(t)
	c := bucket(t, s, "vault", minio.MakeBucketOptions{})
	pass := func(http.ResponseWriter, *http.Request) bool { return false }
	putAndRead(t, viaProxy(t, s, "vault", pass), "a/f", 10)
	if err := c.EnableVersioning(t.Context(), "vault"); err != nil {
		t.Fatal(err)
	}
	later := viaProxy(t, s, "vault", pass)
	if all, err := later.List(t.Context(), ""); len(all) != 1 {
		t.Errorf("List: got %v, %v; want one object", all, err)
	}
	if o, err := later.Stat(t.Context(), "a/f"); o.Size != 10 {
		t.Errorf("Stat: got %v, %v; want 10 bytes", o, err)
	}
	r, err := later.Get(t.Context(), "a/f", 0, -1)
	if err != nil {
		t.Fatal(err)
	}
	r.Close()
	if err := later.Delete(t.Context(), "a/f"); err != nil {
		t.Error(err)
	}
	if all, err := later.List(t.Context(), ""); err != nil || len(all) != 0 {
		t.Errorf("after delete: %v, %v", all, err)
	}
}
