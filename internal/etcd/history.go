package etcd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
)

// Change is one write in a member's revision history.
type Change struct {
	Key string
	// Revision is the revision of the write. Deleted is true if it deleted the key.
	Revision int64
	Deleted  bool
	// Value is the new value, and Created and Modified are the key's create and mod revisions. They
	// are zero for a deletion; use At to get the previous value.
	Value             []byte
	Created, Modified int64
}

// RevisionRange is the inclusive range of revisions that History read.
type RevisionRange struct {
	From, To int64
}

// History calls fn for every write from revision since to the member's current revision,
// oldest first. Compacted revisions are skipped. It needs no quorum. An error from fn stops
// it and is returned unchanged.
func (c *Client) History(ctx context.Context, since int64, fn func(Change) error) (RevisionRange, error) {
	status, err := c.Status(ctx)
	if err != nil {
		return RevisionRange{}, err
	}
	r := RevisionRange{From: max(since, 1), To: status.Revision}
	for r.From <= r.To && r.To > 1 { // an empty store is at revision 1
		// A revision that is itself the compaction point may have no event to wait for:
		// its deletions are dropped, and a restore raises the revision without a write.
		nothingLeft, err := c.isCompacted(ctx, r.To-1)
		if err != nil || nothingLeft {
			return RevisionRange{From: r.To, To: r.To}, err
		}
		oldestRemaining, err := c.watchRange(ctx, r, hasOrderedProgress(status.Version), fn)
		if err != nil || oldestRemaining == 0 {
			return r, err
		}
		r.From = oldestRemaining
	}
	return r, nil
}

// OldestRevision returns the oldest revision that the member can still read, given its current one. It needs no quorum.
// A watch would tell too, but makes etcd load all of its history into memory.
func (c *Client) OldestRevision(ctx context.Context, current int64) (int64, error) {
	low, high := int64(1), current
	for low < high {
		middle := low + (high-low)/2
		switch compacted, err := c.isCompacted(ctx, middle); {
		case err != nil:
			return 0, err
		case compacted:
			low = middle + 1
		default:
			high = middle
		}
	}
	return low, nil
}

// etcd sends a watcher that is behind at most watchBatch revisions in each round, but reads all later revisions
// for that, and blocks writes meanwhile (server/storage/mvcc/watchable_store.go, syncWatchers). Watchers share that
// read, so History uses parallelWatches of them. It holds their batches in memory, so there are few.
const watchBatch, parallelWatches = 1000, 8

// watchRange passes the writes in r to fn. If some are compacted, it returns the oldest revision that remains.
func (c *Client) watchRange(ctx context.Context, r RevisionRange, useProgress bool, fn func(Change) error) (compacted int64, err error) {
	for next := r.From; next <= r.To; {
		var starts []int64
		for from := next; from <= r.To && len(starts) < parallelWatches; from += watchBatch {
			starts = append(starts, from)
		}
		for i, b := range wait.Parallel(starts, func(from int64) batch { return c.firstBatch(ctx, from, useProgress) }) {
			if starts[i] > next {
				break // the batch before it was short
			}
			if b.err != nil || b.compacted > next {
				return b.compacted, b.err
			}
			if err := b.each(RevisionRange{next, r.To}, fn); err != nil {
				return 0, err
			}
			next = max(next, b.last+1)
		}
	}
	return 0, nil
}

// batch is the first response to a watch.
type batch struct {
	// events are all the writes up to the revision last. One revision is never split across responses.
	events          []*clientv3.Event
	last, compacted int64
	err             error
}

// each calls fn for the batch's writes in r. Batches overlap where a restore has raised the revision.
func (b batch) each(r RevisionRange, fn func(Change) error) error {
	for _, e := range b.events {
		if e.Kv.ModRevision < r.From || e.Kv.ModRevision > r.To {
			continue
		}
		if err := fn(changeOf(e)); err != nil {
			return err
		}
	}
	return nil
}

// firstBatch returns the first writes from a revision on.
//
// It watches all keys without a filter, so that every revision has an event. One that a restore
// has raised has none, so a progress notification counts too, if useProgress is set.
func (c *Client) firstBatch(ctx context.Context, from int64, useProgress bool) batch {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watcher := clientv3.NewWatcher(c.etcd) // a notification goes to all watches of a stream, so it needs its own
	defer watcher.Close()
	what := i18n.Textf("read the history from revision %d", from)
	responses := watcher.Watch(ctx, "", clientv3.WithPrefix(), clientv3.WithRev(from), clientv3.WithFragment())
	if useProgress {
		go requestProgress(ctx, watcher)
	}
	for response := range responses {
		switch n := len(response.Events); {
		case response.CompactRevision != 0:
			return batch{compacted: response.CompactRevision}
		case response.Err() != nil:
			return batch{err: wrapError(what, response.Err())}
		case n > 0:
			return batch{events: response.Events, last: response.Events[n-1].Kv.ModRevision}
		case useProgress && response.IsProgressNotify() && response.Header.Revision >= from:
			return batch{last: response.Header.Revision}
		}
	}
	return batch{err: i18n.Errorf("%s: %w", what, errNoAnswer(ctx))}
}

// hasOrderedProgress reports whether an etcd version sends a progress notification only after all
// pending events. See https://github.com/etcd-io/etcd/issues/15220 and
// https://github.com/etcd-io/etcd/issues/17507.
func hasOrderedProgress(version string) bool {
	var major, minor, patch int
	if _, err := fmt.Sscanf(version, "%d.%d.%d", &major, &minor, &patch); err != nil || major < 3 {
		return false
	}
	return major > 3 || minor > 5 || minor == 5 && patch >= 13 || minor == 4 && patch >= 31
}

// requestProgress asks for progress notifications until ctx ends. etcd ignores the request
// while a watcher is catching up.
func requestProgress(ctx context.Context, watcher clientv3.Watcher) {
	tick := time.NewTicker(500 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			_ = watcher.RequestProgress(ctx) // the watch reports a broken stream
		}
	}
}

func changeOf(e *clientv3.Event) Change {
	out := Change{Key: string(e.Kv.Key), Revision: e.Kv.ModRevision, Deleted: e.Type == clientv3.EventTypeDelete}
	if !out.Deleted {
		out.Value, out.Created, out.Modified = e.Kv.Value, e.Kv.CreateRevision, e.Kv.ModRevision
	}
	return out
}

// isCompacted reports whether rev is older than the member's compaction point.
func (c *Client) isCompacted(ctx context.Context, rev int64) (bool, error) {
	_, _, err := c.At(ctx, "/salvor/health", rev)
	if errors.Is(err, ErrCompacted) {
		return true, nil
	}
	return false, err
}

// At returns the last write of key at or before rev, and whether the key existed then. It returns
// ErrCompacted if rev has been compacted.
func (c *Client) At(ctx context.Context, key string, rev int64) (Change, bool, error) {
	r, err := c.etcd.Get(ctx, key, clientv3.WithRev(rev), clientv3.WithSerializable())
	switch {
	case isEtcdError(err, rpctypes.ErrGRPCCompacted):
		return Change{}, false, i18n.Errorf("read %s at revision %d: %w", key, rev, ErrCompacted)
	case err != nil:
		return Change{}, false, wrapError(i18n.Textf("read %s at revision %d", key, rev), err)
	case len(r.Kvs) == 0:
		return Change{}, false, nil
	}
	kv := r.Kvs[0]
	return Change{Key: key, Revision: kv.ModRevision, Value: kv.Value, Created: kv.CreateRevision, Modified: kv.ModRevision}, true, nil
}

// KeyAt is a key at a revision.
type KeyAt struct {
	Key      string
	Revision int64
}

// AtEach is At for several keys at once, and fails if one of them cannot be read. A key that did not exist has the zero
// Change. It sends no transaction, because etcd 3.5 before 3.5.7 can crash if a read-only one is canceled.
func (c *Client) AtEach(ctx context.Context, keys []KeyAt) (map[KeyAt]Change, error) {
	found := make([]Change, len(keys))
	var reads errgroup.Group
	for i, k := range keys {
		reads.Go(func() (err error) {
			found[i], _, err = c.At(ctx, k.Key, k.Revision)
			return err
		})
	}
	if err := reads.Wait(); err != nil {
		return nil, err
	}
	all := make(map[KeyAt]Change, len(keys))
	for i, k := range keys {
		all[k] = found[i]
	}
	return all, nil
}
