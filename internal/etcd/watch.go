package etcd

import (
	"context"
	"errors"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// WatchState is how a member responds to a watch from an old revision.
type WatchState string

// The possible responses.
const (
	// WatchCompacted means that the watch was rejected, so the client knows that it missed events and
	// lists again. This is what makes a restored cluster safe for its clients.
	WatchCompacted WatchState = "compacted"
	// WatchOpen means that the watch was accepted. A client from before a restore would silently miss
	// changes.
	WatchOpen WatchState = "open"
)

// WatchFrom starts a watch from rev and returns how the member responds. For WatchCompacted, it also
// returns the compaction revision.
func (c *Client) WatchFrom(ctx context.Context, rev int64) (WatchState, int64, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	w := c.etcd.Watch(ctx, "/salvor/health", clientv3.WithRev(rev), clientv3.WithCreatedNotify())
	// A lack of events proves nothing until etcd has synced every watch on the stream, and only then
	// does it respond to a progress request.
	progressTicker := time.NewTicker(100 * time.Millisecond)
	defer progressTicker.Stop()
	created := false
	for {
		select {
		case r, ok := <-w:
			switch {
			case !ok:
				return "", 0, i18n.Errorf("watch from revision %d: %w", rev, errNoAnswer(ctx))
			case r.CompactRevision != 0:
				return WatchCompacted, r.CompactRevision, nil
			case r.Err() != nil:
				return "", 0, wrapError(i18n.Textf("watch from revision %d", rev), r.Err())
			case r.Created && rev > r.Header.Revision:
				return WatchOpen, 0, nil // a future revision is not compacted, and gets no progress notification
			case r.Created:
				created = true
			case r.IsProgressNotify() || len(r.Events) > 0:
				// Old members send progress before they cancel a compacted watch (see watchRange).
				if compacted, _ := c.isCompacted(ctx, rev); !compacted {
					return WatchOpen, 0, nil
				}
			}
		case <-progressTicker.C:
			if created {
				if err := c.etcd.RequestProgress(ctx); err != nil {
					return "", 0, wrapError(i18n.Textf("watch from revision %d", rev), err)
				}
			}
		case <-ctx.Done():
			return "", 0, i18n.Errorf("watch from revision %d: %w", rev, errNoAnswer(ctx))
		}
	}
}

// errNoAnswer explains why a watch ended early: ctx is done, or the member closed the watch.
func errNoAnswer(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return clientError{err}
	}
	return i18n.Errorf("the member closed the watch without an error")
}

// PutAndWatch writes a key that expires after ttl, waits for a watch on this member to deliver the
// write, and returns its revision.
func (c *Client) PutAndWatch(ctx context.Context, key, value string, ttl time.Duration) (int64, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	what := i18n.Textf("write and watch %s", key)
	lease, err := c.etcd.Grant(ctx, int64(ttl/time.Second))
	if err != nil {
		return 0, wrapError(what, err)
	}
	w := c.etcd.Watch(ctx, key, clientv3.WithCreatedNotify())
	if r, ok := <-w; !ok || r.Err() != nil {
		return 0, i18n.Errorf("%s: %w", what, errors.Join(clientError{errNoAnswer(ctx)}, r.Err()))
	}
	put, err := c.etcd.Put(ctx, key, value, clientv3.WithLease(lease.ID))
	if err != nil {
		return 0, wrapError(what, err)
	}
	for r := range w {
		if r.Err() != nil {
			return 0, wrapError(what, r.Err())
		}
		for _, e := range r.Events {
			if e.Kv.ModRevision == put.Header.Revision && string(e.Kv.Value) == value {
				return put.Header.Revision, nil
			}
		}
	}
	return 0, i18n.Errorf("%s: the watch did not deliver the write: %w", what, errNoAnswer(ctx))
}
