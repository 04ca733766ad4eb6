package pitr

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// skipDamage reports whether err is about an entry that is damaged on every target that
// responds. If so, it removes the damaged entries from the log, which leaves a gap.
func (l *Log) skipDamage(err error) bool {
	e, ok := errors.AsType[*raftlog.EntryError](err)
	if !ok || !errors.Is(e, raftlog.ErrBad) {
		return false
	}
	holds := func(one raftlog.Segment) bool { return one.Timeline == e.Timeline && one.Has(e.Index) }
	if !slices.ContainsFunc(l.segments, holds) {
		return false // another attempt would fail in the same way
	}
	l.segments = l.store.Without(l.segments, e)
	return true
}

// ReadableEnd is End, but also verifies the log between the backup and the end, and stops before
// any damage. Once verifyCtx ends, the rest is assumed to be intact.
func (l *Log) ReadableEnd(ctx, verifyCtx context.Context) (End, error) {
	for {
		end, err := l.End(ctx)
		if err != nil {
			return end, err
		}
		for next := end.Base.Index(); next <= end.Index && err == nil && verifyCtx.Err() == nil; {
			var headers []raftlog.Header
			if headers, err = end.inRange.Headers(verifyCtx, next); err == nil {
				next = headers[len(headers)-1].Last + 1
			}
		}
		if !l.skipDamage(err) {
			return end, nil
		}
		l.remark("part of the log is damaged and cannot be replayed: %v", err)
	}
}

// imageDespiteDamage builds an image, and starts over whenever it runs into damage. The end
// of the log is then the last entry before the damage.
func (l *Log) imageDespiteDamage(ctx context.Context, m RecoveryPoint, dir string) (Image, error) {
	listed := l.ranges()
	var damage error
	img, err := l.buildImage(ctx, m, dir)
	for l.skipDamage(err) {
		l.remark("part of the log is damaged and cannot be replayed: %v", err)
		damage = cmp.Or(damage, err)
		img, err = l.buildImage(ctx, m, dir)
	}
	noLogLeft := errors.Is(err, ErrOutOfRange) || errors.Is(err, raftlog.ErrBad)
	if damage != nil && m.IsEnd() && noLogLeft {
		img, err = l.replayOnto(ctx, listed[0].bases[0], goal{}, dir) // the newest backup alone
	}
	img.Damage = damage
	return img, err
}
