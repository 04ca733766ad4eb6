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

func (s Shipped) has(index uint64) bool { return s.First > 0 && s.First <= index && index <= s.Last }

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

// tail is what follows the shipped entries in a WAL.
type tail struct {
	// keys are those that it writes, and last is the index of its last entry.
	keys map[string]bool
	last uint64
}

// tailIn returns nil if the tail cannot be read.
func (s Shipped) tailIn(dir string, applied walstream.Applied) *tail {
	log := walstream.Follow(0, s.Last+1, dir)
	defer log.Close()
	for t := (&tail{keys: map[string]bool{}, last: s.Last}); ; {
		entries, err := log.Read(applied, 1<<20)
		if err != nil {
			return nil
		} else if len(entries) == 0 {
			return t
		}
		for _, e := range entries {
			t.last = e.Index
			for _, w := range e.Writes() {
				t.keys[string(w.Key)] = true
			}
		}
	}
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
		r.shipped, r.tail, r.reach.LeftOutShipped = q.Shipped, q.Shipped.tailIn(m.WAL(), applied), true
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
	// index is that of the current entry of the WAL. entries has it, and those that were read with it and follow it.
	index   uint64
	entries []walstream.Entry
	tracker *Tracker
	shipped Shipped
	tail    *tail
	// unchecked has the keys whose last write is a creation that may have failed, with the revision at that time.
	unchecked map[string]int64
	// client is nil if the member does not respond. compacted is the oldest revision that it serves.
	client    *etcd.Client
	compacted int64
	// asked are the versions that were last read ahead. answers has them, unless that has failed.
	asked   []etcd.KeyAt
	answers map[etcd.KeyAt]etcd.Change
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
	for next := uint64(0); ctx.Err() == nil; {
		entries, err := log.Read(applied, 1<<20)
		if err != nil || len(entries) == 0 {
			return err
		}
		if entries[0].Index != next || r.tracker == nil { // the member has skipped entries, and received a snapshot
			r.tracker, r.reach.From = NewTracker(r.scope, func(w walstream.Write) (Prior, error) { return r.prior(ctx, w) }), time.Time{}
			r.unchecked = map[string]int64{}
		}
		next = entries[len(entries)-1].Index + 1
		for i, e := range entries {
			if r.tail != nil && e.Index > r.tail.last { // it has arrived since, so the value that it replaced was not kept
				return nil
			}
			r.index, r.entries = e.Index, entries[i:]
			if err := r.addRequests(ctx, e.Writes()); err != nil {
				return err
			}
			if e.Index == r.shipped.Last {
				r.setClock(r.shipped.At)
			}
		}
	}
	return ctx.Err()
}

func (r *memberReader) addRequests(ctx context.Context, requests []walstream.Write) error {
	for _, request := range requests {
		if !r.isShipped() || r.now.IsZero() {
			r.advance(string(request.Key), request.Value, request.Guard == 0)
		}
		r.revision = max(r.revision, request.Guard)
		if r.isIrrelevant(request) {
			continue
		}
		ranges := r.tracker.Ranges
		w, tookEffect, err := r.tracker.Add(request, r.now)
		if r.tracker.Ranges > ranges && r.isRequested() {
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

func (r *memberReader) isShipped() bool { return r.shipped.has(r.index) }

// isIrrelevant reports whether the current write is neither sent, nor replaced by one that is.
func (r *memberReader) isIrrelevant(w walstream.Write) bool {
	return r.isShipped() && r.tail != nil && len(w.End) == 0 && !r.tail.keys[string(w.Key)]
}

// isRequested reports whether the current write is one that the receiver wants.
func (r *memberReader) isRequested() bool { return !r.isShipped() && !r.now.Before(r.since) }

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
