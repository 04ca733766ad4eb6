package raftlog

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/salvor-project/salvor/internal/vault/crypt"
	"github.com/salvor-project/salvor/internal/vault/dir"
	"github.com/salvor-project/salvor/internal/vault/s3"
	"github.com/salvor-project/salvor/internal/vault/target"
	"github.com/salvor-project/salvor/test/s3server"
)

const first Timeline = "000001-abc-x"

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

type testStore struct {
	*Store
	t      *testing.T
	dirs   []string
	opener *crypt.Decrypter
}

func newTestStore(t *testing.T, targets int) testStore {
	id, key := must(age.GenerateX25519Identity()), ed25519.NewKeyFromSeed(make([]byte, 32))
	s := testStore{t: t, opener: must(crypt.NewDecrypter([]age.Identity{id})), Store: &Store{Cluster: "prod", Signer: key,
		Trusted: []ed25519.PublicKey{key.Public().(ed25519.PublicKey)}, Prepared: func(context.Context, target.Target) error { return nil },
		Encrypter: must(crypt.NewEncrypter([]crypt.Recipient{{Recipient: id.Recipient()}}))}}
	for i := range targets {
		s.dirs = append(s.dirs, t.TempDir())
		s.Targets = append(s.Targets, must(dir.New(fmt.Sprint("disk", i), s.dirs[i], target.Properties{})))
	}
	return s
}

func entry(history string, index uint64) Entry {
	return Entry{Index: index, Term: 2, Data: fmt.Append(nil, history, index)}
}

// ship stores one segment for each of the given last entries.
func (s testStore) ship(on int, history string, from uint64, ends ...uint64) {
	for _, end := range ends {
		h := Header{Timeline: first, Prev: entry(history, from-1).Sum(), Marks: []Mark{{Index: end, At: time.Now()}}}
		var all []Entry
		for ; from <= end; from++ {
			all = append(all, entry(history, from))
		}
		must(s.Put(s.t.Context(), s.Targets[on], h, all))
	}
}

func (s testStore) list() Segments {
	all, _ := s.ListAll(s.t.Context())
	return all
}

func (s testStore) assertSegments(want string) {
	s.t.Helper()
	var got []string
	for _, one := range s.list() {
		got = append(got, fmt.Sprintf("%d:%d-%d", one.Level, one.First, one.Last))
	}
	if strings.Join(got, " ") != want {
		s.t.Fatalf("got segments %v, want %s", got, want)
	}
}

func (s testStore) read(all Segments, from, to uint64) error {
	err := s.Reader(all, first).Read(s.t.Context(), s.opener, Span{from, to}, func(_ Header, entries []Entry) error {
		for _, e := range entries {
			if e.Sum() != entry("secret", from).Sum() {
				s.t.Fatalf("entry %d is %+v", from, e)
			}
			from++
		}
		return nil
	})
	if err == nil && from != to+1 {
		s.t.Fatalf("read ended at entry %d, want %d", from-1, to)
	}
	return err
}

func (s testStore) merge() { must(0, s.Merge(s.t.Context(), s.list())) }

func TestReadAcrossTwoDamagedTargets(t *testing.T) {
	s := newTestStore(t, 2)
	s.ship(0, "secret", 1, 10, 20, 30)
	s.ship(1, "secret", 1, 7, 23, 30)
	spoil := func(on, n int) {
		path := filepath.Join(s.dirs[on], must(s.List(t.Context(), s.Targets[on]))[n].Key)
		b := must(os.ReadFile(path))
		if bytes.Contains(b, []byte("secret")) {
			t.Error("entries are stored unencrypted")
		}
		b[len(b)-1]++
		must(0, os.WriteFile(path, b, 0o600))
	}
	spoil(0, 1)
	spoil(1, 2)
	must(0, s.read(s.list(), 3, 28))
	spoil(1, 1)
	if err := s.read(s.list(), 3, 28); !errors.Is(err, ErrBad) || !strings.Contains(err.Error(), "entry 11") {
		t.Errorf("both copies of entry 11 are damaged: got %v, want ErrBad", err)
	}
	if g := s.LastGap(t.Context(), s.list()); g == nil || g.From != 11 || g.To != 20 {
		t.Errorf("got gap %+v, want 11 to 20", g)
	}
}

func TestForeignSegmentsAreRejected(t *testing.T) {
	rename := func(s testStore, from, to string) {
		old := must(filepath.Glob(s.dirs[0] + "/log/*/*/0/*11-0*"))[0]
		to = s.dirs[0] + strings.Replace(strings.TrimPrefix(old, s.dirs[0]), from, to, 1)
		must(0, os.Rename(old, to))
	}
	for name, c := range map[string]struct {
		put  func(testStore)
		want error
	}{
		"another history":              {func(s testStore) { s.ship(0, "other", 11, 20) }, ErrChain},
		"another history, overlapping": {func(s testStore) { s.ship(0, "other", 10, 20) }, ErrChain},
		"a name with a larger range":   {func(s testStore) { s.ship(0, "secret", 11, 15); rename(s, "015.", "020.") }, ErrBad},
		"an untrusted key": {func(s testStore) {
			_, s.Signer, _ = ed25519.GenerateKey(nil)
			s.ship(0, "secret", 11, 20)
		}, ErrBad},
		"another cluster's": {func(s testStore) {
			s.Cluster = "stage"
			s.ship(0, "secret", 11, 20)
			s.Cluster = "prod"
			rename(s, "stage", "prod")
		}, ErrBad},
	} {
		s := newTestStore(t, 1)
		s.ship(0, "secret", 1, 10)
		c.put(s)
		if err := s.read(s.list(), 1, 20); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}

func TestMerge(t *testing.T) {
	s := newTestStore(t, 1)
	s.ship(0, "secret", 1, 2, 4)
	s.ship(0, "secret", 4, 6)
	s.ship(0, "secret", 8, 9, 10)
	listed := s.list()
	s.merge()
	s.assertSegments("1:1-6 1:8-9 0:10-10")
	must(0, s.read(listed, 1, 6)) // using the listing from before the merge
	for i := uint64(11); i <= 10+minutesInHour; i++ {
		s.ship(0, "secret", i, i)
		s.merge()
	}
	s.assertSegments("2:1-6 2:8-68 1:69-69 0:70-70")
	must(0, s.read(s.list(), 8, 70))
	for _, c := range []struct {
		age  time.Duration
		left string
	}{{time.Hour, "2:1-6 2:8-68 1:69-69 0:70-70"}, {-time.Hour, "1:69-69 0:70-70"}} {
		must(s.Drop(t.Context(), s.Targets[0], time.Now().Add(-c.age), func(one Segment) bool { return one.Last >= 69 }))
		s.assertSegments(c.left)
	}
}

func TestPassphraseIsUsedOnce(t *testing.T) {
	s, r := newTestStore(t, 1), must(age.NewScryptRecipient("open sesame"))
	r.SetWorkFactor(10)
	s.Encrypter = must(crypt.NewEncrypter([]crypt.Recipient{{Recipient: r}}))
	s.ship(0, "secret", 1, 2, 4)
	if err := s.read(s.list(), 1, 4); !errors.Is(err, crypt.ErrKey) || len(s.Encrypter.Key) == 0 {
		t.Errorf("with another key: %v", err)
	}
	s.opener = must(crypt.NewDecrypter([]age.Identity{must(age.NewScryptIdentity("open sesame"))}))
	must(0, s.read(s.list(), 1, 4))
}

// TestIntegrationBucketWithLocks counts the requests per segment, and makes the bucket lose a merged segment.
func TestIntegrationBucketWithLocks(t *testing.T) {
	server := s3server.Start(t)
	client := must(minio.New(server.Endpoint, &minio.Options{Creds: credentials.NewStaticV4(s3server.AccessKey, s3server.SecretKey, "")}))
	must(0, client.MakeBucket(t.Context(), "plane", minio.MakeBucketOptions{ObjectLocking: true}))
	var requests atomic.Int32
	var forgets atomic.Bool
	between := server.Proxy(t, func(_ http.ResponseWriter, r *http.Request) bool {
		requests.Add(1)
		return forgets.Load() && r.Method == http.MethodPut
	})
	t.Setenv("AWS_ACCESS_KEY_ID", s3server.AccessKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", s3server.SecretKey)
	s := newTestStore(t, 0)
	s.LockFor = time.Hour
	s.Targets = []target.Target{must(s3.New("cloud", s3.Options{Endpoint: between, Plain: true, Bucket: "plane", PathStyle: true, Lock: "compliance"}, target.Properties{}))}
	s.ship(0, "secret", 1, 2)
	requests.Store(0)
	if s.ship(0, "secret", 3, 4, 6); requests.Load() != 2 {
		t.Errorf("two segments took %d requests, want one PUT each", requests.Load())
	}
	forgets.Store(true)
	if s.Merge(t.Context(), s.list()) == nil {
		t.Error("Merge succeeded although the bucket lost the merged segment")
	}
	s.assertSegments("0:1-2 0:3-4 0:5-6")
	forgets.Store(false)
	s.merge()
	s.assertSegments("2:1-4 0:5-6")
	must(0, s.read(s.list(), 1, 6))
	if err := deleteSegment(t.Context(), s.list()[0]); !errors.Is(err, target.ErrLocked) {
		t.Errorf("the merged segment is not locked: %v", err)
	}
	if all := slices.Collect(client.ListObjectsIter(t.Context(), "plane", minio.ListObjectsOptions{Recursive: true, WithVersions: true})); len(all) != 2 {
		t.Errorf("%d versions and markers are left, want 2", len(all))
	}
}

func FuzzBlocks(f *testing.F) {
	key := ed25519.NewKeyFromSeed(make([]byte, 32))
	f.Add(must(encode(&Header{Marks: []Mark{{}}}, []Entry{entry("a", 1)}, must(crypt.NewEncrypter(nil)), key)))
	f.Add(entry("a", 1).appendTo(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		parseEntries(b, 1)
		if k, _, err := decode(b, []ed25519.PublicKey{key.Public().(ed25519.PublicKey)}); err == nil && k.Sum != entry("a", 1).Sum() {
			t.Errorf("an unsigned block was accepted: %+v", k)
		}
	})
}

// TestFormat1 reads a merged and a shipped segment as the first version wrote them.
func TestFormat1(t *testing.T) {
	s := newTestStore(t, 1)
	must(0, os.CopyFS(s.dirs[0], os.DirFS("testdata/format1")))
	s.opener = must(crypt.NewDecrypter([]age.Identity{must(age.NewScryptIdentity("open sesame"))}))
	s.assertSegments("1:1-4 0:5-6")
	must(0, s.read(s.list(), 1, 6))
}
