package datadir_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/google/go-cmp/cmp"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// streamOfFile returns a stream with the contents of a file.
func streamOfFile(t *testing.T, path string) datadir.SnapshotStream {
	t.Helper()
	b := must(os.ReadFile(path))(t)
	return streamOf(b, func(r io.Reader) io.Reader { return r })
}

// streamOf returns a stream of b that is read through the given wrapper.
func streamOf(b []byte, through func(io.Reader) io.Reader) datadir.SnapshotStream {
	sum := sha256.Sum256(b)
	return datadir.SnapshotStream{Name: "the stream", Size: int64(len(b)), SHA256: hex.EncodeToString(sum[:]),
		Open: func(context.Context) (io.ReadCloser, error) {
			return io.NopCloser(through(struct{ io.Reader }{bytes.NewReader(b)})), nil
		}}
}

// restoreStream checks that restoring a snapshot from a stream has the same result as from a file.
func (c crashed) restoreStream(t *testing.T) {
	root := t.TempDir()
	b := must(os.ReadFile(c.saved))(t)
	for name, compact := range map[string]bool{"full": false, "compact": true} {
		o := options(c.saved, filepath.Join(root, name+".file"))
		o.Compact, o.BumpRevision, o.MarkCompacted = compact, 1000, true
		want := must(datadir.Restore(t.Context(), o, nil))(t)
		for way, through := range map[string]func(io.Reader) io.Reader{
			"halves": iotest.HalfReader, "at once": func(r io.Reader) io.Reader { return r }, "error late": iotest.DataErrReader,
		} {
			o.Members[0].Dir = filepath.Join(root, name+" "+way)
			var last [2]int64
			got := must(datadir.RestoreStream(t.Context(), o, streamOf(b, through), func(done, total int64) { last = [2]int64{done, total} }))(t)
			want.Members[0].Dir = o.Members[0].Dir
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("%s, %s: %s", name, way, diff)
			}
			if last[0] != last[1] || last[0] == 0 {
				t.Errorf("progress ended at %d of %d, want it complete", last[0], last[1])
			}
			if !bytes.Equal(must(os.ReadFile(dbOf(o.Members[0].Dir)))(t), must(os.ReadFile(dbOf(filepath.Join(root, name+".file"))))(t)) {
				t.Errorf("%s, %s: the db differs from the one restored from the file", name, way)
			}
			if diff := cmp.Diff(raftFiles(t, filepath.Join(root, name+".file")), raftFiles(t, o.Members[0].Dir)); diff != "" {
				t.Errorf("%s, %s: the WAL differs: %s", name, way, diff)
			}
			if left := must(filepath.Glob(filepath.Join(o.Members[0].Dir, "*")))(t); len(left) != 1 {
				t.Errorf("%s, %s: the data dir contains %v, want only member", name, way, left)
			}
		}
	}
}

// restoreBadStream checks that a stream with unexpected contents fails and leaves no files behind.
func (c crashed) restoreBadStream(t *testing.T) {
	root := t.TempDir()
	b := must(os.ReadFile(c.saved))(t)
	same := func(r io.Reader) io.Reader { return r }
	flipped := bytes.Clone(b)
	flipped[len(b)/2] ^= 1
	broken := errors.New("connection lost")
	noDB := bytes.Repeat([]byte{1, 2, 3, 4, 5, 6, 7, 8}, 2048)
	sum := sha256.Sum256(noDB)
	as := func(with []byte) datadir.SnapshotStream {
		a := streamOf(with, same)
		a.Size, a.SHA256 = streamOf(b, same).Size, streamOf(b, same).SHA256
		return a
	}
	before := treeState(t, root)
	for name, x := range map[string]struct {
		a    datadir.SnapshotStream
		want string
		is   error
	}{
		"flipped byte":                     {a: as(flipped), is: datadir.ErrStreamMismatch},
		"too short":                        {a: as(b[:len(b)-100]), is: datadir.ErrStreamMismatch},
		"nothing":                          {a: as(nil), is: datadir.ErrStreamMismatch},
		"too long":                         {a: as(append(bytes.Clone(b), 0)), is: datadir.ErrStreamMismatch},
		"expected checksum, wrong trailer": {a: streamOf(flipped, same), want: "trailer"},
		"no trailer":                       {a: streamOf(b[:len(b)-32], same), want: "trailer"},
		"no db":                            {a: streamOf(append(noDB, sum[:]...), same), want: "neither meta page"},
		"breaks": {a: streamOf(b, func(r io.Reader) io.Reader {
			return io.MultiReader(io.LimitReader(r, int64(len(b)/2)), iotest.ErrReader(broken))
		}), is: broken},
		"fails to open": {a: datadir.SnapshotStream{Name: "x", Size: int64(len(b)), Open: func(context.Context) (io.ReadCloser, error) { return nil, broken }}, is: broken},
	} {
		for _, compact := range []bool{false, true} {
			o := options("", filepath.Join(root, "new"))
			o.Compact = compact
			_, err := datadir.RestoreStream(t.Context(), o, x.a, nil)
			if err == nil || x.is != nil && !errors.Is(err, x.is) || !strings.Contains(err.Error(), x.want) {
				t.Errorf("%s: got error %v, want one that contains %q and wraps %v", name, err, x.want, x.is)
			}
			if diff := cmp.Diff(before, treeState(t, root)); diff != "" {
				t.Fatalf("%s: files were left behind: %s", name, diff)
			}
		}
	}
}
