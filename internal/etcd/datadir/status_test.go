package datadir

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

const statusEnv = "SALVOR_STATUS_CHILD"

// TestStatusChild runs etcdutl's status on files. It needs its own process, because a broken file
// can crash it.
func TestStatusChild(t *testing.T) {
	list := os.Getenv(statusEnv)
	if list == "" {
		t.Skip("runs as a child of TestStatusRefuses only")
	}
	debug.SetMaxStack(16 << 20)
	for _, path := range strings.Fields(list) {
		st, err := snapshot.NewV3(zap.NewNop()).Status(path)
		b, _ := json.Marshal(st)
		if err != nil {
			b = []byte("refused")
		}
		fmt.Printf("\nSTATUS %s\n", b)
	}
}

// etcdutlStatuses returns etcdutl's output for each file, or "refused".
func etcdutlStatuses(t *testing.T, files []string) []string {
	t.Helper()
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	var all []string
	for len(all) < len(files) {
		c := exec.CommandContext(t.Context(), exe, "-test.run", "^TestStatusChild$", "-test.timeout", "20s")
		c.Env = append(os.Environ(), statusEnv+"="+strings.Join(files[len(all):], " "))
		out, _ := c.Output() // a crash is a valid outcome
		for s := bufio.NewScanner(bytes.NewReader(out)); s.Scan(); {
			if said, ok := strings.CutPrefix(s.Text(), "STATUS "); ok {
				all = append(all, said)
			}
		}
		if len(all) < len(files) {
			all = append(all, "refused") // it crashed on this file
		}
		if t.Context().Err() != nil {
			t.Fatalf("failed to run etcdutl: %s", out)
		}
	}
	return all
}

// treeDB returns a db with branch pages, overflow pages, free pages and a freelist.
func treeDB(t *testing.T) []byte {
	t.Helper()
	path, _ := dbWithFreelist(t)
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{FreelistType: bbolt.FreelistMapType})
	if err != nil {
		t.Fatal(err)
	}
	err = db.Update(func(tx *bbolt.Tx) error {
		for rev := uint64(100); rev < 400; rev++ {
			value := make([]byte, 10)
			if rev == 300 {
				value = make([]byte, 9000)
			}
			kv, err := proto.Marshal(&mvccpb.KeyValue{Key: fmt.Appendf(nil, "/k/%d", rev%90), Value: value, CreateRevision: int64(rev), ModRevision: int64(rev), Version: 1})
			if err != nil {
				return err
			}
			key := append(binary.BigEndian.AppendUint64(nil, rev), '_')
			if err := tx.Bucket([]byte("key")).Put(binary.BigEndian.AppendUint64(key, 0), kv); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil || db.Close() != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// The parts of bbolt's format that tests damage.
const (
	rawHeaderSize, rawElementSize = 16, 16
	rawLeaf, rawMeta, rawFreelist = 0x02, 0x04, 0x10
)

// eachWrongField calls each with copies of a db in which one page field has a wrong value. The
// values are small enough that etcdutl's error reports do not exhaust memory.
func eachWrongField(b []byte, meta bolt.Meta, each func(name string, b []byte)) {
	ne := binary.NativeEndian
	change := func(name string, at, width int) {
		if at+width > len(b) {
			return
		}
		for i, f := range []func(uint64) uint64{
			func(v uint64) uint64 { return v ^ 1 }, func(v uint64) uint64 { return v + 4096 },
		} {
			c := bytes.Clone(b)
			switch width {
			case 8:
				ne.PutUint64(c[at:], f(ne.Uint64(c[at:])))
			case 4:
				ne.PutUint32(c[at:], uint32(f(uint64(ne.Uint32(c[at:])))))
			case 2:
				ne.PutUint16(c[at:], uint16(f(uint64(ne.Uint16(c[at:])))))
			}
			if at < 2*meta.PageSize { // keep the meta page's checksum valid
				m := c[at/meta.PageSize*meta.PageSize+rawHeaderSize:]
				h := fnv.New64a()
				h.Write(m[:56])
				ne.PutUint64(m[56:], h.Sum64())
			}
			if !bytes.Equal(b, c) {
				each(fmt.Sprintf("%s, change %d", name, i), c)
			}
		}
	}
	met := map[uint16]int{}
	for n := range int(meta.End) {
		page := n * meta.PageSize
		id, flags, count := ne.Uint64(b[page:]), ne.Uint16(b[page+8:]), int(ne.Uint16(b[page+10:]))
		if met[flags]++; id != uint64(n) || met[flags] > 2 {
			continue // an overflow page, an unused page, or enough of this type already
		}
		for _, f := range []struct {
			name      string
			at, width int
		}{{"number", 0, 8}, {"type", 8, 2}, {"count", 10, 2}, {"overflow", 12, 4}} {
			change(fmt.Sprintf("page %d (type %d): %s", n, flags, f.name), page+f.at, f.width)
		}
		switch flags {
		case rawMeta:
			for at := 16; at < 56; at += 8 { // root, sequence, free list, end, transaction
				change(fmt.Sprintf("meta %d: field at %d", n, at), page+rawHeaderSize+at, 8)
			}
			continue
		case rawFreelist:
			continue // see TestFreeList
		}
		for _, i := range []int{count - 1} {
			for at := 0; at < rawElementSize && count > 0; at += 4 {
				change(fmt.Sprintf("page %d (type %d): element %d of %d: field at %d", n, flags, i, count, at), page+rawHeaderSize+i*rawElementSize+at, 4)
			}
		}
	}
}

// TestStatusRefuses checks that StatusOf rejects every file that etcdutl rejects, and has the same
// output for files that both accept.
func TestStatusRefuses(t *testing.T) {
	b := treeDB(t)
	meta, _, err := bolt.ReadMeta(bytes.NewReader(b))
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	var names, files []string
	add := func(name string, b []byte) {
		names, files = append(names, name), append(files, filepath.Join(dir, fmt.Sprint(len(files))))
		if err := os.WriteFile(files[len(files)-1], b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	add("as it was", b)
	for _, size := range []int{0, 1, 100, 4096, 8192, 9000, int(meta.End-1) * meta.PageSize, len(b) - 1} {
		add(fmt.Sprintf("cut to %d", size), b[:size])
	}
	eachWrongField(b, meta, add)
	random := rand.New(rand.NewPCG(1, 2))
	for range 20 {
		c := bytes.Clone(b)
		at, bit := random.IntN(len(b)), random.IntN(8)
		c[at] ^= 1 << bit
		add(fmt.Sprintf("bit %d of byte %d", bit, at), c)
	}
	refused, stricter := 0, 0
	for i, theirs := range etcdutlStatuses(t, files) {
		st, err := StatusOf(t.Context(), files[i])
		ours, _ := json.Marshal(st)
		switch {
		case theirs == "refused" && err != nil:
			refused++
		case theirs == "refused":
			t.Errorf("%s: etcdutl refuses it, Salvor says %s", names[i], ours)
		case err != nil:
			stricter++
			t.Logf("%s: etcdutl says %s, Salvor refuses it: %v", names[i], theirs, err)
		case string(ours) != theirs:
			t.Errorf("%s: etcdutl says %s, Salvor %s", names[i], theirs, ours)
		}
	}
	t.Logf("%d files, %d refused by both, %d by Salvor alone", len(files), refused, stricter)
	if refused < len(files)/3 {
		t.Error("hardly any file is refused: the test proves nothing")
	}
}
