package snapshots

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

// inspectArchive checks whether a file that is not a db is an archive, and searches it for a snapshot.
// A snapshot that is or may be inside is reported as unread, because its contents have not been
// checked. It returns the last commit of the db in the archive, if there is one.
func inspectArchive(ctx context.Context, s *cluster.SnapshotFacts) (commit string) {
	var layers []string
	var written time.Time
	kind, err := archive.Walk(ctx, s.Path, func(f archive.File, r *bufio.Reader) error {
		head, _ := r.Peek(archive.HeadSize)
		id, isDB := datadir.LastCommitID(head)
		if !isDB {
			return nil
		}
		commit, layers, written = id, f.In, f.Modified
		return archive.ErrStop
	})
	switch {
	case kind == "":
		return ""
	case commit == "" && (err == nil || nameSuggestsOtherContent(s.Path)):
		s.Packed, s.DB = kind, cluster.Unknown[cluster.DB]("it is a %s archive that contains no db", kind)
		return ""
	case commit == "":
		s.DB = cluster.Unknown[cluster.DB]("it is a %s archive that cannot be read: %v", kind, err)
		layers = []string{kind}
	default:
		s.DB = cluster.Unknown[cluster.DB]("it is a %s archive", kind)
	}
	s.Packed, s.Trailer, s.Damage = strings.Join(layers, " + "), "", nil
	s.Unpack = archive.Command(s.Path, kind, slices.Contains(layers, "tar") || strings.Contains(strings.ToLower(s.Path), ".tar") || strings.HasSuffix(s.Path, "tgz"))
	if !written.IsZero() && written.Add(2*time.Second).Before(s.Modified) { // archives round modification times down
		s.Modified = written
	}
	return commit
}

// nameSuggestsOtherContent reports whether an archive's name indicates something other than a snapshot.
func nameSuggestsOtherContent(file string) bool {
	name := strings.ToLower(filepath.Base(file))
	has := func(parts ...string) bool {
		return slices.ContainsFunc(parts, func(p string) bool { return strings.Contains(name, p) })
	}
	return has("pki", "cert", "key", "secret", "manifest", "conf", "log") && !has(".db", "snap")
}

// commitOf identifies the last commit of a db that is stored in one file or in several pieces. It
// returns "" if the db is unreadable.
func commitOf(paths ...string) string {
	commit, _ := datadir.LastCommitID(headOf(paths...))
	return commit
}

// headOf returns the first bytes of the concatenated files, as far as they can be read.
func headOf(paths ...string) (head []byte) {
	for _, path := range paths {
		f, err := os.Open(path)
		if err != nil {
			break
		}
		b, err := io.ReadAll(io.LimitReader(f, int64(archive.HeadSize-len(head))))
		_ = f.Close()
		head = append(head, b...)
		if err != nil || len(head) == archive.HeadSize {
			break
		}
	}
	return head
}
