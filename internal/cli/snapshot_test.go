package cli

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// etcdFiles is a directory with the files of a killed etcd 3.6.16: a snapshot, a bare db and a
// data dir.
type etcdFiles struct {
	t   *testing.T
	dir string
}

func newEtcdFiles(t *testing.T) etcdFiles {
	t.Helper()
	r := etcdFiles{t, t.TempDir()}
	db, log := unzip(t, "3.6.16.db.gz"), unzip(t, "3.6.16.wal.gz")
	sum := sha256.Sum256(db)
	r.write("snap.db", append(bytes.Clone(db), sum[:]...))
	r.write("bare.db", db)
	r.write("etcd/member/snap/db", db)
	r.write("etcd/member/wal/0000000000000000-0000000000000000.wal", log)
	return r
}

func unzip(t testing.TB, name string) []byte {
	t.Helper()
	pkg := "bolt"
	if strings.HasSuffix(name, ".wal.gz") {
		pkg = "wal"
	}
	f, err := os.Open(filepath.Join("..", "etcd", "datadir", "internal", pkg, "testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	b, err := io.ReadAll(z)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func (r etcdFiles) path(name string) string { return filepath.Join(r.dir, name) }

func (r etcdFiles) write(name string, b []byte) {
	r.t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(r.path(name)), 0o700), os.WriteFile(r.path(name), b, 0o600)); err != nil {
		r.t.Fatal(err)
	}
}

// state returns the checksum and modification time of every file.
func (r etcdFiles) state() string {
	r.t.Helper()
	var b strings.Builder
	err := filepath.WalkDir(r.dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		raw, err := os.ReadFile(path)
		fmt.Fprintf(&b, "%s %x %s\n", path, sha256.Sum256(raw), info.ModTime())
		return err
	})
	if err != nil {
		r.t.Fatal(err)
	}
	return b.String()
}

// run runs a snapshot command. Arguments that name files in r are replaced by their full paths.
func (r etcdFiles) run(args ...string) (code int, out, stderr string) {
	r.t.Helper()
	list := []string{"snapshot"}
	for _, a := range args {
		if _, err := os.Stat(r.path(a)); err == nil {
			a = r.path(a)
		}
		list = append(list, a)
	}
	var o, e bytes.Buffer
	code = execute(r.t.Context(), &session.Session{UI: &console.UI{In: strings.NewReader(""), Out: &o, Err: &e}, Version: "test"}, list)
	return code, o.String(), e.String()
}

// TestSnapshotReaders checks the output and exit code of each read-only command, and that no file
// is changed.
func TestSnapshotReaders(t *testing.T) {
	r := newEtcdFiles(t)
	raw, err := os.ReadFile(r.path("snap.db"))
	if err != nil {
		t.Fatal(err)
	}
	r.write("cut.db", raw[:9000])
	flipped := bytes.Clone(raw)
	flipped[bytes.LastIndex(raw, []byte("compaction"))] ^= 1
	r.write("flipped.db", flipped)
	r.write("readme.txt", []byte("no snapshot at all\n"))
	r.write("future.db", bytes.ReplaceAll(raw[:len(raw)-sha256.Size], []byte("clusterVersion3"), []byte("clusterVersion9")))
	before := r.state()
	for _, c := range []struct {
		args string
		code int
		want []string
	}{
		{"inspect snap.db", 0, []string{"revision           12, compacted at 4", "cluster 3.6.0, storage 3.6.0", "etcd 3.6, or", "none found"}},
		{"inspect etcd --content", 0, []string{"member ID          2e1259d415f2a040", "up to 1 revision beyond the db", "/registry/configmaps/default/"}},
		{"inspect cut.db", 3, []string{"db-truncated"}},
		{"inspect readme.txt", 3, []string{"it is a text file"}},
		{"inspect absent", 1, nil},
		{"check snap.db", 0, []string{"L3  passed", "intact (verified to level L3)"}},
		{"check snap.db --level l1", 0, []string{"intact (verified to level L1)"}},
		{"check snap.db --sha256 00", 3, []string{"L1  failed"}},
		{"check bare.db", 3, []string{"L1  failed", "trailer missing"}},
		{"check bare.db --skip-hash-check", 0, []string{"L1  skipped"}},
		{"check flipped.db", 3, []string{"L1  failed", "NOT intact"}},
		{"check future.db --skip-hash-check", 3, []string{"L3  failed", "clusterVersion is 9.6.0", "no damage found"}},
		{"check cut.db", 3, []string{"L0  failed", "L2  skipped"}},
		{"check etcd", 0, []string{"L1  skipped", "L3  passed"}},
		{"check etcd --level L9", 2, nil},
		{"status snap.db", 0, []string{", 12, 9, 25 kB, 3.6.0\n"}},
		{"status snap.db -w fields", 0, []string{"\"Revision\" : 12\n\"Keys\" : 9\n\"Size\" : 24576\n\"Version\" : 3.6.0\n"}},
		{"status snap.db -w table", 0, []string{"│ REVISION │", "│       12 │"}},
		{"status snap.db -w json", 0, []string{`"revision":12,"totalKey":9,"totalSize":24576,"version":"3.6.0"}`}},
		{"status snap.db -w xml", 2, nil},
		{"status cut.db", 1, nil},
		{"ls snap.db configmaps/default/c1", 0, []string{"ConfigMap                /registry/configmaps/default/c1\n"}},
		{"ls etcd", 0, []string{" last\n"}},
		{"ls snap.db --revision 5", 0, []string{"c4\n"}},
		{"get snap.db k", 1, nil},
		{"get snap.db after --raw", 0, []string{"compaction"}},
		{"get snap.db configmaps/default/c2", 0, []string{"kind             ConfigMap v1", `"name":"c2"`}},
		{"diff snap.db bare.db", 0, []string{"9 unchanged"}},
		{"diff snap.db etcd", 3, []string{"+ last", "1 key created"}},
		{"diff snap.db flipped.db", 3, []string{"~ after"}},
		{"diff snap.db etcd --summary", 3, []string{"(other)"}},
	} {
		code, out, stderr := r.run(strings.Fields(c.args)...)
		if code != c.code {
			t.Errorf("%s: exit code %d, want %d: %s%s", c.args, code, c.code, out, stderr)
		}
		for _, w := range c.want {
			if !strings.Contains(out, w) {
				t.Errorf("%s: no %q in\n%s%s", c.args, w, out, stderr)
			}
		}
	}
	if after := r.state(); after != before {
		t.Errorf("a file was changed:\n%s\nbefore:\n%s", after, before)
	}
}

// TestSnapshotJSON checks that every command prints JSON of the right kind.
func TestSnapshotJSON(t *testing.T) {
	r := newEtcdFiles(t)
	for args, kind := range map[string]string{
		"inspect etcd --content": "SnapshotInspection", "check snap.db": "SnapshotCheck", "ls snap.db": "SnapshotKeys", "ls snap.db none": "SnapshotKeys",
		"get snap.db after": "SnapshotKey", "diff snap.db etcd": "SnapshotDiff", "diff snap.db bare.db": "SnapshotDiff",
	} {
		_, out, stderr := r.run(append(strings.Fields(args), "-o", "json")...)
		var doc struct{ Kind string }
		if err := json.Unmarshal([]byte(out), &doc); err != nil || doc.Kind != kind {
			t.Errorf("%s: %v, kind %q, want %q\n%s%s", args, err, doc.Kind, kind, out, stderr)
		}
	}
}

// TestSnapshotSalvagePairsDBAndWAL salvages from two members, one without its db and one without its WAL.
func TestSnapshotSalvagePairsDBAndWAL(t *testing.T) {
	r := newEtcdFiles(t)
	whole := r.path("etcd/member")
	for _, half := range []string{"snap", "wal"} {
		if err := os.CopyFS(r.path("only-"+half+"/member/"+half), os.DirFS(filepath.Join(whole, half))); err != nil {
			t.Fatal(err)
		}
	}
	for i, dirs := range [][]string{{"only-snap", "only-wal"}, {"only-wal", "only-snap"}} {
		out := filepath.Join(t.TempDir(), fmt.Sprint(i))
		code, text, stderr := r.run("salvage", dirs[0], dirs[1], "--to", out)
		if code != 0 || !strings.Contains(text, "revision           13, 10 keys") {
			t.Errorf("%v: %d %s%s", dirs, code, text, stderr)
		}
	}
	if code, text, stderr := r.run("salvage", "only-wal", "--to", filepath.Join(t.TempDir(), "x")); code != 0 || !strings.Contains(text, "revision           13, 10 keys") || !strings.Contains(text, "alone, which starts at the first entry") {
		t.Errorf("WAL without a db: %d %s%s", code, text, stderr)
	}
	if code, text, _ := r.run("inspect", "only-wal"); code != exit.Findings || !strings.Contains(text, "db-missing") {
		t.Errorf("WAL without a db: %d %s", code, text)
	}
}

// writeBlankDB creates what etcd leaves when it fails to start on a wiped data dir.
func writeBlankDB(t *testing.T, dataDir string) {
	t.Helper()
	check(t, os.MkdirAll(filepath.Join(dataDir, "member/snap"), 0o700))
	db, err := bbolt.Open(filepath.Join(dataDir, "member/snap/db"), 0o600, nil)
	check(t, err)
	check(t, db.Close())
}

func TestSnapshotSalvageRefusesBlankDB(t *testing.T) {
	r := newEtcdFiles(t)
	writeBlankDB(t, r.path("wiped"))
	out := filepath.Join(t.TempDir(), "x")
	for _, flag := range []string{"--last-resort=false", "--last-resort"} {
		if code, text, stderr := r.run("salvage", "wiped", "--to", out, flag); code != exit.Error || !strings.Contains(stderr, "is blank") {
			t.Errorf("%s: exit code %d: %s%s", flag, code, text, stderr)
		}
	}
	if code, text, stderr := r.run("salvage", "wiped", "etcd", "--to", out); code != exit.OK || !strings.Contains(text, "13, 10 keys") {
		t.Errorf("beside an intact member: exit code %d: %s%s", code, text, stderr)
	}
}

// TestSnapshotWriters salvages and restores a data dir, and checks that its data is unchanged.
func TestSnapshotWriters(t *testing.T) {
	r := newEtcdFiles(t)
	before := r.state()
	out := filepath.Join(t.TempDir(), "salvaged.db")
	if code, text, stderr := r.run("salvage", "etcd", "--to", out); code != 0 || !strings.Contains(text, "revision           13, 10 keys") {
		t.Fatalf("%d %s%s", code, text, stderr)
	}
	if code, text, stderr := r.run("diff", "etcd", out); code != 0 {
		t.Errorf("%d %s%s", code, text, stderr)
	}
	all := filepath.Join(t.TempDir(), "all")
	args := []string{"restore", out, "--all-members", all, "--initial-cluster", "a=http://127.0.0.1:1,b=http://127.0.0.1:2", "--initial-cluster-token", "t", "--bump-revision", "0"}
	if code, text, stderr := r.run(args...); code != 0 || strings.Count(text, "\nadded member ") != 2 || !strings.Contains(text, "revision           13, compacted at 4") {
		t.Fatalf("%d %s%s", code, text, stderr)
	}
	for _, m := range []string{"a", "b"} {
		if code, text, stderr := r.run("diff", out, filepath.Join(all, m)); code != 0 {
			t.Errorf("%s: %d %s%s", m, code, text, stderr)
		}
	}
	// Restore a data dir whose WAL is ahead of its db, into a directory that does not exist yet.
	deep := filepath.Join(t.TempDir(), "not", "there")
	if code, text, stderr := r.run("restore", "etcd", "--all-members", deep, "--initial-cluster", "a=http://127.0.0.1:1", "--new-token", "--bump-revision", "1000000000"); code != 0 || !strings.Contains(text, "revision           1000000013") {
		t.Errorf("%d %s%s", code, text, stderr)
	}
	for _, bad := range []string{"--bump-revision 5 --mark-compacted=false", "--bump-revision 0 --mark-compacted", "--target-version 2.3", "--target-version 3.9", "--all-members x --name y"} {
		if code, text, _ := r.run(append([]string{"restore", out}, strings.Fields(bad)...)...); code != exit.Usage {
			t.Errorf("restore %s: %d %s", bad, code, text)
		}
	}
	old := filepath.Join(t.TempDir(), "d")
	if code, _, stderr := r.run("restore", "bare.db", "--data-dir", old); code != 1 {
		t.Errorf("without a trailer: %d %s", code, stderr)
	}
	if code, text, stderr := r.run("restore", "bare.db", "--data-dir", old, "--skip-hash-check", "--target-version", "3.4",
		"--compact", "--bump-revision", "100", "--mark-compacted"); code != 0 || !strings.Contains(text, "revision           112, compacted at 112") {
		t.Errorf("for etcd 3.4: %d %s%s", code, text, stderr)
	}
	if _, text, _ := r.run("inspect", old); !strings.Contains(text, "cluster 3.4.0, storage none") {
		t.Errorf("for etcd 3.4: %s", text)
	}
	if after := r.state(); after != before {
		t.Errorf("a file was changed:\n%s\nbefore:\n%s", after, before)
	}
}

// TestSnapshotRestoreWarns checks the warnings for a db without its WAL and for reused member IDs.
// Both are still restored, as etcdutl would.
func TestSnapshotRestoreWarns(t *testing.T) {
	r := newEtcdFiles(t)
	s, err := datadir.InspectSnapshot(t.Context(), r.path("snap.db"))
	if err != nil || len(s.DB.Value.Members) != 1 {
		t.Fatalf("%+v %v", s, err)
	}
	m := s.DB.Value.Members[0]
	same := []string{"--name", m.Name, "--initial-cluster", m.Name + "=" + m.PeerURLs[0], "--initial-advertise-peer-urls", m.PeerURLs[0]}
	for _, c := range []struct {
		args  []string
		warns string
	}{
		{append([]string{"snap.db", "--initial-cluster-token", "etcd-cluster"}, same...), "1 member of the new cluster has the same ID as an old member"},
		{append([]string{"snap.db", "--new-token"}, same...), ""},
		{[]string{"etcd/member/snap/db", "--skip-hash-check", "--new-token"}, " in the WAL next to it, which can include acknowledged writes"},
		{[]string{"bare.db", "--skip-hash-check", "--new-token"}, ""},
	} {
		code, out, stderr := r.run(append([]string{"restore", "--data-dir", filepath.Join(t.TempDir(), "d")}, c.args...)...)
		if code != 0 || strings.Contains(stderr, "warning") != (c.warns != "") || !strings.Contains(stderr, c.warns) {
			t.Errorf("%v: %d %s%s, want %q", c.args, code, out, stderr, c.warns)
		}
	}
}

// TestSnapshotLastResort checks that a db without meta pages is refused, and is recovered page by
// page only with --last-resort.
func TestSnapshotLastResort(t *testing.T) {
	r := newEtcdFiles(t)
	if err := os.CopyFS(r.path("broken"), os.DirFS(r.path("etcd"))); err != nil {
		t.Fatal(err)
	}
	db := r.path("broken/member/snap/db")
	b, err := os.ReadFile(db)
	if err != nil {
		t.Fatal(err)
	}
	clear(b[:8192])
	r.write("broken/member/snap/db", b)
	if err := os.RemoveAll(r.path("broken/member/wal")); err != nil { // the WAL alone would be enough
		t.Fatal(err)
	}
	out := filepath.Join(t.TempDir(), "x")
	if code, _, stderr := r.run("salvage", "broken", "--to", out); code != 1 || !strings.Contains(stderr, "--last-resort") {
		t.Errorf("%d %s", code, stderr)
	}
	code, text, stderr := r.run("salvage", "broken", "--to", out, "--last-resort")
	if code != 0 || !strings.Contains(text, "root: stale") || !strings.Contains(text, "proven             9 objects") {
		t.Errorf("%d %s%s", code, text, stderr)
	}
	writeBlankDB(t, r.path("wiped"))
	code, text, stderr = r.run("salvage", "wiped", "broken", "--to", out+"1", "--last-resort")
	if code != 0 || !strings.Contains(text, "proven             9 objects") {
		t.Errorf("beside a blank db: %d %s%s", code, text, stderr)
	}
	clear(b[len(b)/3:])
	r.write("broken/member/snap/db", b)
	code, text, stderr = r.run("salvage", "broken", "--to", out+"2", "--last-resort", "-o", "json")
	var doc struct{ Kind string }
	if code == 0 || code == exit.Findings && (json.Unmarshal([]byte(text), &doc) != nil || doc.Kind != "SnapshotScavenge") {
		t.Errorf("%d %s%s", code, text, stderr)
	}
}
