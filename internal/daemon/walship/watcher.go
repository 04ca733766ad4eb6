package walship

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/etcd/datadir/walstream"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

const (
	leaseKey = "/salvor/log/turn"
	// leaseTTL is how long a dead agent keeps the lease. An etcd election extends it.
	leaseTTL = 4 * time.Second
	// takeoverGrace is how long other agents have to take over from a member that is down,
	// before the log counts as stopped. It covers an election and the expiry of the lease.
	takeoverGrace  = 2 * raftlog.Slack
	requestTimeout = time.Second
	// listLimit is the timeout for listing the targets when numbering a new timeline. If a slower target
	// turns out to have a higher number, another timeline is started.
	listLimit = 2 * time.Second
)

// watcher polls the member's applied index and holds the lease. It talks only to its own member, so an
// agent whose member is partitioned loses the lease to one that has the newer entries.
type watcher struct {
	*Shipper
	client *etcd.Client
	latest view
	lease  *etcd.Lease
	// timelineStale is true if the timeline recorded in etcd does not belong to this history.
	timelineStale bool
	// newest is the last timeline that this agent knows of.
	newest raftlog.Timeline
	// yieldUntil is the time until which this agent leaves the lease to others.
	yieldUntil   time.Time
	holderReadAt time.Time
	// walDeleted is true while the member runs on a deleted WAL.
	walDeleted bool
}

func (w *watcher) run(ctx context.Context) {
	tick := time.NewTicker(min(w.Every, time.Second))
	defer tick.Stop()
	defer w.disconnect(ctx)
	defer w.pin.Release()
	var trouble errorLog
	for {
		err := w.pollMember(ctx)
		w.checkWAL()
		w.publish()
		if err == nil && !w.walDeleted {
			err = w.syncLeaseAndTimeline(ctx)
		}
		if ctx.Err() != nil {
			return
		}
		if !w.walDeleted && w.overtaken() {
			w.Log.Info("log: another agent has taken over")
			w.releaseLease(ctx)
			w.latest.shippingSince = time.Time{}
			w.publish()
		}
		trouble.note(w.Shipper, i18n.Textf("polling member %s", w.Member.Name), err)
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// checkWAL starts shipping without the lease if the member's WAL has been deleted. If the others' have
// too, the members crash one after another, faster than the lease can follow.
func (w *watcher) checkWAL() {
	if w.latest.silentFor(leaseTTL) {
		w.pin.Release() // an open file keeps the disk of a stopped member from being unmounted
		w.walDeleted = false
		return
	}
	if w.walDeleted = w.pin.Refresh(w.Member.WAL()); w.walDeleted && w.latest.shippingSince.IsZero() {
		w.Log.Warn("log: the WAL of member %s was deleted; shipping its remaining writes", w.Member.Name)
		w.latest.shippingSince = time.Now()
	}
}

// overtaken reports whether another agent ships while this one cannot learn that from
// etcd, because its member is down or cut off.
func (w *watcher) overtaken() bool {
	if !w.latest.ships() || time.Since(w.holderReadAt) < leaseTTL {
		return false
	}
	return slices.ContainsFunc(w.lanes, func(l *lane) bool { return l.progress(w.latest.Timeline).othersShippedAt.After(w.holderReadAt) })
}

// publish hands the view to the lanes.
func (w *watcher) publish() {
	w.mu.Lock()
	w.view = w.latest
	w.mu.Unlock()
	for _, l := range w.lanes {
		select {
		case l.wake <- struct{}{}:
		default:
		}
	}
}

// pollMember records the member's applied index and revision.
func (w *watcher) pollMember(ctx context.Context) (err error) {
	w.latest.applied = walstream.Applied{}
	if w.client == nil {
		if w.client, err = etcd.DialMember(ctx, w.Member, w.Client); err != nil {
			return err
		}
	}
	ask, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	live, err := w.client.Status(ask)
	if err != nil {
		if !etcd.Expired(ask) { // a new connection does not back off, and reads renewed certificates
			w.disconnect(ctx)
		}
		return err
	}
	if live.ClusterID != w.latest.cluster {
		w.releaseLease(ctx)
		w.latest = view{}
		w.marks.forget()
	}
	w.latest.cluster, w.latest.member, w.latest.applied = live.ClusterID, live.MemberID, walstream.Applied{Index: live.AppliedIndex, Term: live.Term}
	w.latest.answeredAt, w.latest.reached = time.Now(), live.AppliedIndex
	if live.Index != live.AppliedIndex {
		live.Revision-- // the revision may belong to the entry that is being applied
	}
	w.marks.add(raftlog.Mark{Index: live.AppliedIndex, Revision: live.Revision, At: w.Now().UTC().Truncate(time.Millisecond)})
	return nil
}

func (w *watcher) disconnect(ctx context.Context) {
	w.releaseLease(ctx)
	if w.client != nil {
		_ = w.client.Close() // no request is in flight
		w.client = nil
	}
}

func (w *watcher) releaseLease(ctx context.Context) {
	if w.lease == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), requestTimeout)
	defer cancel()
	_ = w.lease.Release(ctx) // otherwise it expires
	w.lease = nil
}

// syncLeaseAndTimeline determines which agent ships, and to which timeline. An agent keeps shipping until another is
// known to have taken over, because the last entries of a cluster that has lost quorum matter most.
func (w *watcher) syncLeaseAndTimeline(ctx context.Context) error {
	shipped := w.collectProgress()
	ask, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	keys, err := w.client.ReadAll(ask, "/salvor/log/")
	if err != nil {
		return err
	}
	w.holderReadAt = time.Now()
	if shipped > w.latest.applied.Index { // after that linearizable read, the member has every committed entry
		if err := w.pollMember(ctx); err != nil {
			return err
		}
		w.timelineStale = w.timelineStale || shipped > w.latest.applied.Index // a target has entries that this cluster never committed
	}
	before := w.latest.session
	w.adoptTimeline(raftlog.ParseCurrent([]byte(keys[raftlog.TimelineKey])))
	err = w.updateLease(ctx, keys[leaseKey])
	if !w.latest.shippingSince.IsZero() && (w.timelineStale || w.latest.Timeline == "") {
		err = errors.Join(err, w.startTimeline(ctx))
	}
	if w.latest.session != before {
		w.publish()
	}
	return errors.Join(err, w.syncReplayFaults(ctx, keys))
}

// collectProgress collects what the lanes have found, and returns the last entry that any target holds.
func (w *watcher) collectProgress() (last uint64) {
	for _, l := range w.lanes {
		p := l.progress(w.latest.Timeline)
		last, w.newest = max(last, p.verified), max(w.newest, p.laterTimeline)
		w.timelineStale = w.timelineStale || p.laterTimeline != "" || errors.Is(p.err, errOtherHistory)
	}
	return last
}

// adoptTimeline switches to the timeline recorded in etcd, unless a restore brought it from another cluster.
func (w *watcher) adoptTimeline(named raftlog.Current) {
	w.newest = max(w.newest, named.Timeline)
	if !named.Timeline.Of(w.latest.cluster.String()) {
		named = raftlog.Current{}
	}
	if named != w.latest.Current {
		// A restore that keeps the cluster ID may bring an older name back.
		w.timelineStale = named.Timeline < w.latest.Timeline
		w.latest.Current = named
	}
}

// updateLease acquires the lease if it is free, and releases it if this agent is making no progress.
func (w *watcher) updateLease(ctx context.Context, holder string) (err error) {
	if holder == w.Who && !w.isStuck() {
		return nil
	}
	w.releaseLease(ctx)
	if holder == w.Who { // it is stuck, so let another agent try
		w.yieldUntil = time.Now().Add(leaseTTL)
		return nil
	}
	if holder == "" && time.Now().Before(w.yieldUntil) {
		return nil
	}
	if holder == "" {
		ask, cancel := context.WithTimeout(ctx, 2*requestTimeout)
		defer cancel()
		w.lease, err = w.client.AcquireLease(ask, leaseKey, w.Who, leaseTTL)
	}
	if holder != "" || errors.Is(err, etcd.ErrTaken) {
		w.latest.shippingSince = time.Time{}
		return nil
	}
	if w.latest.shippingSince.IsZero() { // even without the lease, which no agent can get while etcd has an alarm
		w.Log.With("member", w.Member.Name).Info("log: this agent is now shipping the WAL of member %s", w.Member.Name)
		w.latest.shippingSince = time.Now()
	}
	if err != nil {
		w.yieldUntil = time.Now().Add(leaseTTL)
	}
	return err
}

// isStuck reports whether this agent has shipped nothing to any target for a while, or nothing to one
// target for ten times as long. Another agent may reach the targets, or have a readable WAL.
func (w *watcher) isStuck() bool {
	limit, stuck := w.Every+w.Round/2, 0
	for _, l := range w.lanes {
		if p := l.progress(w.latest.Timeline); time.Since(p.acceptedAt) > limit && w.marks.waitingTime(p.last, time.Now()) > limit {
			stuck++
		}
	}
	shippingFor := min(time.Since(w.latest.shippingSince), time.Since(w.yieldUntil))
	return stuck == len(w.lanes) && shippingFor > limit || stuck > 0 && shippingFor > 10*limit
}

// startTimeline starts a new timeline if the cluster has none of its own. That happens at the first
// start, after a restore, and after a rollback to before the newest timeline.
func (w *watcher) startTimeline(ctx context.Context) error {
	listing, cancel := context.WithTimeout(ctx, listLimit)
	defer cancel()
	all, _ := w.Store.ListAll(listing)
	ask, cancel := context.WithTimeout(ctx, 2*requestTimeout)
	defer cancel()
	newest := slices.Max(append(all.Timelines(), w.newest))
	next := raftlog.Current{Timeline: newest.Next(w.latest.cluster.String()), Start: w.latest.applied.Index}
	value, err := json.Marshal(next)
	if err != nil {
		return err
	}
	if err := w.client.Put(ask, raftlog.TimelineKey, string(value)); err != nil {
		return err
	}
	w.Log.With("timeline", next.Timeline).Info("log: timeline %s starts at entry %d", next.Timeline, next.Start)
	w.latest.Current, w.timelineStale = next, false
	return nil
}
