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
)

// steering is a name that clears a terminal, rings its bell and forges a line, with
// a byte that is no UTF-8.
const steering = "x\x1b[2J\x07\u009b1A\nDAMAGE none\xff"

// evil puts such a key into every file at rest, and gives them such names.
func evil(t *testing.T) atRest {
	t.Helper()
	r := newAtRest(t)
	key := []byte("/registry/configmaps/default/" + steering)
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
	r.write("snap"+steering, append(b, sum[:]...))
	r.write("cut"+steering, b[:9000])
	if err := os.Rename(r.path("etcd"), r.path("etcd"+steering)); err != nil {
		t.Fatal(err)
	}
	return r
}

// TestSnapshotTerminal: nothing that lies in files, or is their name, steers a
// terminal or forges a line, in results and in errors.
func TestSnapshotTerminal(t *testing.T) {
	r := evil(t)
	snap, cut, dir := "snap"+steering, "cut"+steering, "etcd"+steering
	out := func(name string) string { return filepath.Join(t.TempDir(), name+steering) }
	key := "/registry/configmaps/default/" + steering
	shown := 0
	for _, args := range [][]string{
		{"inspect", snap, "--content"}, {"inspect", dir}, {"inspect", cut}, {"inspect", "absent" + steering},
		{"check", snap}, {"check", cut}, {"check", dir}, {"check", snap, "--level", steering},
		{"status", snap}, {"status", cut}, {"status", snap, "-w", steering}, {"ls", snap}, {"ls", dir}, {"get", snap, key}, {"get", snap, "no" + steering},
		{"diff", snap, dir}, {"diff", snap, dir, "-o", "csv"}, {"diff", "bare.db", "snap.db"}, {"diff", snap, cut}, {"salvage", dir, "--to", out("a")}, {"salvage", cut, "--to", out("b")},
		{"salvage", cut, "--to", out("b"), "--last-resort"},
		{"restore", snap, "--data-dir", out("c")}, {"restore", cut, "--data-dir", out("d")}, {"restore", snap, "--target-version", steering},
		{"restore", snap, "--data-dir", r.path(dir)}, {"restore", "bare.db", "--data-dir", out("e")}, {steering},
	} {
		code, text, complaint := r.run(args...)
		for _, s := range []string{text, complaint} {
			if strings.ContainsAny(s, "\x1b\x07\u009b") || strings.Contains(s, "\xff") || strings.Contains(s, "\nDAMAGE none") {
				t.Errorf("%q, %d: %q", args, code, s)
			}
			if strings.Contains(s, `\x1b[2J`) {
				shown++
			}
		}
	}
	if shown < 20 {
		t.Errorf("only %d answers name what steers: the test proves nothing", shown)
	}
}

// TestSnapshotBytes: a key that is no UTF-8 comes out of JSON byte by byte.
func TestSnapshotBytes(t *testing.T) {
	r := evil(t)
	want := "/registry/configmaps/default/" + steering
	var list struct{ Keys []keyLine }
	code, text, complaint := r.run("ls", "snap"+steering, "-o", "json")
	if err := json.Unmarshal([]byte(text), &list); err != nil {
		t.Fatalf("%d %v %s%s", code, err, text, complaint)
	}
	found := 0
	for _, l := range list.Keys {
		if string(l.KeyBytes) == want {
			found++
		} else if l.KeyBytes != nil {
			t.Errorf("%q has bytes of its own", l.Key)
		}
	}
	var one keyLine
	_, text, complaint = r.run("get", "snap"+steering, want, "-o", "json")
	if err := json.Unmarshal([]byte(text), &one); err != nil || found != 1 || string(one.KeyBytes) != want {
		t.Errorf("%d in the list, %q alone: %v %s%s", found, one.KeyBytes, err, text, complaint)
	}
	var diff struct {
		Changes []struct{ KeyBytes []byte }
	}
	_, text, complaint = r.run("diff", "snap.db", "snap"+steering, "-o", "json")
	if err := json.Unmarshal([]byte(text), &diff); err != nil || len(diff.Changes) != 1 || string(diff.Changes[0].KeyBytes) != want {
		t.Errorf("%+v: %v %s%s", diff, err, text, complaint)
	}
}

// TestSnapshotPathBytes: a path that is no UTF-8 comes out of JSON byte by byte, and
// nothing in a JSON document steers a terminal.
func TestSnapshotPathBytes(t *testing.T) {
	r := evil(t)
	snap, out := "snap"+steering, t.TempDir()+"/"+steering
	for field, args := range map[string][]string{
		"pathBytes":  {"check", snap},
		"imageBytes": {"salvage", newAtRest(t).path("etcd"), "--to", out},
		"dirBytes":   {"restore", snap, "--data-dir", out + ".etcd"},
		"keyBytes":   {"ls", snap},
		"error":      {"inspect", "absent" + steering},
	} {
		code, text, complaint := r.run(append(args, "-o", "json")...)
		if text += complaint; !strings.Contains(text, `"`+field+`"`) || strings.ContainsAny(text, "\x1b\x07\u009b") || strings.Contains(text, "\xff") {
			t.Errorf("%q: %d, %q", args, code, text)
		}
	}
	var doc struct{ PathBytes []byte }
	_, text, _ := r.run("inspect", snap, "-o", "json")
	if err := json.Unmarshal([]byte(text), &doc); err != nil || string(doc.PathBytes) != r.path(snap) {
		t.Errorf("%q %v", doc.PathBytes, err)
	}
}

// TestRestoreLikeEtcdutl: what scripts wait for that were written for etcdutl.
func TestRestoreLikeEtcdutl(t *testing.T) {
	r := newAtRest(t)
	b, err := os.ReadFile(r.path("snap.db"))
	if err != nil {
		t.Fatal(err)
	}
	for name, size := range map[string]int{"start.db": 512, "metas.db": 8192} { // etcd's own test destroys 512 bytes
		clear(b[:size])
		r.write(name, b)
	}
	// The flag stands before the command, as etcd's own tests have it.
	var out, complaint bytes.Buffer
	a := &app{in: strings.NewReader(""), out: &out, err: &complaint, version: "test"}
	if code := execute(t.Context(), a, []string{"--write-out", "json", "snapshot", "status", r.path("snap.db")}); code != 0 {
		t.Errorf("status: %d %s%s", code, &out, &complaint)
	}
	// They decode the line with totalKey by itself, and read these of it.
	var status struct {
		Revision, TotalKey int
		Version            string
	}
	line, _, _ := strings.Cut(out.String(), "\n")
	if err := json.Unmarshal([]byte(line), &status); err != nil || !strings.Contains(line, "totalKey") || status.Revision != 12 || status.TotalKey != 9 || status.Version != "3.6.0" {
		t.Errorf("status: %+v, %v in %s", status, err, &out)
	}
	if code, text, complaint := r.run("restore", "snap.db", "--name", "a", "--initial-cluster", "a=http://localhost:1", "--initial-cluster-token", "new",
		"--initial-advertise-peer-urls", "http://localhost:1", "--bump-revision", "10000", "--mark-compacted", "--data-dir", t.TempDir(), "--lang", "zh"); code != 0 ||
		!strings.Contains(text, "\nadded member") {
		t.Errorf("with all the flags that they give, and in any language: %d %s%s", code, text, complaint)
	}
	for file, want := range map[string]string{
		"snap.db":  "added member",
		"start.db": "Error: expected sha256 ",
		"metas.db": "Error: expected sha256 ",
		"bare.db":  "Error: snapshot missing hash but --skip-hash-check=false",
	} {
		dir := t.TempDir() // it exists, and is empty
		code, text, complaint := r.run("restore", file, "--data-dir", dir)
		if (code == 0) != (file == "snap.db") || !strings.Contains("\n"+text+complaint, "\n"+want) {
			t.Errorf("%s: %d, no line %q in\n%s%s", file, code, want, text, complaint)
		}
	}
}
