package pitr

import (
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// Stretch is a gapless part of the log, from a backup to its end.
type Stretch struct {
	Reach
	// Base has the data on which the first writes were made. It may already include some of them.
	Base backup.Candidate

	log     *Log
	inRange logRange
}

// Stretches returns the parts of the log with the writes since a time, oldest first.
func (l *Log) Stretches(since time.Time) (all []Stretch) {
	for _, s := range slices.Backward(l.ranges()) {
		base := s.bases[len(s.bases)-1]
		if i := slices.IndexFunc(s.bases, func(c backup.Candidate) bool { return since.Sub(c.Created) > time.Minute }); i >= 0 {
			base = s.bases[i]
		}
		if end := s.segments().Furthest().Latest; !end.Before(since) {
			all = append(all, Stretch{Reach{s.Timeline, base.Created, end}, base, l, s})
		}
	}
	return all
}

// LastEntry returns the index and the digest of the stretch's last entry.
func (s Stretch) LastEntry(ctx context.Context) (index uint64, sum string, _ error) {
	headers, err := s.inRange.Headers(ctx, s.inRange.Last)
	if err != nil {
		return 0, "", err
	}
	return headers[0].Last, headers[0].Sum, nil
}

// Each visits all writes of the stretch, as Log.Changes does. It stops at the first error or damage.
func (s Stretch) Each(ctx context.Context, visit func(Change) error) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var failed error
	err := s.log.visitSpan(ctx, s.inRange, raftlog.Span{First: s.Base.Index() + 1, Last: s.inRange.Last}, func(c Change) {
		if failed == nil {
			failed = visit(c)
		} else {
			stop()
		}
	})
	if failed != nil {
		return failed
	}
	return err
}
