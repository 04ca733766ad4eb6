package observe

import (
	"bufio"
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/archive"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// unpack names how a file is packed that is no db, and looks for a snapshot in it.
// One that is there, or may be, is as good as unread: nobody has seen what it holds.
// The commit is that of the db in it, where there is one.
func unpack(ctx context.Context, s *cluster.SnapshotFacts) (commit string) {
	var in []string
	var written time.Time
	kind, err := archive.Walk(ctx, s.Path, func(f archive.File, r *bufio.Reader) error {
		head, _ := r.Peek(archive.HeadSize)
		mark, is := datadir.Commit(head)
		if !is {
			return nil
		}
		commit, in, written = mark, f.In, f.Modified
		return archive.ErrStop
	})
	switch {
	case kind == "":
		return ""
	case commit == "" && (err == nil || tellsOther(s.Path)):
		s.Packed, s.DB = kind, cluster.Unknown[cluster.DB]("it is packed with %s, and no db is in it", kind)
		return ""
	case commit == "":
		s.DB = cluster.Unknown[cluster.DB]("it is packed with %s: %v", kind, err)
		in = []string{kind}
	default:
		s.DB = cluster.Unknown[cluster.DB]("it is packed with %s", kind)
	}
	s.Packed, s.Trailer, s.Damage = strings.Join(in, " + "), "", nil
	s.Unpack = archive.Command(s.Path, kind, slices.Contains(in, "tar") || strings.Contains(strings.ToLower(s.Path), ".tar") || strings.HasSuffix(s.Path, "tgz"))
	if !written.IsZero() && written.Add(2*time.Second).Before(s.Modified) { // archives round their times down
		s.Modified = written
	}
	return commit
}

// tellsOther tells by its name that what could not be looked into is something else
// than a snapshot.
func tellsOther(file string) bool {
	name := strings.ToLower(filepath.Base(file))
	has := func(parts ...string) bool {
		return slices.ContainsFunc(parts, func(p string) bool { return strings.Contains(name, p) })
	}
	return has("pki", "cert", "key", "secret", "manifest", "conf", "log") && !has(".db", "snap")
}

// commitOf names the last commit of a db that lies in one file or in pieces; empty when it
// cannot be read.
func commitOf(paths ...string) string {
	commit, _ := datadir.Commit(headOf(paths...))
	return commit
}

// headOf is the beginning of files, one after the other, as far as it can be read.
func headOf(paths ...string) (head []byte) {
	for _, path := range paths {
		f, err := os.Open(path)
		if err != nil {
			break
		}
		b, err := io.ReadAll(io.LimitReader(f, int64(archive.HeadSize-len(head))))
		_ = f.Close()
		if head = append(head, b...); err != nil || len(head) == archive.HeadSize {
			break
		}
	}
	return head
}
