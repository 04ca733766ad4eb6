package fleet

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/vault/heartbeat"
	"github.com/salvor-project/salvor/internal/vault/s3"
	"github.com/salvor-project/salvor/internal/vault/target"
)

const (
	// bucketReads limits the concurrent reads from a bucket, and sshReads those from an SSH server,
	// which by default drops connections beyond ten concurrent logins.
	bucketReads, sshReads = 32, 8
	// serverReads limits the reads from all buckets of a server. A read stops counting after slowRead,
	// so that a bucket that hangs does not block the others.
	serverReads = 64
	slowRead    = 250 * time.Millisecond
)

// stored is the unverified status on one target.
type stored struct {
	target.Object
	content []byte
	err     error
}

// fetcher reads the status objects for one pass over the fleet.
type fetcher struct {
	timeout time.Duration
	pool    s3.Pool
	// stuck holds the directories with an abandoned read. Each such read occupies a thread, so later
	// passes do not add more.
	stuck *sync.Map

	mu      sync.Mutex
	buckets map[location]*bucket
	servers map[string]chan struct{}
}

type bucket struct {
	slots, serverSlots chan struct{}

	mu sync.Mutex
	// down is set once reads have failed for a whole timeout without any response. The remaining
	// clusters then get this error at once.
	down                       error
	lastResponse, failingSince time.Time
}

func newFetcher(timeout time.Duration, stuck *sync.Map) *fetcher {
	return &fetcher{timeout: timeout, stuck: stuck, buckets: map[location]*bucket{}, servers: map[string]chan struct{}{}}
}

func (f *fetcher) bucketOf(t cluster.VaultTarget) *bucket {
	f.mu.Lock()
	defer f.mu.Unlock()
	at, limit := locate(t), bucketReads
	at.prefix = ""
	if t.Storage().OverSSH {
		limit = sshReads
	}
	if f.servers[at.server] == nil {
		f.servers[at.server] = make(chan struct{}, serverReads)
	}
	if f.buckets[at] == nil {
		f.buckets[at] = &bucket{slots: make(chan struct{}, limit), serverSlots: f.servers[at.server]}
	}
	return f.buckets[at]
}

// fetch waits for its turn, and reads a cluster's status from a target.
func (f *fetcher) fetch(ctx context.Context, t cluster.VaultTarget, name string) (s stored) {
	b := f.bucketOf(t)
	b.slots <- struct{}{}
	defer func() { <-b.slots }()
	if s.err = cmp.Or(ctx.Err(), b.failure()); s.err != nil {
		return s
	}
	b.serverSlots <- struct{}{}
	release := sync.OnceFunc(func() { <-b.serverSlots })
	defer release()
	defer time.AfterFunc(slowRead, release).Stop()

	begin, timedOut := time.Now(), i18n.Errorf("no response from %s within %s", locate(t).server, f.timeout)
	ctx, cancel := timelimit.WithTimeoutCause(ctx, f.timeout, timedOut)
	defer cancel()
	s = f.readOrAbandon(ctx, t, name)
	responded := ctx.Err() == nil && !errors.As(s.err, new(*net.OpError))
	b.record(begin, responded, f.timeout, timedOut)
	return s
}

// readOrAbandon returns when ctx ends, although a read from a hung network file system cannot be interrupted.
func (f *fetcher) readOrAbandon(ctx context.Context, t cluster.VaultTarget, name string) stored {
	if _, stuck := f.stuck.Load(t.Dir); stuck {
		return stored{err: i18n.Errorf("no response from %s within %s", t.Dir, f.timeout)}
	}
	done := make(chan stored, 1)
	go func() { done <- f.read(ctx, t, name) }()
	select {
	case s := <-done:
		return s
	case <-ctx.Done():
		if t.Dir != "" {
			f.stuck.Store(t.Dir, true)
			go func() { <-done; f.stuck.Delete(t.Dir) }()
		}
		return stored{err: context.Cause(ctx)}
	}
}

func (f *fetcher) read(ctx context.Context, config cluster.VaultTarget, name string) (s stored) {
	t, err := backup.OpenStatusTarget(config, &f.pool)
	if err != nil {
		return stored{err: err}
	}
	if c, ok := t.(io.Closer); ok {
		defer c.Close()
	}
	s.Object, s.content, s.err = heartbeat.Read(ctx, t, name)
	return s
}

func (b *bucket) failure() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.down
}

// record notes the end of a read that started at begin.
func (b *bucket) record(begin time.Time, responded bool, timeout time.Duration, timedOut error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case responded:
		b.lastResponse, b.failingSince, b.down = time.Now(), time.Time{}, nil
	case begin.After(b.lastResponse):
		if b.failingSince = cmp.Or(b.failingSince, begin); time.Since(b.failingSince) >= timeout {
			b.down = timedOut
		}
	}
}
