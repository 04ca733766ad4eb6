package raftlog

import (
	"context"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/vault/target"
)

const (
	// maxMerged bounds a merged segment, which is put together in memory.
	maxMerged = 6 << 20
	// minutesInHour is how many segments of level Minute wait for their merge.
	minutesInHour = 60
)

// Merge joins the small segments that one target holds of one timeline; it is meant to
// be called once a minute. Small ones go only when the merged one was read back there.
func (s *Store) Merge(ctx context.Context, all Segments) error {
	newest := all.Furthest() // it stays: the next agent goes on from it
	all = all.Where(func(one Segment) bool { return !one.Damaged })
	groups := rows(all.Where(func(one Segment) bool { return one.Level == Shipped && one.Key != newest.Key }))
	minutes := rows(all.Where(func(one Segment) bool { return one.Level == Minute }))
	if n := len(minutes) - 1; n >= 0 && len(minutes[n]) < minutesInHour {
		minutes = minutes[:n] // its hour goes on
	}
	for _, g := range append(groups, minutes...) {
		if err := s.merge(ctx, g); err != nil {
			return err
		}
	}
	return nil
}

// rows cuts segments into groups without a gap, each small enough to be merged.
func rows(all Segments) (groups []Segments) {
	var size int64
	var last uint64
	for _, one := range all {
		if len(groups) == 0 || one.First > last+1 || size+one.Size > maxMerged {
			groups, size, last = append(groups, nil), 0, 0
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], one)
		size, last = size+one.Size, max(last, one.Last)
	}
	return groups
}

func (s *Store) merge(ctx context.Context, group Segments) error {
	merged := group[0]
	for _, one := range group[1:] {
		merged.Size, merged.Last = merged.Size+one.Size, max(merged.Last, one.Last)
		merged.widen(one.Earliest)
		merged.widen(one.Latest)
	}
	whole := make([]byte, 0, min(merged.Size, maxMerged))
	for _, one := range group {
		b, _, err := s.fetch(ctx, one)
		if err != nil {
			return err
		}
		whole = append(whole, b...)
	}
	// What is locked could not be removed after another merge.
	if merged.Level++; s.locks(merged.Target) || merged.Size > maxMerged/2 {
		merged.Level = Final
	}
	if err := s.put(ctx, merged, whole); err != nil {
		return err
	}
	for _, one := range group {
		if err := remove(ctx, one); errors.Is(err, target.ErrLocked) || errors.Is(err, target.ErrDenied) {
			s.remains.Store(one.place(), Segments(nil)) // or it would be merged again every minute
		} else if err != nil {
			return err
		}
	}
	return nil
}

func remove(ctx context.Context, one Segment) error {
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	return one.Target.Delete(ctx, one.Key)
}

// Drop removes from a target the segments that are older than a time and not needed,
// the oldest first, and counts them. Both the agent's clock and the target's have to say
// that one is old. What is locked stays.
func (s *Store) Drop(ctx context.Context, t target.Target, before time.Time, needed func(Segment) bool) (int, error) {
	listing, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	objects, err := t.List(listing, s.folder())
	if err != nil {
		return 0, err
	}
	var old Segments
	for _, o := range objects {
		if one, ok := parseName(t, s.folder(), o); ok && one.Latest.Before(before) && o.Modified.Before(before) && !needed(one) {
			old = append(old, one)
		}
	}
	old.sort()
	for n, one := range old {
		if err := remove(ctx, one); errors.Is(err, target.ErrLocked) {
			return n, nil
		} else if err != nil {
			return n, err
		}
	}
	return len(old), nil
}
