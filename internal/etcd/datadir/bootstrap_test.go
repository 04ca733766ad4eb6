package datadir

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	etcdwal "go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wal"
)

// writeSource writes a db and a one-segment WAL. A nil argument omits that file.
func writeSource(t *testing.T, db, log []byte) cluster.MemberFiles {
	t.Helper()
	s := cluster.MemberFiles{DB: filepath.Join(t.TempDir(), "member", "snap", "db"), WALDir: filepath.Join(t.TempDir(), "member", "wal")}
	for path, b := range map[string][]byte{s.DB: db, filepath.Join(s.WALDir, "0000000000000000-0000000000000000.wal"): log} {
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if b == nil {
			continue
		}
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// TestSalvageFromWALAlone checks that, however the db is broken, a WAL that starts at the first
// entry yields the same result as the intact db and WAL together.
func TestSalvageFromWALAlone(t *testing.T) {
	for version := range seeds(t, ".db") {
		db, log := seeds(t, ".db")[version], seeds(t, ".wal")[version]
		want, err := Salvage(t.Context(), writeSource(t, db, log), filepath.Join(t.TempDir(), "x"), nil)
		if err != nil || want.LogAlone != "" {
			t.Fatalf("Salvage = %+v, %v; want it to use the db", want, err)
		}
		broken := append([]byte(nil), db...)
		clear(broken[2*4096 : len(broken)-4096])
		for name, b := range map[string][]byte{
			"zeros": make([]byte, len(db)), "missing": nil, "empty": {}, "cut off": db[:len(db)/2], "another file": []byte("# a text\n"), "damaged": broken,
			"log for a db": log,
		} {
			s := writeSource(t, b, log)
			got, err := Salvage(t.Context(), s, filepath.Join(t.TempDir(), "x"), nil)
			if err != nil || got.LogAlone == "" {
				t.Errorf("%s: got %+v, %v; want a salvage from the WAL alone", name, got, err)
				continue
			}
			if got.Content != want.Content || got.Revision != want.Revision || got.LastIndex != want.LastIndex || got.LastTerm != want.LastTerm {
				t.Errorf("%s: %+v, want %+v", name, got, want)
			}
			if _, err := Salvage(t.Context(), cluster.MemberFiles{DB: s.DB}, filepath.Join(t.TempDir(), "x"), nil); err == nil {
				t.Errorf("%s: Salvage without the WAL succeeded, want an error", name)
			}
		}
	}
}

// TestRestoredWALIsNotSalvagedAlone checks that a restored member's WAL is not enough on its own.
// It also starts at entry 1, but the restored data is only in the db.
func TestRestoredWALIsNotSalvagedAlone(t *testing.T) {
	s := writeSource(t, seeds(t, ".db")[1], seeds(t, ".wal")[1])
	dir := filepath.Join(t.TempDir(), "m")
	if _, err := Restore(t.Context(), RestoreOptions{Source: s.DB, SkipHashCheck: true, Members: []RestoreMember{{Name: "m", Dir: dir}},
		InitialCluster: "m=http://127.0.0.1:1", Token: "t"}, nil); err != nil {
		t.Fatal(err)
	}
	restored := cluster.MemberFiles{DB: filepath.Join(dir, "member", "snap", "db"), WALDir: filepath.Join(dir, "member", "wal")}
	appendTerm(t, restored.WALDir, 2)
	if _, err := Salvage(t.Context(), restored, filepath.Join(t.TempDir(), "x"), nil); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(restored.DB); err != nil {
		t.Fatal(err)
	}
	if r, err := Salvage(t.Context(), restored, filepath.Join(t.TempDir(), "x"), nil); err == nil || !strings.Contains(err.Error(), "no such file") {
		t.Errorf("got %+v, %v; want an error about the missing db", r, err)
	}
	if d, err := Inspect(t.Context(), dir, ""); err != nil || !d.Log.OK || d.Log.Value.FromBootstrap {
		t.Errorf("got WAL %+v, %v; want FromBootstrap = false", d.Log, err)
	}
	if err := writeEmptyDB(t.Context(), restored.DB); err != nil {
		t.Fatal(err)
	}
	if r, err := Salvage(t.Context(), restored, filepath.Join(t.TempDir(), "x"), nil); err == nil || !strings.Contains(err.Error(), "restored data") {
		t.Errorf("with a blank db: got %+v, %v; want an error about the restored data", r, err)
	}
	if d, err := Inspect(t.Context(), dir, ""); err != nil || d.DB.OK || len(d.Damage) != 1 || d.Damage[0].Kind != cluster.DamageDBMissing {
		t.Errorf("with a blank db: got the db %+v and the damage %+v, %v; want the db to count as missing", d.DB, d.Damage, err)
	}
}

// appendTerm appends the entry of a newly elected leader to a restored member's WAL.
func appendTerm(t *testing.T, dir string, term uint64) {
	t.Helper()
	w, err := etcdwal.Open(zap.NewNop(), dir, &walpb.Snapshot{Index: new(uint64(1)), Term: new(wal.FirstTerm)})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	if _, _, _, err := w.ReadAll(); err != nil {
		t.Fatal(err)
	}
	entry := &raftpb.Entry{Type: raftpb.EntryNormal.Enum(), Term: &term, Index: new(uint64(2))}
	if err := w.Save(&raftpb.HardState{Term: &term, Vote: new(uint64(1)), Commit: new(uint64(2))}, []*raftpb.Entry{entry}); err != nil {
		t.Fatal(err)
	}
}
