package datadir

import (
	"context"

	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wal"
)

// EntryLocation is the position of an entry in a WAL, for tests that damage it.
type EntryLocation struct {
	Index, Term uint64
	File        string
	From, To    int64
}

// EntryLocations returns the locations of the entries in an intact WAL.
func EntryLocations(ctx context.Context, walDir string) ([]EntryLocation, error) {
	l, err := wal.Read(ctx, walDir, false)
	if err != nil {
		return nil, err
	}
	var all []EntryLocation
	t, _ := l.Around(0)
	err = t.Each(ctx, func(e wal.Ref, _ wal.Entry) error {
		all = append(all, EntryLocation{e.Index, e.Term, l.Segments[e.Segment].Name, int64(e.Offset), int64(e.Offset) + int64(e.Size)})
		return nil
	})
	return all, err
}
