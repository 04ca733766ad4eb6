package walship

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

const (
	turnKey = "/salvor/log/turn"
	// turnTTL is how long a dead agent keeps the turn. An election adds its own time.
	turnTTL = 4 * time.Second
	// takeoverGrace is how long other agents have to take over from a member that is down,
	// before the log counts as stopped. It covers an election and the expiry of the turn.
	takeoverGrace = 2 * raftlog.Slack
	// askLimit is how long the member may take for an answer.
	askLimit = time.Second
	// listLimit is how long targets are waited for when a timeline is numbered. One that
	// is slower and has a higher number makes yet another begin.
	listLimit = 2 * time.Second
)

// watcher asks the member how far it is, and holds the turn. It speaks to this member
// alone: an agent whose member is cut off loses the turn to one that has the log.
type watcher struct {
	*Shipper
	client *etcd.Client
	now    view
	turn   *etcd.Turn
	// stale tells that the timeline in etcd is not this history's.
	stale bool
	// newest is the last timeline that this agent knows of.
	newest raftlog.Timeline
	// resting is until when the turn is left to others.
	resting time.Time
	// confirmed is when etcd last told who has the turn.
	confirmed time.Time
}

func (w *watcher) run(ctx context.Context) {
	tick := time.NewTicker(min(w.Every, time.Second))
	defer tick.Stop()
	defer w.hangUp(ctx)
	var trouble complaint
	for {
		err := w.status(ctx)
		w.publish()
		if err == nil {
			err = w.agree(ctx)
		}
		if ctx.Err() != nil {
			return
		}
		if w.overtaken() {
			w.Log("log: another agent has taken over")
			w.endTurn(ctx)
			w.now.shipping = time.Time{}
			w.publish()
		}
		trouble.note(w.Shipper, "asking member "+w.Member.Name, err)
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// overtaken reports whether another agent ships while this one cannot learn that from
// etcd, because its member is down or cut off.
func (w *watcher) overtaken() bool {
	if !w.now.ships() || time.Since(w.confirmed) < turnTTL {
		return false
	}
	return slices.ContainsFunc(w.lanes, func(l *lane) bool { return l.progress(w.now.Timeline).othersAt.After(w.confirmed) })
}

// publish hands the view to the lanes.
func (w *watcher) publish() {
	w.mu.Lock()
	w.view = w.now
	w.mu.Unlock()
	for _, l := range w.lanes {
		select {
		case l.wake <- struct{}{}:
		default:
		}
	}
}

// status notes how far the member has applied its log.
func (w *watcher) status(ctx context.Context) (err error) {
	w.now.applied = datadir.Applied{}
	if w.client == nil {
		if w.client, err = etcd.Dial(ctx, w.Member.ClientURLs, w.Client); err != nil {
			return err
		}
	}
	ask, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	live, err := w.client.Status(ask)
	if err != nil {
		if !etcd.Expired(ask) { // a new connection does not back off, and reads renewed certificates
			w.hangUp(ctx)
		}
		return err
	}
	if live.ClusterID != w.now.cluster {
		w.endTurn(ctx)
		w.now = view{}
		w.marks.forget()
	}
	w.now.cluster, w.now.member, w.now.applied = live.ClusterID, live.MemberID, datadir.Applied{Index: live.AppliedIndex, Term: live.Term}
	w.now.answered, w.now.reached = time.Now(), live.AppliedIndex
	if live.Index != live.AppliedIndex {
		live.Revision-- // it may be that of the entry which is being applied
	}
	w.marks.add(raftlog.Mark{Index: live.AppliedIndex, Revision: live.Revision, At: w.Now().UTC().Truncate(time.Millisecond)})
	return nil
}

func (w *watcher) hangUp(ctx context.Context) {
	w.endTurn(ctx)
	if w.client != nil {
		_ = w.client.Close() // nothing is under way
		w.client = nil
	}
}

func (w *watcher) endTurn(ctx context.Context) {
	if w.turn == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), askLimit)
	defer cancel()
	_ = w.turn.End(ctx) // or it expires
	w.turn = nil
}

// agree finds out who ships, and into which timeline. Who ships goes on until another
// is known to: the last entries of a cluster that has lost its quorum matter most.
func (w *watcher) agree(ctx context.Context) error {
	shipped := w.survey()
	ask, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	keys, err := w.client.ReadAll(ask, "/salvor/log/")
	if err != nil {
		return err
	}
	w.confirmed = time.Now()
	if shipped > w.now.applied.Index { // after that read the member has all that was ever committed
		if err := w.status(ctx); err != nil {
			return err
		}
		w.stale = w.stale || shipped > w.now.applied.Index
	}
	before := w.now.session
	w.adopt(raftlog.ParseCurrent([]byte(keys[raftlog.TimelineKey])))
	err = w.hold(ctx, keys[turnKey])
	if !w.now.shipping.IsZero() && (w.stale || w.now.Timeline == "") {
		err = errors.Join(err, w.renew(ctx))
	}
	if w.now.session != before {
		w.publish()
	}
	return err
}

// survey takes in what the lanes have found, and gives the last entry that a target holds.
func (w *watcher) survey() (last uint64) {
	for _, l := range w.lanes {
		p := l.progress(w.now.Timeline)
		last, w.newest = max(last, p.verified), max(w.newest, p.newest)
		w.stale = w.stale || p.newest != "" || errors.Is(p.err, errOtherHistory)
	}
	return last
}

// adopt takes the timeline that etcd names, unless it came there with a restore.
func (w *watcher) adopt(named raftlog.Current) {
	if w.newest = max(w.newest, named.Timeline); !named.Timeline.Of(w.now.cluster.String()) {
		named = raftlog.Current{}
	}
	if named != w.now.Current {
		// A restore that keeps the cluster ID may bring an older name back.
		w.stale = named.Timeline < w.now.Timeline
		w.now.Current = named
	}
}

// hold takes the turn where it is free, and gives it up where it is of no use here.
func (w *watcher) hold(ctx context.Context, holder string) (err error) {
	if holder == w.Who && !w.helpless() {
		return nil
	}
	w.endTurn(ctx)
	if holder == w.Who {
		w.resting = time.Now().Add(turnTTL)
		return nil
	}
	if holder == "" && time.Now().Before(w.resting) {
		return nil
	}
	if holder == "" {
		ask, cancel := context.WithTimeout(ctx, 2*askLimit)
		defer cancel()
		w.turn, err = w.client.Take(ask, turnKey, w.Who, turnTTL)
	}
	if holder != "" || errors.Is(err, etcd.ErrTaken) {
		w.now.shipping = time.Time{}
		return nil
	}
	if w.now.shipping.IsZero() { // also without the turn: under an alarm nobody gets it
		w.Log("log: this agent ships, from member %s", w.Member.Name)
		w.now.shipping = time.Now()
	}
	if err != nil {
		w.resting = time.Now().Add(turnTTL)
	}
	return err
}

// helpless tells that this agent has got nothing onto any target for long, or nothing onto
// one for very long. Another may reach them, or have a log that can be read.
func (w *watcher) helpless() bool {
	long, stuck := w.Every+w.Round/2, 0
	for _, l := range w.lanes {
		if p := l.progress(w.now.Timeline); time.Since(p.moved) > long && w.marks.waiting(p.last, time.Now()) > long {
			stuck++
		}
	}
	tried := min(time.Since(w.now.shipping), time.Since(w.resting))
	return stuck == len(w.lanes) && tried > long || stuck > 0 && tried > 10*long
}

// renew begins a new timeline where the cluster has none of its own: at the first
// start, after a restore, and after a rollback to before the newest one.
func (w *watcher) renew(ctx context.Context) error {
	listing, cancel := context.WithTimeout(ctx, listLimit)
	defer cancel()
	all, _ := w.Store.ListAll(listing)
	ask, cancel := context.WithTimeout(ctx, 2*askLimit)
	defer cancel()
	newest := slices.Max(append(all.Timelines(), w.newest))
	next := raftlog.Current{Timeline: newest.Next(w.now.cluster.String()), Start: w.now.applied.Index}
	value, err := json.Marshal(next)
	if err != nil {
		return err
	}
	if err := w.client.Put(ask, raftlog.TimelineKey, string(value)); err != nil {
		return err
	}
	w.Log("log: timeline %s begins with entry %d", next.Timeline, next.Start)
	w.now.Current, w.stale = next, false
	return nil
}
