package datadir

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// testDB is an intact db with a long history, together with its contents.
type testDB struct {
	path     string
	bytes    []byte
	truth    map[string]string
	revision int64 // the latest revision
	p        *bolt.File
}

// newRandomDB has etcd's own applier build a db with free pages, compactions and leases.
func newRandomDB(t *testing.T, seed uint64) testDB {
	t.Helper()
	random := rand.New(rand.NewPCG(seed, 17))
	requests := make([]*pb.InternalRaftRequest, 2400)
	for n := range requests {
		requests[n] = commonRequest(random, n)
	}
	return newDBFromRequests(t, requests)
}

// newDBFromRequests applies requests to a new db.
func newDBFromRequests(t *testing.T, requests []*pb.InternalRaftRequest) testDB {
	t.Helper()
	w := testDB{path: filepath.Join(t.TempDir(), "db")}
	index := uint64(5)
	for batch := range slices.Chunk(requests, 600) { // each commit frees pages
		var entries [][]byte
		for _, request := range batch {
			data, err := proto.Marshal(request)
			if err != nil {
				t.Fatal(err)
			}
			entries = append(entries, data)
		}
		applyWithEtcd(t, w.path, index, entries)
		index += uint64(len(entries))
	}
	var err error
	if w.bytes, err = os.ReadFile(w.path); err != nil {
		t.Fatal(err)
	}
	w.truth = objects(t, w.path)
	if w.p, err = bolt.Open(w.path); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.p.Close)
	db, err := dbFacts(t.Context(), w.p)
	if err != nil {
		t.Fatal(err)
	}
	w.revision = db.Revision
	return w
}

func objects(t *testing.T, path string) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := Each(context.Background(), path, 0, func(kv *mvccpb.KeyValue) error {
		kv.Lease = 0 // page recovery may detach a key from a lost lease
		all[string(kv.Key)] = kv.String()
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// recoverDamaged damages a copy of the db, recovers its pages, and checks that every object
// reported as proven is correct.
func (w testDB) recoverDamaged(t *testing.T, damage func(b []byte) []byte) RecoveredPages {
	t.Helper()
	broken := filepath.Join(t.TempDir(), "broken")
	if err := os.WriteFile(broken, damage(slices.Clone(w.bytes)), 0o600); err != nil {
		t.Fatal(err)
	}
	out := broken + ".image"
	s, err := RecoverPages(t.Context(), cluster.MemberFiles{DB: broken}, out, nil)
	if err != nil {
		t.Fatal(err)
	}
	requirePassesL3(t, out)
	got := objects(t, out)
	proven := 0
	for key, value := range got {
		if slices.Contains(s.ProbableKeys, cluster.PrintableKey(key)) {
			continue
		}
		proven++
		if w.truth[key] != value {
			t.Errorf("%q is reported as proven, but got %.90s, want %.90s", key, value, w.truth[key])
		}
	}
	if len(s.ProbableKeys) < MaxPageList && proven != int(s.Proven) || int64(len(got)) != s.Proven+s.Probable || s.Keys != int64(len(got)) {
		t.Errorf("%d objects, of which %d are not listed as probable: %+v", len(got), proven, s)
	}
	return s
}

// pagesOf returns the leaves, or else the branches, of the key bucket's tree.
func (w testDB) pagesOf(t *testing.T, leaves bool) []uint64 {
	t.Helper()
	all, err := w.p.Buckets(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var list []uint64
	var down func(n uint64, depth int)
	down = func(n uint64, depth int) {
		pg, err := w.p.Page(n, depth)
		if err != nil {
			t.Fatal(err)
		}
		if pg.IsLeaf() == leaves {
			list = append(list, n)
		}
		for i := range pg.Count {
			if !pg.IsLeaf() {
				child, _, _, _ := pg.Child(i, nil, nil)
				down(child, depth+1)
			}
		}
	}
	down(all["key"].Root, 0)
	return list
}

// TestPageRecovery checks that proven objects are correct whichever pages are lost, and that
// everything is found if no leaf is lost.
func TestPageRecovery(t *testing.T) {
	w := newRandomDB(t, 1)
	size := w.p.Meta.PageSize
	branches, leaves := w.pagesOf(t, false), w.pagesOf(t, true)
	if len(branches) < 1 || len(leaves) < 20 {
		t.Fatalf("%d branches, %d leaves: the test proves nothing", len(branches), len(leaves))
	}
	zero := func(b []byte, pages ...uint64) []byte {
		for _, n := range pages {
			clear(b[int(n)*size : int(n+1)*size])
		}
		return b
	}
	for name, damage := range map[string]func(b []byte) []byte{
		"a branch":           func(b []byte) []byte { return zero(b, branches[0]) },
		"all branches":       func(b []byte) []byte { return zero(b, branches...) },
		"both metas":         func(b []byte) []byte { return zero(b, 0, 1) },
		"the root":           func(b []byte) []byte { return zero(b, w.p.Meta.Root) },
		"all but the leaves": func(b []byte) []byte { return zero(b, append(branches, 0, 1, w.p.Meta.Root)...) },
	} {
		t.Run(name, func(t *testing.T) {
			s := w.recoverDamaged(t, damage)
			if name == "the root" || name == "both metas" {
				if s.Probable > 0 || int(s.Proven) != len(w.truth) || !s.IndexProven {
					t.Errorf("the tree is intact: want all %d objects proven, got %+v", len(w.truth), s)
				}
			}
			if int(s.Proven+s.Probable) < len(w.truth) || s.Revision < w.revision || s.Missing > 0 {
				t.Errorf("no record was lost: want %d objects at revision %d, got %+v", len(w.truth), w.revision, s)
			}
			t.Logf("%d proven, %d probable, %d leaves, %d strays", s.Proven, s.Probable, s.Leaves, s.Strays)
		})
	}
	t.Run("a leaf", func(t *testing.T) {
		s := w.recoverDamaged(t, func(b []byte) []byte { return zero(b, leaves[len(leaves)-5]) })
		if s.Missing == 0 || !s.IndexProven || s.Tree != "newest" || s.Broken != 1 || len(s.MissingRanges) == 0 || s.Revision != w.revision || s.Proven == 0 {
			t.Errorf("got %+v, want one broken page and missing revisions", s)
		}
	})
	t.Run("the first leaf", func(t *testing.T) {
		s := w.recoverDamaged(t, func(b []byte) []byte { return zero(b, leaves[0]) })
		if !s.IndexProven || s.Broken != 1 || len(s.LostRanges) != 1 || s.Proven == 0 {
			t.Errorf("got %+v, want one broken page and one lost range", s)
		}
	})
	t.Run("the end", func(t *testing.T) {
		w.recoverDamaged(t, func(b []byte) []byte { return b[:len(b)*3/4/size*size+100] })
	})
}

// TestIntegrationPageRecoveryRandom zeroes ranges of random sizes at random offsets.
func TestIntegrationPageRecoveryRandom(t *testing.T) {
	w := newRandomDB(t, 2)
	random := rand.New(rand.NewPCG(5, 6))
	proven := int64(0)
	for range 40 {
		proven += w.recoverDamaged(t, func(b []byte) []byte {
			for range 1 + random.IntN(4) {
				at := random.IntN(len(b)/512) * 512
				clear(b[at:min(len(b), at+512*(1+random.IntN(40)))])
			}
			return b
		}).Proven
	}
	if proven == 0 {
		t.Error("nothing was ever proven: the test proves nothing")
	}
}

// TestPageRecoveryHiddenDamage covers damage that leaves no gap in the revisions.
func TestPageRecoveryHiddenDamage(t *testing.T) {
	put := func(key, value string) *pb.InternalRaftRequest {
		return &pb.InternalRaftRequest{Header: &pb.RequestHeader{}, Put: &pb.PutRequest{Key: []byte(key), Value: []byte(value)}}
	}
	remove := func(key, end string) *pb.InternalRaftRequest {
		return &pb.InternalRaftRequest{Header: &pb.RequestHeader{}, DeleteRange: &pb.DeleteRangeRequest{Key: []byte(key), RangeEnd: []byte(end)}}
	}
	long := strings.Repeat("x", 600) + "#"
	for name, c := range map[string]struct {
		requests []*pb.InternalRaftRequest
		proven   int64
		probable string
	}{
		"end of a deleted key": {[]*pb.InternalRaftRequest{put(long, "v"), remove(long, "")}, 0, long},
		"end of a value":       {[]*pb.InternalRaftRequest{put("a", long), put("b", long)}, 1, "b"},
		"middle of a value":    {[]*pb.InternalRaftRequest{put("a", "v"), put("b", long+strings.Repeat("y", 600)), put("c", "v")}, 2, "b"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newDBFromRequests(t, c.requests)
			s := w.recoverDamaged(t, func(b []byte) []byte {
				leaf := b[int(w.pagesOf(t, true)[0])*w.p.Meta.PageSize:][:w.p.Meta.PageSize]
				clear(leaf[bytes.LastIndex(leaf, []byte("x#"))/512*512:][:512])
				return b
			})
			if s.Broken != 0 || s.Proven != c.proven || !slices.Equal(s.ProbableKeys, []string{cluster.PrintableKey(c.probable)}) {
				t.Errorf("want %d proven objects and one probable, got %+v", c.proven, s)
			}
		})
	}
	t.Run("intact objects that end in a zero", func(t *testing.T) {
		var requests []*pb.InternalRaftRequest
		for n := range 2000 { // leaves of every length, so some end one byte into a sector
			requests = append(requests, put(fmt.Sprintf("%04d", n), strings.Repeat("x", 2100+n%2*n/2)+"\x1a\x00\x22\x00"))
		}
		if s := newDBFromRequests(t, requests).recoverDamaged(t, slices.Clone); s.Probable != 0 {
			t.Errorf("want all objects proven, got probable keys %v", s.ProbableKeys)
		}
	})
	t.Run("leaf inside a transaction", func(t *testing.T) {
		var requests []*pb.InternalRaftRequest
		for n := range 3000 {
			requests = append(requests, put(fmt.Sprintf("/events/%050d", n), "v"))
		}
		w := newDBFromRequests(t, append(requests, remove("/events/", "/events0"), put("later", "v")))
		leaves := w.pagesOf(t, true)
		s := w.recoverDamaged(t, func(b []byte) []byte {
			clear(b[int(leaves[len(leaves)-3])*w.p.Meta.PageSize:][:w.p.Meta.PageSize])
			return b
		})
		if s.Missing != 0 || s.Proven != 1 || s.Probable == 0 {
			t.Errorf("want only the later object proven, got %+v", s)
		}
	})
}

// TestPageRecoveryRejectsNonDB checks that a text file is an error and leaves no files behind.
func TestPageRecoveryRejectsNonDB(t *testing.T) {
	path := filepath.Join(t.TempDir(), "x")
	if err := os.WriteFile(path, []byte(strings.Repeat("hello\n", 9999)), 0o600); err != nil {
		t.Fatal(err)
	}
	if s, err := RecoverPages(t.Context(), cluster.MemberFiles{DB: path}, path+".out", nil); err == nil {
		t.Errorf("got %+v, want an error", s)
	}
	if left, _ := filepath.Glob(path + ".*"); len(left) > 0 {
		t.Errorf("files were left behind: %v", left)
	}
}
