package snapshots

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/archive"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/etcd/opener"
)

// peekArchive looks into a file if it is an archive. A snapshot that is or may be inside is reported as
// unread, because its contents have not been checked. mayHaveDB is false for any other file.
func peekArchive(ctx context.Context, s *cluster.SnapshotFacts) (p opener.Packed, mayHaveDB bool) {
	ctx, cancel := context.WithTimeout(ctx, fileProbeTimeout/2) // a slow decompression is no hung disk
	defer cancel()
	if p = opener.Peek(ctx, s.Path, s.Modified); len(p.Layers) == 0 {
		return p, false
	}
	kind := p.Layers[0]
	s.Packed, s.Damage = strings.Join(p.Layers, " + "), nil
	switch {
	case p.HasDB:
		s.DB = cluster.Unknown[cluster.DB]("it is a %s archive", kind)
	case p.Err == nil || nameSuggestsOtherContent(s.Path):
		s.DB, s.Trailer = cluster.Unknown[cluster.DB]("it is a %s archive that contains no db", kind), cluster.TrailerMissing
		return p, false
	default:
		s.DB = cluster.Unknown[cluster.DB]("it is a %s archive that cannot be read: %v", kind, p.Err)
	}
	s.Trailer = ""
	s.Unpack = archive.Command(s.Path, kind, slices.Contains(p.Layers, "tar") || strings.Contains(strings.ToLower(s.Path), ".tar") || strings.HasSuffix(s.Path, "tgz"))
	if !p.Saved.IsZero() {
		s.Modified = p.Saved
	}
	return p, true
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
