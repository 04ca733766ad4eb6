package datadir

import "context"

// EntryLocation is the position of an entry in a WAL, for tests that damage it.
type EntryLocation struct {
	Index, Term uint64
	File        string
	From, To    int64
}

// EntryLocations returns the locations of the entries in an intact WAL.
func EntryLocations(ctx context.Context, walDir string) ([]EntryLocation, error) {
	l, err := readWAL(ctx, walDir, false)
	if err != nil {
		return nil, err
	}
	var all []EntryLocation
	t, _ := l.Around(0)
	err = t.each(ctx, func(e entryRef, _ rawEntry) error {
		all = append(all, EntryLocation{e.index, e.term, l.segments[e.segment].Name, int64(e.off), int64(e.off) + int64(e.size)})
		return nil
	})
	return all, err
}
