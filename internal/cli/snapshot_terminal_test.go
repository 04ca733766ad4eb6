package cli

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/cli/command"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/session"
)

// hostileName clears a terminal, rings its bell and fakes a line of output. It is also invalid UTF-8.
const hostileName = "x\x1b[2J\x07\u009b1A\nDAMAGE none\xff"

// newHostileFiles returns etcd files that have hostileName in a key and in their names.
func newHostileFiles(t *testing.T) etcdFiles {
	t.Helper()
	r := newEtcdFiles(t)
	key := []byte("/registry/configmaps/default/" + hostileName)
	for _, name := range []string{"bare.db", "etcd/member/snap/db"} {
		db, err := bbolt.Open(r.path(name), 0o600, &bbolt.Options{NoFreelistSync: true})
		if err != nil {
			t.Fatal(err)
		}
		err = db.Update(func(tx *bbolt.Tx) error {
			b := tx.Bucket([]byte("key"))
			last, _ := b.Cursor().Last()
			place := append([]byte(nil), last[:17]...)
			place[7]++
			kv, err := proto.Marshal(&mvccpb.KeyValue{Key: key, Value: []byte("v"), CreateRevision: int64(place[7]), ModRevision: int64(place[7]), Version: 1})
			if err != nil {
				return err
			}
			return b.Put(place, kv)
		})
		if err != nil || db.Close() != nil {
			t.Fatal(err)
		}
	}
	b, err := os.ReadFile(r.path("bare.db"))
	if err != nil {
		t.Fatal(err)
	}
	sum := sha256.Sum256(b)
	r.write("snap"+hostileName, append(b, sum[:]...))
	r.write("cut"+hostileName, b[:9000])
	if err := os.Rename(r.path("etcd"), r.path("etcd"+hostileName)); err != nil {
		t.Fatal(err)
	}
	return r
}

// TestSnapshotEscapesControlCharacters checks that file names and contents cannot control the
// terminal or fake a line, in results or in errors.
func TestSnapshotEscapesControlCharacters(t *testing.T) {
	r := newHostileFiles(t)
	snap, cut, dir := "snap"+hostileName, "cut"+hostileName, "etcd"+hostileName
	out := func(name string) string { return filepath.Join(t.TempDir(), name+hostileName) }
	key := "/registry/configmaps/default/" + hostileName
	shown := 0
	for _, args := range [][]string{
		{"inspect", snap, "--content"}, {"inspect", dir}, {"inspect", cut}, {"inspect", "absent" + hostileName},
		{"check", snap}, {"check", cut}, {"check", dir}, {"check", snap, "--level", hostileName},
		{"status", snap}, {"status", cut}, {"status", snap, "-w", hostileName}, {"ls", snap}, {"ls", dir}, {"get", snap, key}, {"get", snap, "no" + hostileName},
		{"diff", snap, dir}, {"diff", snap, dir, "-o", "csv"}, {"diff", "bare.db", "snap.db"}, {"diff", snap, cut}, {"salvage", dir, "--to", out("a")}, {"salvage", cut, "--to", out("b")},
		{"salvage", cut, "--to", out("b"), "--last-resort"},
		{"restore", snap, "--data-dir", out("c")}, {"restore", cut, "--data-dir", out("d")}, {"restore", snap, "--target-version", hostileName},
		{"restore", snap, "--data-dir", r.path(dir)}, {"restore", "bare.db", "--data-dir", out("e")}, {hostileName},
	} {
		code, text, stderr := r.run(args...)
		for _, s := range []string{text, stderr} {
			if strings.ContainsAny(s, "\x1b\x07\u009b") || strings.Contains(s, "\xff") || strings.Contains(s, "\nDAMAGE none") {
				t.Errorf("%q, %d: %q", args, code, s)
			}
			if strings.Contains(s, `\x1b[2J`) {
				shown++
			}
		}
	}
	if shown < 20 {
		t.Errorf("only %d outputs contain the escaped name, want at least 20", shown)
	}
}

// TestSnapshotKeyBytes checks that JSON output preserves a key that is not valid UTF-8.
func TestSnapshotKeyBytes(t *testing.T) {
	r := newHostileFiles(t)
	want := "/registry/configmaps/default/" + hostileName
	var list struct{ Keys []command.KeyLine }
	code, text, stderr := r.run("ls", "snap"+hostileName, "-o", "json")
	if err := json.Unmarshal([]byte(text), &list); err != nil {
		t.Fatalf("%d %v %s%s", code, err, text, stderr)
	}
	found := 0
	for _, l := range list.Keys {
		if string(l.KeyBytes) == want {
			found++
		} else if l.KeyBytes != nil {
			t.Errorf("%q has keyBytes although it is valid UTF-8", l.Key)
		}
	}
	var one command.KeyLine
	_, text, stderr = r.run("get", "snap"+hostileName, want, "-o", "json")
	if err := json.Unmarshal([]byte(text), &one); err != nil || found != 1 || string(one.KeyBytes) != want {
		t.Errorf("%d in the list, %q alone: %v %s%s", found, one.KeyBytes, err, text, stderr)
	}
	var diff struct {
		Changes []struct{ KeyBytes []byte }
	}
	_, text, stderr = r.run("diff", "snap.db", "snap"+hostileName, "-o", "json")
	if err := json.Unmarshal([]byte(text), &diff); err != nil || len(diff.Changes) != 1 || string(diff.Changes[0].KeyBytes) != want {
		t.Errorf("%+v: %v %s%s", diff, err, text, stderr)
	}
}

// TestSnapshotPathBytes checks that JSON output preserves a path that is not valid UTF-8, and has
// no raw control characters.
func TestSnapshotPathBytes(t *testing.T) {
	r := newHostileFiles(t)
	snap, out := "snap"+hostileName, t.TempDir()+"/"+hostileName
	for field, args := range map[string][]string{
		"pathBytes":  {"check", snap},
		"imageBytes": {"salvage", newEtcdFiles(t).path("etcd"), "--to", out},
		"dirBytes":   {"restore", snap, "--data-dir", out + ".etcd"},
		"keyBytes":   {"ls", snap},
		"error":      {"inspect", "absent" + hostileName},
	} {
		code, text, stderr := r.run(append(args, "-o", "json")...)
		if text += stderr; !strings.Contains(text, `"`+field+`"`) || strings.ContainsAny(text, "\x1b\x07\u009b") || strings.Contains(text, "\xff") {
			t.Errorf("%q: %d, %q", args, code, text)
		}
	}
	var doc struct{ PathBytes []byte }
	_, text, _ := r.run("inspect", snap, "-o", "json")
	if err := json.Unmarshal([]byte(text), &doc); err != nil || string(doc.PathBytes) != r.path(snap) {
		t.Errorf("%q %v", doc.PathBytes, err)
	}
}

// TestRestoreLikeEtcdutl checks the output that scripts written for etcdutl rely on.
func TestRestoreLikeEtcdutl(t *testing.T) {
	r := newEtcdFiles(t)
	b, err := os.ReadFile(r.path("snap.db"))
	if err != nil {
		t.Fatal(err)
	}
	for name, size := range map[string]int{"start.db": 512, "metas.db": 8192} { // etcd's own test destroys 512 bytes
		clear(b[:size])
		r.write(name, b)
	}
	// The flag comes before the command, as in etcd's own tests.
	var out, stderr bytes.Buffer
	sess := &session.Session{UI: &console.UI{In: strings.NewReader(""), Out: &out, Err: &stderr}, Version: "test"}
	if code := execute(t.Context(), sess, []string{"--write-out", "json", "snapshot", "status", r.path("snap.db")}); code != 0 {
		t.Errorf("status: %d %s%s", code, &out, &stderr)
	}
	// etcd's tests decode only the line with totalKey, and read these fields.
	var status struct {
		Revision, TotalKey int
		Version            string
	}
	line, _, _ := strings.Cut(out.String(), "\n")
	if err := json.Unmarshal([]byte(line), &status); err != nil || !strings.Contains(line, "totalKey") || status.Revision != 12 || status.TotalKey != 9 || status.Version != "3.6.0" {
		t.Errorf("status: %+v, %v in %s", status, err, &out)
	}
	if code, text, stderr := r.run("restore", "snap.db", "--name", "a", "--initial-cluster", "a=http://localhost:1", "--initial-cluster-token", "new",
		"--initial-advertise-peer-urls", "http://localhost:1", "--bump-revision", "10000", "--mark-compacted", "--data-dir", t.TempDir(), "--lang", "zh"); code != 0 ||
		!strings.Contains(text, "\nadded member") {
		t.Errorf("with the flags of etcd's tests and --lang zh: %d %s%s", code, text, stderr)
	}
	for file, want := range map[string]string{
		"snap.db":  "added member",
		"start.db": "Error: expected sha256 ",
		"metas.db": "Error: expected sha256 ",
		"bare.db":  "Error: snapshot missing hash but --skip-hash-check=false",
	} {
		dir := t.TempDir() // it exists, and is empty
		code, text, stderr := r.run("restore", file, "--data-dir", dir)
		if (code == 0) != (file == "snap.db") || !strings.Contains("\n"+text+stderr, "\n"+want) {
			t.Errorf("%s: %d, no line %q in\n%s%s", file, code, want, text, stderr)
		}
	}
}
