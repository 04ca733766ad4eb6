package opener

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/diskspace"
)

func must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// dbAt returns the db of a real etcd, compacted at a revision, which thereby is its newest.
func dbAt(t testing.TB, revision uint64) string {
	packed, err := os.Open("../datadir/internal/bolt/testdata/3.6.16.db.gz")
	must(t, err)
	defer packed.Close()
	z, err := gzip.NewReader(packed)
	must(t, err)
	b, err := io.ReadAll(z)
	path := filepath.Join(t.TempDir(), "db")
	must(t, err, os.WriteFile(path, b, 0o600))
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true})
	must(t, err)
	var out strings.Builder
	must(t, db.Update(func(tx *bbolt.Tx) error {
		return tx.Bucket([]byte("meta")).Put([]byte("finishedCompactRev"), append(binary.BigEndian.AppendUint64(nil, revision), "_\x00\x00\x00\x00\x00\x00\x00\x00"...))
	}), db.View(func(tx *bbolt.Tx) error { _, err := tx.WriteTo(&out); return err }), db.Close())
	return out.String()
}

func snapshotAt(t testing.TB, revision uint64) string {
	db := dbAt(t, revision)
	sum := sha256.Sum256([]byte(db))
	return db + string(sum[:])
}

func flipped(snapshot string) string { return strings.ReplaceAll(snapshot, "compaction", "compactiom") }

func gzipped(t testing.TB, content string) string {
	var b strings.Builder
	z := gzip.NewWriter(&b)
	_, err := io.WriteString(z, content)
	must(t, err, z.Close())
	return b.String()
}

// tarred takes pairs of a name and a content.
func tarred(t testing.TB, files ...string) string {
	var b strings.Builder
	w := tar.NewWriter(&b)
	for i := 0; i < len(files); i += 2 {
		must(t, w.WriteHeader(&tar.Header{Name: files[i], Mode: 0o600, Size: int64(len(files[i+1]))}))
		_, err := io.WriteString(w, files[i+1])
		must(t, err)
	}
	must(t, w.Close())
	return b.String()
}

// zipped returns an archive whose declared size is off by sizeError.
func zipped(t testing.TB, content string, sizeError int64) string {
	var b strings.Builder
	z := zip.NewWriter(&b)
	w, err := z.CreateRaw(&zip.FileHeader{Name: "../db", CompressedSize64: uint64(len(content)), UncompressedSize64: uint64(int64(len(content)) + sizeError)})
	must(t, err)
	_, err = io.WriteString(w, content)
	must(t, err, z.Close())
	return b.String()
}

// describe writes files, given as pairs of a name and a content, and opens "in". It returns the remarks, the
// name that was chosen and any damage, or the error. It also checks that no file is left behind.
func describe(t testing.TB, files ...string) string {
	dir, scratch := t.TempDir(), t.TempDir()
	for i := 0; i < len(files); i += 2 {
		path := filepath.Join(dir, files[i])
		must(t, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(files[i+1]), 0o600))
	}
	var text strings.Builder
	in, err := Open(t.Context(), dir+"/in", Options{Scratch: scratch, ForRecovery: true, Remark: func(line i18n.Text) { fmt.Fprintln(&text, line) }})
	if err == nil {
		if !strings.HasPrefix(in.DB, scratch) && !strings.HasPrefix(in.DB, dir) {
			t.Errorf("the db is at %s", in.DB)
		}
		fmt.Fprintf(&text, "opened %s\n", in.Name)
		if _, err = in.Accept(t.Context(), false); err == nil {
			err = in.Undecided
		}
		in.Close()
	}
	if left, _ := os.ReadDir(scratch); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
	return strings.ReplaceAll(fmt.Sprintf("%serror: %v; %s", text.String(), err, i18n.Hint(err)), dir+"/", "")
}

func TestOpen(t *testing.T) {
	older, newer := snapshotAt(t, 100), snapshotAt(t, 200)
	both := gzipped(t, tarred(t, "a.db", older, "b.db", newer))
	const ok = "\nerror: <nil>"
	for name, c := range map[string]struct {
		files []string
		want  []string
	}{
		"highest revision":        {[]string{"in/a", newer, "in/b", gzipped(t, older)}, []string{"in/b: revision 100", "using in/a", "opened in/a" + ok}},
		"in one archive":          {[]string{"in", both}, []string{"contains 2", "opened in:b.db" + ok}},
		"intact before newer":     {[]string{"in", tarred(t, "a", flipped(newer), "b", older)}, []string{"in:a: UNUSABLE", "opened in:b" + ok}},
		"a newer copied db":       {[]string{"in/a", dbAt(t, 200), "in/b", older}, []string{"without a checksum", "error: in/a cannot be verified", "name the one to use"}},
		"an equal copied db":      {[]string{"in/a", dbAt(t, 100), "in/0", older}, []string{"opened in/0" + ok}},
		"an older copied db":      {[]string{"in/a", dbAt(t, 100), "in/b", newer}, []string{"opened in/b" + ok}},
		"only copied dbs":         {[]string{"in/a", dbAt(t, 200), "in/b", dbAt(t, 100)}, []string{"opened in/a" + ok}},
		"newer beside a data dir": {[]string{"in/member/snap/db", dbAt(t, 100), "in/s.db", newer}, []string{"error: in/s.db is newer than in/member"}},
		"older beside a data dir": {[]string{"in/member/snap/db", dbAt(t, 200), "in/s.db", older}, []string{"opened in" + ok}},
		"kubespray":               {[]string{"in/etcd-2027-01-04_02:00:00/member/snap/0.snap", "", "in/etcd-2027-01-04_02:00:00/snapshot.db", older}, []string{"snapshot.db" + ok}},
		"a dated data dir":        {[]string{"in/2027-01-04/member/snap/db", dbAt(t, 200), "in/2027-01-04/snapshot.db", older}, []string{"opened in/2027-01-04\n"}},
		"an emptied db":           {[]string{"in/member/snap/db", "", "in/snapshot.db", older}, []string{"opened in\n"}},
		"a data dir without a db": {[]string{"in/member/snap/0.snap", "", "in/snapshot.db", older}, []string{"opened in\n"}},
		"too deep":                {[]string{"in/a", older, "in/1/2/3/4/5/6/7/8/9/b", newer}, []string{"cannot read in/1/2/3/4/5/6/7/8/9: it is more than 8 levels deep", ok}},
		"main before leases":      {[]string{"in/leases/1/etcd.backup.gz", gzipped(t, newer), "in/main/1/etcd.backup.gz", gzipped(t, older)}, []string{"opened in/main/1/etcd.backup.gz" + ok}},
		"all damaged":             {[]string{"in/a", flipped(older), "in/b", flipped(newer)}, []string{"error: in/b is damaged", "--skip-hash-check"}},
		"main before events":      {[]string{"in/events/1/etcd.backup.gz", gzipped(t, newer), "in/main/1/etcd.backup.gz", gzipped(t, older)}, []string{"opened in/main/1/etcd.backup.gz" + ok}},
		"main is empty":           {[]string{"in/events/1/etcd.backup.gz", gzipped(t, newer), "in/main/1/etcd.backup.gz", gzipped(t, "")}, []string{"error: in/main/1/etcd.backup.gz is damaged"}},
		"main has no bytes":       {[]string{"in/events/1/etcd.backup.gz", gzipped(t, newer), "in/main/1/etcd.backup.gz", ""}, []string{"error: in/main/1/etcd.backup.gz is damaged"}},
		"only events":             {[]string{"in/events/1/etcd.backup.gz", gzipped(t, newer)}, []string{"is from a second etcd", ok}},
		"deltas":                  {[]string{"in/Full-0-100-1", older, "in/Incr-101-150-2.gz", gzipped(t, "[]")}, []string{"reach revision 150", ok}},
		"a newer one is sealed":   {[]string{"in/a", older, "in/b.age", "age-encryption.org/v1\n"}, []string{"cannot read in/b.age: it is encrypted with age", ok}},
		"an empty newer one":      {[]string{"in/a.db", older, "in/b.db", ""}, []string{"cannot read in/b.db: its content is empty", ok}},
		"cut after a snapshot":    {[]string{"in", tarred(t, "a", older, "b", newer)[:len(older)+20000]}, []string{"in:b: UNUSABLE", "opened in:a" + ok}},
		"cut after a bare db":     {[]string{"in", gzipped(t, tarred(t, "db", dbAt(t, 100))) + "garbage"}, []string{"error: in is damaged: its gzip data"}},
		"a bare db":               {[]string{"in", gzipped(t, dbAt(t, 100))}, []string{ok}},
		"padded gzip":             {[]string{"in", gzipped(t, older[:5000]) + gzipped(t, older[5000:]) + "\x00\x00\x00"}, []string{ok}},
		"a newline at the end":    {[]string{"in", older + "\n"}, []string{ok}},
		"damage and a newline":    {[]string{"in", flipped(older) + "\n"}, []string{"does not match its sha256"}},
		"a db at 4096 of a tar":   {[]string{"in", tarred(t, "x", strings.Repeat("x", 3072), "y", older)}, []string{ok}},
		"names that climb":        {[]string{"in", tarred(t, "../../../member/snap/db", dbAt(t, 100), "/etc/x", "x")}, []string{"opened in" + ok}},
		"zip":                     {[]string{"in", zipped(t, older, 0)}, []string{"opened in" + ok}},
		"larger than declared":    {[]string{"in", zipped(t, older, -1)}, []string{"is damaged: its zip data"}},
		"smaller than declared":   {[]string{"in", zipped(t, older, 1)}, []string{"is damaged: its zip data"}},
		"a terabyte":              {[]string{"in", zipped(t, older, 1<<40)}, []string{"larger than the limit of 64.0 GiB"}},
		"cut zip":                 {[]string{"in", zipped(t, older, 0)[:9000]}, []string{"is damaged: its zip data"}},
		"a zip at a db's end":     {[]string{"in", dbAt(t, 100) + zipped(t, flipped(newer), 0)}, []string{"opened in" + ok}},
		"encrypted":               {[]string{"in", gzipped(t, "Salted__12345678")}, []string{"encrypted with openssl", "decrypt it first"}},
		"SQLite":                  {[]string{"in", "SQLite format 3\x00"}, []string{"SQLite database", "docs.k3s.io"}},
		"SQLite in a directory":   {[]string{"in/state.db", "SQLite format 3\x00"}, []string{"in/state.db: it is a SQLite database"}},
		"Velero":                  {[]string{"in", gzipped(t, tarred(t, "metadata/version", "1"))}, []string{"velero:in"}},
		"other files":             {[]string{"in", tarred(t, "ca.crt", "x")}, []string{"contains no etcd snapshot"}},
		"compressed text":         {[]string{"in", gzipped(t, "Error: context deadline exceeded\n")}, []string{"its content is text"}},
		"unknown content":         {[]string{"in", gzipped(t, "\x01\x02 another program's format")}, []string{"error: cannot read in: its content is not an etcd db in any form"}},
		"destroyed pages":         {[]string{"in", gzipped(t, strings.Repeat("\x01", 8192)+older[8192:])}, []string{"error: in is damaged"}},
		"split archive":           {[]string{"in/s.tgz.aa", both[:len(both)/4], "in/s.tgz.ab", both[len(both)/4:]}, []string{"error: cannot read in/s.tgz.aa: it is the first part", "cat"}},
		"split snapshot":          {[]string{"in/s.001", older[:9000], "in/s.002", older[9000:]}, []string{"error: cannot read in/s.001: it is the first part"}},
		"rotated, not split":      {[]string{"in/s.1", older, "in/s.2", "\x00\x00"}, []string{"opened in/s.1" + ok}},
		"7z":                      {[]string{"in", "7z\xbc\xaf\x27\x1c"}, []string{"cannot inspect the 7z format"}},
	} {
		got := describe(t, c.files...)
		for _, want := range c.want {
			if !strings.Contains(got, want) {
				t.Errorf("%s: want %q in\n%s", name, want, got)
			}
		}
	}
}

func TestOnlyANewerFailedBackupCounts(t *testing.T) {
	sound := snapshotAt(t, 100)
	for name, c := range map[string]struct {
		content string
		counts  bool
	}{
		"etcd-2027-01-04.tar.gz":     {"", true},
		"etcd-2027-01-04.zip":        {strings.Repeat("\x00", 9999), true},
		"etcd-2027-01-04.tgz":        {gzipped(t, tarred(t, "pki/ca.key", "key")), true},
		"etcd-2027-01-04.db.gz":      {gzipped(t, "Error: context deadline exceeded\n"), true},
		"etcd-2027-01-04.db.zst":     {"", true},
		"latest.db":                  {"", true},
		"etcd-2027-01-04.log":        {"saved\n", false},
		"etcd-2027-01-03.tgz":        {gzipped(t, tarred(t, "pki/ca.key", "key")), false},
		"pki-2027-01-04.tgz":         {gzipped(t, tarred(t, "pki/ca.key", "key")), false},
		"etcd-2026-11-01.db.part":    {sound[:9000], false},
		"etcd-2026-11-01.db":         {"", false},
		"backup.log.2.gz":            {gzipped(t, ""), false},
		"._etcd-2027-01-03.db":       {"\x00\x05\x16\x07\x00\x02", false},
		"etcd-2027-01-04.db.age.txt": {"age-encryption.org/v1\n", false},
	} {
		dir := t.TempDir()
		must(t, os.WriteFile(dir+"/etcd-2027-01-03.db", []byte(sound), 0o600), os.WriteFile(dir+"/"+name, []byte(c.content), 0o600))
		for _, file := range []string{name, "etcd-2027-01-03.db"} {
			must(t, os.Chtimes(dir+"/"+file, time.Time{}, time.Date(2027, 1, 5, 0, 0, 0, 0, time.UTC)))
		}
		in, err := Open(t.Context(), dir, Options{ForRecovery: true})
		must(t, err)
		if got := len(in.DamagedOthers) > 0; got != c.counts {
			t.Errorf("%s: got the damage %v, want any: %t", name, in.DamagedOthers, c.counts)
		}
		in.Close()
	}
}

func TestTimeInName(t *testing.T) {
	for path, want := range map[string]string{
		"main/2027-01-03T11:47:00Z-000001/etcd.backup.gz": "2027-01-03 11:47:00",
		"snapshot_2027-01-03_114700.db":                   "2027-01-03 11:47:00",
		"Full-00000000-20210304-1798976820.gz":            "2027-01-03 11:47:00",
		"2026/etcd-20270103.tgz":                          "2027-01-03 00:00:00",
		"etcd-20991399.gz":                                "0001-01-01 00:00:00",
	} {
		if got := timeInName(path, time.Time{}).UTC().Format(time.DateTime); got != want {
			t.Errorf("%s: got %s, want %s", path, got, want)
		}
	}
}

func TestExtractionKeepsTheReserve(t *testing.T) {
	scratch := t.TempDir()
	space, err := diskspace.Of(scratch)
	must(t, err)
	s := newSearch("in", Options{Scratch: scratch}).scratch
	_, err = s.newDir()
	must(t, err)
	defer s.close()
	if err := s.checkRoom(0, space.Free-space.Reserve/2); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("got %v, want a refusal to use the reserve of %d bytes", err, space.Reserve)
	}
}

// cancelAtEnd cancels a context instead of returning more data, and then blocks like an idle pipe.
type cancelAtEnd struct {
	cancel func()
	done   <-chan struct{}
}

func (c cancelAtEnd) Read([]byte) (int, error) {
	c.cancel()
	<-c.done
	return 0, io.EOF
}

func TestAnInterruptLeavesNothing(t *testing.T) {
	scratch := t.TempDir()
	ctx, cancel := context.WithCancel(t.Context())
	stdin := io.MultiReader(strings.NewReader(dbAt(t, 100)), bytes.NewReader(make([]byte, 3<<20)), cancelAtEnd{cancel, t.Context().Done()})
	_, err := Open(ctx, StandardInput, Options{Scratch: scratch, Stdin: stdin})
	if left, _ := os.ReadDir(scratch); !errors.Is(err, context.Canceled) || len(left) > 0 {
		t.Errorf("got %v and left %v, want %v and no file", err, left, context.Canceled)
	}
}

func TestAnEndlessDeviceIsRefused(t *testing.T) {
	if _, err := Open(t.Context(), "/dev/zero", Options{}); err == nil || !strings.Contains(err.Error(), "not an etcd db") {
		t.Errorf("got %v, want a refusal", err)
	}
}

func FuzzOpen(f *testing.F) {
	db := dbAt(f, 100)[:8192]
	for _, seed := range []string{gzipped(f, db), zipped(f, db, 0), tarred(f, "a/member/snap/db", db, "b.gz", gzipped(f, db)), "SQLite format 3\x00"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, content []byte) { describe(t, "in", string(content)) })
}
