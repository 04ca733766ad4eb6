package raftlog

import (
	"context"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/vault/target"
)

const (
	// maxMerged limits the size of a merged segment, which is assembled in memory.
	maxMerged = 6 << 20
	// minutesInHour is how many Minute segments accumulate before they are merged.
	minutesInHour = 60
)

// Merge combines the small segments of one timeline on one target. Call it about once a minute.
// The small segments are deleted only after the merged one has been read back.
func (s *Store) Merge(ctx context.Context, all Segments) error {
	newest := all.Furthest() // leave this one unmerged: the next agent resumes from it
	all = all.Where(func(one Segment) bool { return !one.Damaged })
	groups := mergeGroups(all.Where(func(one Segment) bool { return one.Level == Shipped && one.Key != newest.Key }))
	minutes := mergeGroups(all.Where(func(one Segment) bool { return one.Level == Minute }))
	if n := len(minutes) - 1; n >= 0 && len(minutes[n]) < minutesInHour {
		minutes = minutes[:n] // the last group does not cover an hour yet
	}
	for _, g := range append(groups, minutes...) {
		if err := s.merge(ctx, g); err != nil {
			return err
		}
	}
	return nil
}

// mergeGroups splits segments into groups that have no gap and are small enough to merge.
func mergeGroups(all Segments) (groups []Segments) {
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

// merge stores the concatenation of a group as one segment of the next level, and deletes the group.
func (s *Store) merge(ctx context.Context, group Segments) error {
	merged := group[0]
	for _, one := range group[1:] {
		merged.Size, merged.Last = merged.Size+one.Size, max(merged.Last, one.Last)
		merged.widen(one.Earliest)
		merged.widen(one.Latest)
	}
	whole := make([]byte, 0, min(merged.Size, maxMerged))
	for _, one := range group {
		b := s.unmerged.take(one.location())
		if b == nil {
			var err error
			if b, _, err = s.fetch(ctx, one); err != nil {
				return err
			}
		}
		whole = append(whole, b...)
	}
	// A segment under object lock could not be deleted after another merge, so it is final.
	merged.Level++
	if s.usesObjectLock(merged.Target) || merged.Size > maxMerged/2 {
		merged.Level = Final
	}
	if err := s.put(ctx, merged, whole); err != nil {
		return err
	}
	for _, one := range group {
		if err := deleteSegment(ctx, one); errors.Is(err, target.ErrLocked) || errors.Is(err, target.ErrDenied) {
			s.replacements.Store(one.location(), Segments(nil)) // hide it, or it would be merged again every minute
		} else if err != nil {
			return err
		}
	}
	return nil
}

func deleteSegment(ctx context.Context, one Segment) error {
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	return one.Target.Delete(ctx, one.Key)
}

// Drop deletes the segments on a target that are older than before and not needed, oldest first,
// and returns how many it deleted. A segment must be old by both the agent's clock and the
// target's. Drop stops at the first segment under object lock.
func (s *Store) Drop(ctx context.Context, t target.Target, before time.Time, needed func(Segment) bool) (int, error) {
	listing, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	objects, err := t.List(listing, s.prefix())
	if err != nil {
		return 0, err
	}
	var old Segments
	for _, o := range objects {
		if one, ok := parseName(t, s.prefix(), o); ok && one.Latest.Before(before) && o.Modified.Before(before) && !needed(one) {
			old = append(old, one)
		}
	}
	old.sort()
	for n, one := range old {
		if err := deleteSegment(ctx, one); errors.Is(err, target.ErrLocked) {
			return n, nil
		} else if err != nil {
			return n, err
		}
	}
	return len(old), nil
}
