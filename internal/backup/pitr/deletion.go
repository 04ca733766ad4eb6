package pitr

import (
	"context"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/etcd/datadir/walstream"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/vault/replay"
)

// beforeDeletion builds the image just before the last deletion of an object began. That is earlier
// than the removal of its key: a namespace, for example, is first marked, then emptied, and removed
// last. The log is searched backwards in growing windows, and an image is accepted only if it has
// the object and the object is not being deleted. The search starts at until, if that is set.
func (l *Log) beforeDeletion(ctx context.Context, key string, until time.Time, dir string) (Image, error) {
	for _, s := range l.ranges() {
		tried, end := s.Last+1, s.segments().Furthest().Latest
		if !until.IsZero() && until.Before(end) {
			end = until
		}
		for window, span := time.Hour, (raftlog.Span{}); span.First != s.First; window *= 6 { // until the window covers the range
			span = s.between(end.Add(-window), time.Time{})
			span.Last = min(span.Last, s.between(time.Time{}, until).Last)
			starts, err := l.deletionStarts(ctx, s, span, key, until)
			if err != nil {
				return Image{}, err
			}
			for _, index := range slices.Backward(starts) {
				if index >= tried {
					continue
				}
				tried = index
				img, err := l.replayToGoal(ctx, goal{replay.Goal{Index: index - 1}, s}, dir)
				if err != nil {
					return img, err
				}
				if ok, err := l.hasLiveObject(ctx, img.Image, key, !until.IsZero()); ok || err != nil {
					return img, err
				}
			}
		}
		if tried <= s.Last {
			return Image{}, i18n.Errorf("the deletion of %s began before the start of the log: %w", key, l.outOfRange())
		}
	}
	return Image{}, i18n.Errorf("no deletion of %s is in the log: %w", key, l.outOfRange())
}

// deletionStarts returns the entries at which a deletion of key appears to begin.
func (l *Log) deletionStarts(ctx context.Context, s logRange, span raftlog.Span, key string, until time.Time) (starts []uint64, err error) {
	deleting := false
	err = l.visitSpan(ctx, s, span, func(c Change) {
		if !c.Covers(key) || c.after(until) {
			return
		}
		was := deleting
		deleting = c.Deletes()
		if deleting && !was {
			starts = append(starts, c.Index)
		}
	})
	if len(starts) > 0 && !deleting && until.IsZero() {
		l.remark("warning: %s was recreated after its last deletion in the log; if it was deleted again since, that deletion was not shipped", key)
	}
	return starts, err
}

// hasLiveObject reports whether an image has the object and the object is not being deleted. If
// encryption hides that, it fails, or only warns if lenient is set.
func (l *Log) hasLiveObject(ctx context.Context, image, key string, lenient bool) (ok bool, err error) {
	err = datadir.Each(ctx, image, 0, func(kv *mvccpb.KeyValue) error {
		if string(kv.Key) != key {
			return nil
		}
		deletedAtOnce := strings.HasPrefix(key, kube.Root+"secrets/") || strings.HasPrefix(key, kube.Root+"configmaps/") // normally deleted in one step
		if kube.IsEncrypted(kv.Value) && !deletedAtOnce {
			if !lenient {
				return i18n.Errorf("%s is encrypted at rest, so the log does not show when its deletion began: choose a time or a revision from `salvor backup timeline`", key)
			}
			l.remark("%s is encrypted at rest, so this point is just before its removal. If it had finalizers, its deletion began earlier, and its contents or dependents may already be gone.", key)
		}
		ok = !Change{Write: walstream.Write{Key: kv.Key, Value: kv.Value}}.Deletes()
		return nil
	})
	return ok, err
}
