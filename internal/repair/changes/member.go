package changes

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/etcd/datadir/walstream"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/repair/deletions"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// Reach is how far back a member's records go.
type Reach struct {
	// From and To are the times of the oldest and the newest write, or zero if no write has a time.
	From time.Time `json:"from,omitzero"`
	To   time.Time `json:"to,omitzero"`
	// WAL is true if the WAL was read, and not only etcd's history. Live is true if the member responded.
	WAL  bool `json:"wal,omitempty"`
	Live bool `json:"live,omitempty"`
	// LeftOutShipped is true if the writes of Request.Shipped were not sent.
	LeftOutShipped bool `json:"leftOutShipped,omitempty"`
	// Ranges counts the deletions of key ranges in the requested period.
	Ranges int `json:"ranges,omitempty"`
}

// Request selects a member's writes.
type Request struct {
	Since time.Time `json:"since,omitzero"`
	Scope Scope     `json:"scope,omitzero"`
	// Shipped are left out, if the member's WAL has the same history.
	Shipped Shipped `json:"shipped,omitzero"`
}

// Shipped is a span of entries whose changes were read from the shipped log. The zero value has none.
type Shipped struct {
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
	// Sum is the digest of the last entry, and At its time.
	Sum string    `json:"sum"`
	At  time.Time `json:"at"`
}

// isIn reports whether a WAL has the last entry, and so the same ones before it.
func (s Shipped) isIn(dir string, applied walstream.Applied) bool {
	if s.First == 0 {
		return false
	}
	log := walstream.Follow(0, s.Last, dir)
	defer log.Close()
	entries, err := log.Read(applied, 1)
	return err == nil && len(entries) > 0 && raftlog.Entry(entries[0]).Sum() == s.Sum
}

// SendWrites encodes as JSON each requested Write that may be a user's change. They come from the WAL of a
// member on this host, or else from its history. The member may be stopped. The output contains secrets.
func SendWrites(ctx context.Context, cfg cluster.Config, member string, q Request, out io.Writer) (Reach, error) {
	m, ok := cfg.Member(member)
	if !ok {
		return Reach{}, i18n.Errorf("member %q is not in the configuration", member)
	}
	r := &memberReader{scope: q.Scope, since: q.Since.Add(-time.Minute), out: json.NewEncoder(out)} // its clock is a lower bound
	applied, liveErr := r.connect(ctx, m, cfg.ForHost(m.Host).Client)
	if r.reach.Live = liveErr == nil; r.reach.Live {
		defer r.client.Close()
	}
	if q.Shipped.isIn(m.WAL(), applied) {
		r.shipped, r.reach.LeftOutShipped = q.Shipped, true
	}
	err := r.readWAL(ctx, m.WAL(), applied)
	if r.reach.WAL = err == nil; err == nil || r.sent {
		return r.reach, err
	}
	if liveErr != nil {
		return r.reach, errors.Join(err, liveErr)
	}
	r.now, r.shipped, r.reach = time.Time{}, Shipped{}, Reach{Live: true}
	err = r.readHistory(ctx)
	return r.reach, err
}

type memberReader struct {
	scope Scope
	since time.Time
	out   *json.Encoder
	sent  bool
	reach Reach
	// index is that of the current entry of the WAL.
	index   uint64
	shipped Shipped
	// unchecked has the keys whose last write is a creation that may have failed, with the revision at that time.
	unchecked map[string]int64
	// client is nil if the member does not respond. compacted is the oldest revision that it serves.
	client    *etcd.Client
	compacted int64
	// now is the newest time that was seen in a value, and revision the newest in a condition.
	now      time.Time
	revision int64
}

const connectTimeout = 10 * time.Second

func (r *memberReader) connect(ctx context.Context, m cluster.Member, credentials cluster.TLS) (walstream.Applied, error) {
	first, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	live := etcd.Live(first, m, credentials)
	if !live.OK {
		return walstream.Applied{}, i18n.Errorf("%s", live.Explain())
	}
	c, err := etcd.DialMember(ctx, m, credentials)
	if err != nil {
		return walstream.Applied{}, err
	}
	oldest, err := c.OldestRevision(ctx, live.Value.Revision)
	if err != nil {
		_ = c.Close() // it has only read
		return walstream.Applied{}, err
	}
	r.client, r.compacted = c, oldest
	return walstream.Applied{Index: live.Value.AppliedIndex, Term: live.Value.Term}, nil
}

func (r *memberReader) readWAL(ctx context.Context, dir string, applied walstream.Applied) error {
	log := walstream.Follow(0, 0, dir)
	defer log.Close()
	var tracker *Tracker
	for next := uint64(0); ctx.Err() == nil; {
		entries, err := log.Read(applied, 1<<20)
		if err != nil || len(entries) == 0 {
			return err
		}
		if entries[0].Index != next || tracker == nil { // the member has skipped entries, and received a snapshot
			tracker, r.reach.From = NewTracker(r.scope, func(w walstream.Write) (Prior, error) { return r.prior(ctx, w) }), time.Time{}
			r.unchecked = map[string]int64{}
		}
		next = entries[len(entries)-1].Index + 1
		for _, e := range entries {
			r.index = e.Index
			if err := r.addRequests(ctx, tracker, e.Writes()); err != nil {
				return err
			}
			if e.Index == r.shipped.Last {
				r.setClock(r.shipped.At)
			}
		}
	}
	return ctx.Err()
}

func (r *memberReader) addRequests(ctx context.Context, tracker *Tracker, requests []walstream.Write) error {
	for _, request := range requests {
		if !r.isShipped() || r.now.IsZero() {
			r.advance(string(request.Key), request.Value, request.Guard == 0)
		}
		r.revision = max(r.revision, request.Guard)
		ranges := tracker.Ranges
		w, tookEffect, err := tracker.Add(request, r.now)
		if tracker.Ranges > ranges && r.isRequested() {
			r.reach.Ranges++
		}
		if tookEffect && request.Guard != 0 {
			err = r.checkCreation(ctx, request, &w)
		}
		if tookEffect && err == nil {
			err = r.send(w)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *memberReader) isShipped() bool {
	return r.shipped.First > 0 && r.shipped.First <= r.index && r.index <= r.shipped.Last
}

// isRequested reports whether the current write is one that the receiver wants.
func (r *memberReader) isRequested() bool { return !r.isShipped() && !r.now.Before(r.since) }

// prior asks etcd about a key only if its write is requested, because that takes a round trip.
func (r *memberReader) prior(ctx context.Context, w walstream.Write) (Prior, error) {
	if r.isRequested() {
		return r.lookUp(ctx, w, r.revision)
	}
	if w.Guard == 0 {
		r.unchecked[string(w.Key)] = r.revision
	}
	return Prior{}, nil
}

// checkCreation corrects the value that a write replaced, if it is from an earlier creation that had failed.
func (r *memberReader) checkCreation(ctx context.Context, request walstream.Write, w *Write) error {
	revision, isUnchecked := r.unchecked[w.Key]
	if delete(r.unchecked, w.Key); !isUnchecked || !r.isRequested() {
		return nil
	}
	p, err := r.lookUp(ctx, walstream.Write{Key: request.Key}, revision)
	if p.Rejects {
		p, err = r.lookUp(ctx, request, r.revision)
		w.Before = p.Value
	}
	return err
}

// lookUp asks etcd for the oldest version of a key, which is of use if the write is the first one after it. The
// write was made after a revision.
func (r *memberReader) lookUp(ctx context.Context, w walstream.Write, revision int64) (Prior, error) {
	if r.client == nil {
		return Prior{}, nil
	}
	oldest, found, err := r.client.At(ctx, string(w.Key), max(r.compacted, w.Guard))
	switch {
	case errors.Is(err, etcd.ErrCompacted):
		return Prior{}, nil
	case err != nil || !found:
		return Prior{}, err
	case w.Guard == 0:
		return Prior{Rejects: oldest.Created <= revision}, nil
	case w.Guard == oldest.Modified:
		return Prior{Value: oldest.Value}, nil
	}
	return Prior{}, nil
}

func (r *memberReader) readHistory(ctx context.Context) error {
	_, err := r.client.History(ctx, 1, func(c etcd.Change) error {
		r.advance(c.Key, c.Value, c.Created == c.Modified)
		if !r.scope.Has(c.Key) || isDerived(c.Key, c.Value) {
			return nil
		}
		w := Write{Key: c.Key, After: c.Value, At: r.now}
		if c.Deleted || c.Created != c.Modified {
			before, found, err := deletions.Previous(ctx, r.client, c.Key, c.Revision)
			if !found {
				return err
			}
			w.Before, w.Replaces = before.Value, before.Modified
		}
		return r.send(w)
	})
	return err
}

// advance sets the clock by a value, because etcd stores no times. The clock is a lower bound, so the times that an
// object claims count too.
func (r *memberReader) advance(key string, value []byte, creates bool) {
	at, _ := deletions.WriteTime(key, value, creates)
	if isTracked(key) && !isDerived(key, value) {
		o, _ := kube.Decode(key, value)
		r.setClock(o.Created)
		at = o.Written
	}
	r.setClock(at)
}

func (r *memberReader) setClock(at time.Time) {
	if at.After(r.now) && time.Until(at) < time.Minute {
		r.now, r.reach.To = at.UTC(), at.UTC()
	}
	if r.reach.From.IsZero() {
		r.reach.From = r.now
	}
}

// send passes on a write, unless it is not requested or certainly no change. Only the receiver has the encryption keys.
func (r *memberReader) send(w Write) error {
	if !r.isRequested() {
		return nil
	}
	if place, _ := kube.Split(w.Key); place.Resource != autoscalers && isNoChange(w.Key, w.Before, w.After) {
		return nil
	}
	r.sent, w.Unshipped = true, r.shipped.First > 0 && r.index > r.shipped.Last
	return r.out.Encode(w)
}
