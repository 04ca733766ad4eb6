package datadir

import (
	"crypto/sha256"
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.uber.org/zap"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// dbWithFreelist writes a real etcd db that stores its freelist, and returns its path and the
// freelist's offset.
func dbWithFreelist(t *testing.T) (path string, list int) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "db")
	if err := os.WriteFile(path, seeds(t, ".db")[1], 0o600); err != nil {
		t.Fatal(err)
	}
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{FreelistType: bbolt.FreelistMapType})
	if err != nil {
		t.Fatal(err)
	}
	for _, size := range []int{40000, 1} { // the second write frees the pages of the first
		if err := db.Update(func(tx *bbolt.Tx) error { return tx.Bucket([]byte("meta")).Put([]byte("x"), make([]byte, size)) }); err != nil {
			t.Fatal(err)
		}
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	p, err := bolt.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	return path, int(p.Meta.FreeList) * p.Meta.PageSize
}

// TestFreeList checks that a freelist that etcdutl rejects is also reported by StatusOf, Check and
// every inspection. The data is still intact, so restoring or salvaging it must produce a clean db.
func TestFreeList(t *testing.T) {
	ne := binary.NativeEndian
	entry := func(b []byte, i int) []byte { return b[rawHeaderSize+8*i:] }
	for name, c := range map[string]struct {
		change func(b, list []byte, root uint64)
		want   string
		passed bool // etcdutl may accept it, so its verdict is not checked
	}{
		"whole": {func(_, _ []byte, _ uint64) {}, "", false},
		"unsorted": {func(_, l []byte, _ uint64) {
			a, b := ne.Uint64(entry(l, 0)), ne.Uint64(entry(l, 1))
			ne.PutUint64(entry(l, 0), b)
			ne.PutUint64(entry(l, 1), a)
		}, "", false},
		"twice":        {func(_, l []byte, _ uint64) { copy(entry(l, 0)[:8], entry(l, 1)) }, "twice", false},
		"in use":       {func(_, l []byte, root uint64) { ne.PutUint64(entry(l, 0), root) }, "in use and in the freelist", false},
		"one missing":  {func(_, l []byte, _ uint64) { ne.PutUint16(l[10:], ne.Uint16(l[10:])-1) }, "neither in use nor in the freelist", false},
		"one too many": {func(_, l []byte, _ uint64) { ne.PutUint16(l[10:], ne.Uint16(l[10:])+1) }, "outside the db", true},
		"far too many": {func(_, l []byte, _ uint64) { ne.PutUint16(l[10:], 0xfff0) }, "exceeds its size", true},
		"beyond":       {func(_, l []byte, _ uint64) { ne.PutUint64(entry(l, 0), 1<<40) }, "outside the db", false},
		"no list":      {func(_, l []byte, _ uint64) { ne.PutUint16(l[8:], rawLeaf) }, "should be the freelist", true},
	} {
		t.Run(name, func(t *testing.T) {
			path, list := dbWithFreelist(t)
			b, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			meta, _, err := bolt.ReadMeta(strings.NewReader(string(b)))
			if err != nil || ne.Uint16(b[list+10:]) < 3 {
				t.Fatalf("no freelist, the test proves nothing: %v", err)
			}
			c.change(b, b[list:], meta.Root)
			b = b[:int(meta.End)*meta.PageSize]
			sum := sha256.Sum256(b)
			if err := os.WriteFile(path, append(b, sum[:]...), 0o600); err != nil {
				t.Fatal(err)
			}
			if !c.passed {
				_, err = snapshot.NewV3(zap.NewNop()).Status(path)
				if (err != nil) != (c.want != "") {
					t.Errorf("etcdutl: got error %v, want failure = %t", err, c.want != "")
				}
			}
			expectRejected(t, path, c.want)
			expectCleanRestore(t, path)
		})
	}
}

// expectRejected checks that every function that vouches for a db reports want, or nothing if want
// is empty.
func expectRejected(t *testing.T, path, want string) {
	t.Helper()
	holds := func(who, got string) {
		if (want == "") != (got == "") || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", who, got, want)
		}
	}
	text := func(err error) string {
		if err == nil {
			return ""
		}
		return err.Error()
	}
	_, err := StatusOf(t.Context(), path)
	holds("status", text(err))
	r, err := Check(t.Context(), path, CheckOptions{Level: L2})
	if err != nil || r.Passed != (want == "") || r.Levels[len(r.Levels)-1].State == LevelPassed != r.Passed {
		t.Errorf("check: %+v %v", r, err)
	}
	s, err := InspectSnapshot(t.Context(), path)
	if err != nil || len(s.Damage) > 0 && s.Damage[0].Kind != cluster.DamageFreeList {
		t.Errorf("inspect: %+v %v", s, err)
	}
	what := ""
	for _, d := range s.Damage {
		what += d.What
	}
	holds("inspect", what)
	_, err = VerifyReceived(t.Context(), path, func(_, _ []byte) {})
	holds("a received backup", text(err))
}

// expectCleanRestore restores and salvages a file, and has bbolt check the results.
func expectCleanRestore(t *testing.T, path string) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "m")
	_, err := Restore(t.Context(), RestoreOptions{Source: path, Members: []RestoreMember{{Name: "m", Dir: dir}},
		InitialCluster: "m=http://127.0.0.1:1", Token: "t"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	image := filepath.Join(t.TempDir(), "image")
	if _, err := Salvage(t.Context(), cluster.MemberFiles{DB: path}, image, nil); err != nil {
		t.Fatal(err)
	}
	for _, made := range []string{filepath.Join(dir, "member", "snap", "db"), image} {
		if _, err := snapshot.NewV3(zap.NewNop()).Status(made); err != nil {
			t.Errorf("%s: %v", made, err)
		}
	}
}
