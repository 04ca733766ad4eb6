package demo

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

// writeWorkers write concurrently, each pausing for writeInterval between writes. A few hundred
// writes per second leave enough CPU for a recovery on two cores.
const (
	writeWorkers  = 4
	writeInterval = 10 * time.Millisecond
	writeTimeout  = 2 * time.Second
	retryAfter    = 25 * time.Millisecond
)

// Writer imitates an API server. It continuously creates and updates objects through all members,
// and records what etcd acknowledged in a ledger. During an outage it retries the same write with
// the same content, so every write is recorded as either acknowledged or attempted.
//
// As with the NamespaceLifecycle admission plugin, every write requires its namespace to exist. A
// member that came back empty as a separate cluster therefore acknowledges nothing, and its
// responses are counted in Stats.Refused.
type Writer struct {
	client      *clientv3.Client
	codec       *typed.Codec
	ledger      *ledger
	witnessPath string
	stop        context.CancelFunc
	group       sync.WaitGroup
	// slow is set by SlowDown, and waiting counts the calls of WaitAcked.
	slow    atomic.Bool
	waiting atomic.Int32

	mu     sync.Mutex
	wake   *sync.Cond
	paused bool
	active int // workers with a write in progress
	stats  Stats
	failed error
	// lastWrite is when stats.MaxRevision was seen. Unlike stats.LastAck, a pause does not move it.
	lastWrite time.Time
}

// Stats summarizes what a Writer has done since it started.
type Stats struct {
	Acked       int
	MaxRevision int64
	LastAck     time.Time
	// LongestPause is the longest time between two acknowledgements since the start or the last
	// ResetPause. The time since the last one counts too, unless the writer is paused.
	LongestPause time.Duration
	// Refused counts responses from a cluster that does not have the writer's namespace.
	Refused int
	// Failed counts requests that returned an error.
	Failed int
	// Lost counts acknowledged writes that the writer found to be missing.
	Lost int
}

// StartWriter creates the writer's namespace if necessary and starts writing. It uses the cluster's
// ledger and witness file. The caller must call Stop.
func (c *Cluster) StartWriter(ctx context.Context) (*Writer, error) {
	codec, err := typed.NewCodec()
	if err != nil {
		return nil, err
	}
	client, err := c.Client()
	if err != nil {
		return nil, err
	}
	revision, err := ensureNamespace(ctx, client, codec)
	if err != nil {
		return nil, errors.Join(i18n.Errorf("start writer: %w", err), client.Close())
	}
	ledger, err := openLedger(c.LedgerPath())
	if err != nil {
		return nil, errors.Join(err, client.Close())
	}
	ctx, stop := context.WithCancel(context.WithoutCancel(ctx))
	w := &Writer{client: client, codec: codec, ledger: ledger, witnessPath: c.WitnessPath(), stop: stop}
	w.wake = sync.NewCond(&w.mu)
	w.stats = Stats{MaxRevision: revision, LastAck: time.Now()}
	w.lastWrite = w.stats.LastAck
	for n := range writeWorkers {
		w.group.Go(func() { w.recordFailure(newWorker(w, n).run(ctx)) })
	}
	w.group.Go(func() { w.recordFailure(w.keepWitness(ctx)) })
	return w, nil
}

// ensureNamespace creates the writer's namespace if it is missing, and returns the cluster's revision.
func ensureNamespace(ctx context.Context, client *clientv3.Client, codec *typed.Codec) (int64, error) {
	w := generator{codec: codec, namespaces: []string{demoNamespace}, nodes: 1}
	value, err := codec.Encode(w.namespace(0, 0))
	if err != nil {
		return 0, err
	}
	resp, err := client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(namespaceKey), "=", 0)).
		Then(clientv3.OpPut(namespaceKey, string(value))).Commit()
	if err != nil {
		return 0, err
	}
	return resp.Header.Revision, nil
}

const namespaceKey = kube.Root + "namespaces/" + demoNamespace

// Pause returns once no write is in progress and the witness file is up to date. A write that etcd
// does not answer is abandoned after its timeout, and retried after Resume.
func (w *Writer) Pause() error {
	w.mu.Lock()
	w.paused = true
	for w.active > 0 {
		w.wake.Wait()
	}
	err := w.failed
	w.mu.Unlock()
	return errors.Join(err, w.writeWitness())
}

// Resume continues after Pause. The time in between does not count as an outage.
func (w *Writer) Resume() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.paused = false
	w.stats.LastAck = time.Now()
	w.wake.Broadcast()
}

// Stop stops the writer and closes its ledger. It returns any error that prevented the writer from
// recording its writes. An unreachable etcd is not an error.
func (w *Writer) Stop() error {
	w.stop()
	w.mu.Lock()
	w.paused = false
	w.wake.Broadcast()
	w.mu.Unlock()
	w.group.Wait()
	return errors.Join(w.failed, w.writeWitness(), w.ledger.close(), w.client.Close())
}

// Stats returns the writer's statistics so far.
func (w *Writer) Stats() Stats {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.stats
	if !w.paused {
		s.LongestPause = max(s.LongestPause, time.Since(s.LastAck))
	}
	return s
}

// ResetPause resets Stats.LongestPause.
func (w *Writer) ResetPause() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stats.LongestPause, w.stats.LastAck = 0, time.Now()
}

// SlowDown makes the writer use a tenth of its rate, except during WaitAcked. That saves CPU when many clusters run.
func (w *Writer) SlowDown() { w.slow.Store(true) }

func (w *Writer) interval() time.Duration {
	if w.slow.Load() && w.waiting.Load() == 0 {
		return 10 * writeInterval
	}
	return writeInterval
}

// WaitAcked waits until n more writes have been acknowledged.
func (w *Writer) WaitAcked(ctx context.Context, n int) error {
	w.waiting.Add(1)
	defer w.waiting.Add(-1)
	goal := w.Stats().Acked + n
	for w.Stats().Acked < goal {
		w.mu.Lock()
		err := w.failed
		w.mu.Unlock()
		if err := errors.Join(err, ctx.Err()); err != nil {
			return i18n.Errorf("wait for %d {write|writes} (got %d): %w", n, w.Stats().Acked-goal+n, err)
		}
		_ = wait.Sleep(ctx, 10*time.Millisecond)
	}
	return nil
}

func (w *Writer) recordFailure(err error) {
	if err == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.failed == nil {
		w.failed = err
	}
}

// beginWrite blocks while the writer is paused, and then registers a write in progress. It returns false
// if the writer is stopping.
func (w *Writer) beginWrite(ctx context.Context) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.paused && ctx.Err() == nil {
		w.wake.Wait()
	}
	if ctx.Err() != nil {
		return false
	}
	w.active++
	return true
}

func (w *Writer) endWrite() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.active--
	w.wake.Broadcast()
}

func (w *Writer) countAck(revision int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	w.stats.LongestPause = max(w.stats.LongestPause, now.Sub(w.stats.LastAck))
	w.stats.LastAck, w.lastWrite = now, now
	w.stats.Acked++
	w.stats.MaxRevision = max(w.stats.MaxRevision, revision)
}

func (w *Writer) updateStats(update func(*Stats)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	update(&w.stats)
}
