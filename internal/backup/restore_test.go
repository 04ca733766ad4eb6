package backup

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// storedBackup is a backup of a snapshot on two directory targets.
type storedBackup struct {
	*testing.T
	v        *Vault
	dir      string
	snapshot []byte
	c        Candidate
}

func newStoredBackup(t *testing.T) storedBackup {
	t.Helper()
	k := storedBackup{T: t, dir: t.TempDir()}
	var targets []cluster.VaultTarget
	for _, name := range []string{"one", "two"} {
		if err := os.Mkdir(filepath.Join(k.dir, name), 0o700); err != nil {
			t.Fatal(err)
		}
		targets = append(targets, cluster.VaultTarget{Name: name, Dir: filepath.Join(k.dir, name)})
	}
	key := filepath.Join(k.dir, "sign")
	if _, _, err := SigningKey(key); err != nil {
		t.Fatal(err)
	}
	identity := filepath.Join(k.dir, "key")
	recipient, err := NewIdentity(identity, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	k.v, err = Open(&cluster.Vault{SigningKey: key, Identity: identity, Recipients: []string{recipient}, Targets: targets}, Options{Encrypt: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = k.v.Close() }) // nothing to close for directories
	prepared(t, k.v)
	k.snapshot = newSnapshot(t, 6000, 4000)
	of := catalog.Cluster{Name: "c", ID: "1"}
	b, err := k.v.Begin(t.Context(), of, time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.Part(t.Context(), SnapshotPart, bytes.NewReader(k.snapshot)); err != nil {
		t.Fatal(err)
	}
	if _, err := b.Commit(t.Context(), vault.Facts{Cluster: of, Revision: 6001}); err != nil {
		t.Fatal(err)
	}
	all, _, err := k.v.Candidates(t.Context(), of, time.Now())
	if err != nil || len(all) != 1 {
		t.Fatal(all, err)
	}
	k.c = all[0]
	if len(k.part().Chunks) < 4 {
		t.Fatalf("got %d chunks, want at least 4", len(k.part().Chunks))
	}
	return k
}

func (k storedBackup) part() catalog.Part {
	p, _ := k.c.entry.Manifest.Part(SnapshotPart)
	return p
}

// newSnapshot returns an etcd snapshot with the given number of keys. Each is written once, with an
// incompressible value.
func newSnapshot(t *testing.T, keys, size int) []byte {
	t.Helper()
	path := filepath.Join(t.TempDir(), "db")
	db, err := bolt.Open(path, 0o600, &bolt.Options{NoSync: true, NoFreelistSync: true})
	if err != nil {
		t.Fatal(err)
	}
	random := rand.NewChaCha8([32]byte{7})
	err = db.Update(func(tx *bolt.Tx) error {
		records, err := tx.CreateBucket([]byte("key"))
		if err != nil {
			return err
		}
		value := make([]byte, size)
		for i := range keys {
			rev := int64(i + 2)
			_, _ = random.Read(value) // never fails
			v, err := proto.Marshal(&mvccpb.KeyValue{Key: fmt.Appendf(nil, "/k/%05d", i), Value: value, CreateRevision: rev, ModRevision: rev, Version: 1})
			if err != nil {
				return err
			}
			name := append(binary.BigEndian.AppendUint64(nil, uint64(rev)), '_')
			if err := records.Put(binary.BigEndian.AppendUint64(name, 0), v); err != nil {
				return err
			}
		}
		meta, err := tx.CreateBucket([]byte("meta"))
		if err != nil {
			return err
		}
		return errors.Join(meta.Put([]byte("consistent_index"), binary.BigEndian.AppendUint64(nil, 9000)), meta.Put([]byte("term"), binary.BigEndian.AppendUint64(nil, 2)))
	})
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	sum := sha256.Sum256(b)
	return append(b, sum[:]...)
}

// flip flips a bit in chunk i on a target. The returned function undoes that.
func (k storedBackup) flip(target string, i int) (heal func()) {
	k.Helper()
	path := filepath.Join(k.dir, target, "backups", k.c.ID, k.part().Object)
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		k.Fatal(err)
	}
	b, at := make([]byte, 1), int64(i)*k.part().Chunk+k.part().Chunk/2
	put := func(f *os.File) {
		_, err := f.ReadAt(b, at)
		if err == nil {
			b[0] ^= 0x10
			_, err = f.WriteAt(b, at)
		}
		if err := errors.Join(err, f.Close()); err != nil {
			k.Fatal(err)
		}
	}
	put(f)
	return func() {
		f, err := os.OpenFile(path, os.O_RDWR, 0)
		if err != nil {
			k.Fatal(err)
		}
		put(f)
	}
}

// restoreOptions returns the options with which the tests restore the backup.
func restoreOptions(dir string, compact bool) datadir.RestoreOptions {
	const group = "a=http://127.0.0.1:1,b=http://127.0.0.1:2"
	members, _ := datadir.AllMembers(dir, group)
	return datadir.RestoreOptions{Members: members, InitialCluster: group, Token: "t", Compact: compact}
}

func (k storedBackup) db(dir string) []byte {
	k.Helper()
	b, err := os.ReadFile(filepath.Join(dir, "b", "member", "snap", "db"))
	if err != nil {
		k.Fatal(err)
	}
	return b
}

// alternate damages each chunk on one of the two targets. An odd shift swaps the targets.
func (k storedBackup) alternate(shift int) (heal func()) {
	var all []func()
	for i := range k.part().Chunks[:len(k.part().Chunks)-1] {
		all = append(all, k.flip([]string{"one", "two"}[(i+shift)%2], i))
	}
	return func() {
		for _, one := range all {
			one()
		}
	}
}

// restoreAcrossDamage damages both copies, and returns a restore that has read a damaged chunk. The
// reader picks copies by their speed, so it can miss all the damage by chance.
func (k storedBackup) restoreAcrossDamage(into string, compact bool) (r Restored, heal func()) {
	k.Helper()
	for shift := range 20 {
		heal = k.alternate(shift)
		r, err := k.v.Restore(k.Context(), k.c, restoreOptions(into, compact), nil)
		if err != nil {
			k.Fatal(err)
		}
		for _, x := range r.Targets {
			if len(x.Bad) > 0 {
				return r, heal
			}
		}
		heal()
		if err := os.RemoveAll(into); err != nil {
			k.Fatal(err)
		}
	}
	k.Fatal("no damaged chunk was read, so the test is ineffective")
	return r, nil
}

// The two copies are damaged in different places. Both a streaming restore and a fetch must combine
// them into the same result as an intact copy.
func TestRestoreCombinesDamagedCopies(t *testing.T) {
	k := newStoredBackup(t)
	file := filepath.Join(k.dir, "snap.db")
	if _, err := k.v.Fetch(t.Context(), k.c, file); err != nil {
		t.Fatal(err)
	}
	if b, err := os.ReadFile(file); err != nil || !bytes.Equal(b, k.snapshot) {
		t.Fatalf("%d bytes of %d were fetched: %v", len(b), len(k.snapshot), err)
	}
	for _, compact := range []bool{false, true} {
		want := restoreOptions(filepath.Join(k.dir, fmt.Sprint("file", compact)), compact)
		want.Source = file
		if _, err := datadir.Restore(t.Context(), want, nil); err != nil {
			t.Fatal(err)
		}
		into := filepath.Join(k.dir, fmt.Sprint("stream", compact))
		r, heal := k.restoreAcrossDamage(into, compact)
		if r.Keys != 6000 || r.Backup != k.c.ID || r.SourceSHA256 != k.part().Plain.SHA256 {
			t.Errorf("got %+v, want 6000 keys and the backup's ID and checksum", r)
		}
		if !bytes.Equal(k.db(into), k.db(filepath.Join(k.dir, fmt.Sprint("file", compact)))) {
			t.Errorf("compact %v: the db differs from the one restored from the intact file", compact)
		}
		again := filepath.Join(k.dir, fmt.Sprint("again", compact))
		if _, err := k.v.Fetch(t.Context(), k.c, again); err != nil {
			t.Errorf("fetch from damaged copies: %v", err)
		} else if b, err := os.ReadFile(again); err != nil || !bytes.Equal(b, k.snapshot) {
			t.Errorf("the snapshot fetched from damaged copies differs: %v", err)
		}
		heal()
	}
}

// The same chunk is damaged in every copy. The restore must leave nothing at its destination, and must
// succeed once one copy is repaired.
func TestRestoreFailsIfAllCopiesAreDamaged(t *testing.T) {
	k := newStoredBackup(t)
	root := filepath.Join(k.dir, "out")
	if err := os.Mkdir(root, 0o700); err != nil {
		t.Fatal(err)
	}
	heal := k.flip("one", 2)
	k.flip("two", 2)
	for _, compact := range []bool{false, true} {
		if _, err := k.v.Restore(t.Context(), k.c, restoreOptions(root, compact), nil); !errors.Is(err, vault.ErrChunk) {
			t.Errorf("compact %v: got %v, want ErrChunk", compact, err)
		}
		if _, err := k.v.Fetch(t.Context(), k.c, filepath.Join(root, "snap.db")); !errors.Is(err, vault.ErrChunk) {
			t.Errorf("fetch: got %v, want ErrChunk", err)
		}
		if left, err := os.ReadDir(root); err != nil || len(left) > 0 {
			t.Errorf("compact %v: destination has %v, %v; want it empty", compact, left, err)
		}
	}
	heal()
	if _, err := k.v.Restore(t.Context(), k.c, restoreOptions(root, true), nil); err != nil {
		t.Error(err)
	}
}
