package pitr

import (
	"context"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// beforeDeletion makes the moment before the last deletion of an object began. That is
// not where its key goes: a namespace is marked first, then emptied, and removed last.
// The log is searched from its end, ever further back, and the image has to show the
// object untouched.
func (l *Log) beforeDeletion(ctx context.Context, key, dir string) (Image, error) {
	for _, s := range l.stretches() {
		tried, end := s.Last+1, s.segments().Furthest().Latest
		for back, span := time.Hour, (raftlog.Span{}); span.First != s.First; back *= 6 {
			span = s.between(end.Add(-back), time.Time{})
			starts, err := l.deletions(ctx, s, span, key)
			if err != nil {
				return Image{}, err
			}
			for _, index := range slices.Backward(starts) {
				if index >= tried {
					continue
				}
				tried = index
				img, err := l.build(ctx, goal{in: s, index: index - 1}, dir)
				if err != nil {
					return img, err
				}
				if ok, err := untouched(ctx, img.Image, key); ok || err != nil {
					return img, err
				}
			}
		}
		if tried <= s.Last {
			return Image{}, i18n.Errorf("the deletion of %s began earlier: %w", key, l.outOfReach())
		}
	}
	return Image{}, i18n.Errorf("no deletion of %s is in the log: %w", key, l.outOfReach())
}

// deletions lists the entries with which deletions of a key seem to begin.
func (l *Log) deletions(ctx context.Context, s stretch, span raftlog.Span, key string) (starts []uint64, err error) {
	deleting := false
	err = l.changes(ctx, s, span, func(c Change) {
		if !c.Covers(key) {
			return
		}
		was := deleting
		if deleting = c.Deletes(); deleting && !was {
			starts = append(starts, c.Index)
		}
	})
	if len(starts) > 0 && !deleting {
		l.remark("careful: %s was made again after its last deletion in the log; one that came later still was not shipped", key)
	}
	return starts, err
}

// untouched tells whether an image holds an object that is not being deleted.
func untouched(ctx context.Context, image, key string) (ok bool, err error) {
	err = datadir.Each(ctx, image, 0, func(kv *mvccpb.KeyValue) error {
		if string(kv.Key) != key {
			return nil
		}
		simple := strings.HasPrefix(key, kube.Root+"secrets/") || strings.HasPrefix(key, kube.Root+"configmaps/")
		if kube.IsEncrypted(kv.Value) && !simple {
			return i18n.Errorf("%s is encrypted at rest, so the log does not show when its deletion began: choose a time or a revision from `salvor timeline`", key)
		}
		ok = !Change{Write: datadir.Write{Key: kv.Key, Value: kv.Value}}.Deletes()
		return nil
	})
	return ok, err
}
