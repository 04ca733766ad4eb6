package datadir

import (
	"cmp"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// LogFile is one file of a member's log.
type LogFile struct {
	Path string
	// Seq numbers the files; Index is the entry that was next when this one began.
	Seq, Index uint64
}

// LogFiles lists a log's files in their order. The first folder is etcd's own and must
// hold some; the others add older ones, which etcd has purged.
func LogFiles(dirs ...string) ([]LogFile, error) {
	var all []LogFile
	for i, dir := range dirs {
		names, err := segmentNames(dir)
		if err != nil && (i == 0 || !errors.Is(err, fs.ErrNotExist)) {
			return nil, err
		}
		if i == 0 && len(names) == 0 {
			return nil, i18n.Errorf("%s holds no WAL file", dir)
		}
		for _, n := range names {
			if i == 0 || n.seq < all[0].Seq {
				all = append(all, LogFile{filepath.Join(dir, n.name), n.seq, n.index})
			}
		}
	}
	slices.SortFunc(all, func(a, b LogFile) int { return cmp.Compare(a.Seq, b.Seq) })
	return all, nil
}
