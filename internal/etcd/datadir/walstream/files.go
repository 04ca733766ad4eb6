package walstream

import (
	"cmp"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wal"
)

// File is one segment file of a member's WAL.
type File struct {
	Path string
	// Seq is the file's sequence number, and Index the next raft index when the file was created.
	Seq, Index uint64
}

// Files lists the files of a WAL in order. The first directory is etcd's own and must not be empty.
// The others contribute older files that etcd has purged.
func Files(dirs ...string) ([]File, error) {
	var all []File
	for i, dir := range dirs {
		names, err := wal.SegmentNames(dir)
		if err != nil && (i == 0 || !errors.Is(err, fs.ErrNotExist)) {
			return nil, err
		}
		if i == 0 && len(names) == 0 {
			return nil, i18n.Errorf("%s contains no WAL files", dir)
		}
		for _, n := range names {
			if i == 0 || n.Seq < all[0].Seq {
				all = append(all, File{filepath.Join(dir, n.Name), n.Seq, n.Index})
			}
		}
	}
	slices.SortFunc(all, func(a, b File) int { return cmp.Compare(a.Seq, b.Seq) })
	return all, nil
}
