package demo

import (
	"context"
	"errors"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/connectivity"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
)

// Watch is the outcome of a watch so far.
type Watch string

// The outcomes of a watch.
const (
	// WatchContinued means that the watch received newer events from the same history.
	WatchContinued Watch = "continued"
	// WatchCompacted means that the watch's revision was compacted, so the client must relist. This is
	// the correct response from a restored cluster.
	WatchCompacted Watch = "compacted"
	// WatchSilent means that the watch received nothing. If a cluster's revision went backwards, this is
	// how controllers miss changes.
	WatchSilent Watch = "silent"
)

// Watcher imitates a controller's watch. It starts at a revision and resumes from the last one it
// saw, on any member that it can reach.
type Watcher struct {
	cluster *Cluster
	stop    context.CancelFunc
	done    chan struct{}

	mu              sync.Mutex
	next            int64 // the next revision to watch from
	marked          int64 // the highest revision known when Mark was called
	events          int
	compactRevision int64
	behind          int
	lastSeen        time.Time
}

// WatchStats summarizes what a Watcher has seen.
type WatchStats struct {
	// Outcome is the outcome since the last Mark.
	Outcome Watch
	// Events counts all events, Revision is the last one's.
	Events   int
	Revision int64
	// CompactRevision is the compact revision that etcd reported, if Outcome is WatchCompacted.
	CompactRevision int64
	// Behind counts how often a member's revision was lower than the watcher's, which means that the
	// member has another history.
	Behind   int
	LastSeen time.Time
}

// StartWatcher watches everything under /registry, starting at the current revision. The caller must
// call Stop.
func (c *Cluster) StartWatcher(ctx context.Context) (*Watcher, error) {
	client, err := c.Client()
	if err != nil {
		return nil, err
	}
	resp, err := client.Get(ctx, namespaceKey, clientv3.WithCountOnly())
	if err := errors.Join(err, client.Close()); err != nil {
		return nil, i18n.Errorf("start watcher: %w", err)
	}
	ctx, stop := context.WithCancel(context.WithoutCancel(ctx))
	w := &Watcher{cluster: c, stop: stop, done: make(chan struct{}), next: resp.Header.Revision + 1}
	go w.run(ctx)
	return w, nil
}

// Mark starts a new period. Outcome then describes only what happens after it.
func (w *Watcher) Mark() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.marked = w.next
}

// Stop ends the watch and returns its statistics.
func (w *Watcher) Stop() WatchStats {
	w.stop()
	<-w.done
	return w.Stats()
}

// Stats returns what the watcher has seen so far.
func (w *Watcher) Stats() WatchStats {
	w.mu.Lock()
	defer w.mu.Unlock()
	stats := WatchStats{Outcome: WatchSilent, Events: w.events, Revision: w.next - 1, CompactRevision: w.compactRevision, Behind: w.behind, LastSeen: w.lastSeen}
	switch {
	case w.compactRevision > 0:
		stats.Outcome = WatchCompacted
	case w.next > w.marked && w.events > 0:
		stats.Outcome = WatchContinued
	}
	return stats
}

// run watches through each member in turn, until its revision is reported as compacted.
func (w *Watcher) run(ctx context.Context) {
	defer close(w.done)
	for i := 0; ctx.Err() == nil; i++ {
		names := Names()
		if w.watchMember(ctx, names[i%len(names)]) {
			return
		}
		_ = wait.Sleep(ctx, 50*time.Millisecond)
	}
}

// watchMember watches through one member until the watch fails. It reports whether the revision was
// compacted.
func (w *Watcher) watchMember(ctx context.Context, name string) bool {
	client, err := w.cluster.Client(name)
	if err != nil {
		return false
	}
	defer client.Close()
	// Check the member first, because the client would redial a dead member forever.
	try, cancel := context.WithTimeout(ctx, time.Second)
	status, err := client.Status(try, client.Endpoints()[0])
	cancel()
	if err != nil || status.Leader == 0 {
		return false
	}
	ctx, end := context.WithCancel(clientv3.WithRequireLeader(ctx))
	defer end()
	events := client.Watch(ctx, "/registry/", clientv3.WithPrefix(), clientv3.WithRev(w.position()), clientv3.WithCreatedNotify())
	check := time.NewTicker(time.Second)
	defer check.Stop()
	for {
		select {
		case resp, ok := <-events:
			if !ok {
				return false
			}
			if over, compacted := w.handle(resp); over {
				return compacted
			}
		case <-check.C:
			if client.ActiveConnection().GetState() != connectivity.Ready {
				return false // the member is gone, so try the next one
			}
		}
	}
}

func (w *Watcher) position() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.next
}

// handle records one watch response. It reports whether the watch has ended, and whether compaction ended it.
func (w *Watcher) handle(resp clientv3.WatchResponse) (over, compacted bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if resp.CompactRevision > 0 || errors.Is(resp.Err(), rpctypes.ErrCompacted) {
		w.compactRevision = max(1, resp.CompactRevision)
		return true, true
	}
	if resp.Err() != nil {
		return true, false
	}
	if resp.Created && resp.Header.Revision < w.next-1 {
		w.behind++
		return true, false
	}
	for _, e := range resp.Events {
		w.events++
		w.next = max(w.next, e.Kv.ModRevision+1)
		w.lastSeen = time.Now()
	}
	return false, false
}
