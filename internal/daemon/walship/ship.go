// Package walship puts the raft log of one etcd member on the targets of a vault while
// etcd writes it. It only reads etcd's files, and locks none.
//
// Every member's agent runs a Shipper. One of them has the turn and ships; all of them
// note when entries were committed, keep the files that a target still lacks, and close
// gaps from their own log. Only committed entries are shipped, and those are the same on
// every member: two that ship at once waste requests and harm nothing. What counts as
// shipped is what was read from the target.
package walship

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// Config is what a Shipper is made of.
type Config struct {
	Member cluster.Member
	Client cluster.TLS
	Store  *raftlog.Store
	Who    string // this agent
	// Every is how often new entries are shipped.
	Every time.Duration
	// Spool is the folder for files that etcd purges before they were shipped, and
	// SpoolBytes how much of them is kept.
	Spool      string
	SpoolBytes int64
	// Keys are what the shipped log is expected to be encrypted for.
	Keys raftlog.Keys
	// FindBase returns the entry that a backup of a timeline holds. It is less than need
	// only if no backup holds that entry.
	FindBase func(ctx context.Context, t raftlog.Timeline, need uint64) (uint64, error)
	// Backup makes a backup, if it is still wanted after the one in progress.
	Backup func(ctx context.Context, wanted func() bool) error
	// Notify tells that a target's state has changed; it may be nil.
	Notify func(context.Context, raftlog.Standing) error
	Log    func(format string, args ...any)
	// Round is how often targets are listed and segments merged: a minute if left out.
	Round time.Duration
	// Now labels entries; nothing is ordered or timed by it. time.Now if left out.
	Now func() time.Time
}

// Shipper ships the log of one member.
type Shipper struct {
	Config
	lanes []*lane
	marks marks

	mu   sync.Mutex
	view view
}

// view is what was last learnt from the member.
type view struct {
	session
	applied  datadir.Applied // zero while the member does not answer
	answered time.Time
	// reached is the last entry that the member was seen to apply.
	reached uint64
}

// silent reports whether the member has not answered for a while.
func (v view) silent(d time.Duration) bool { return v.applied.Index == 0 && time.Since(v.answered) > d }

// session is what a lane's place in the log rests on: when it changes, the lane asks
// its target anew.
type session struct {
	raftlog.Current
	cluster, member cluster.ID
	// shipping is since when this agent has the turn; zero while it has not.
	shipping time.Time
}

// New makes a Shipper; nothing is asked of anybody yet.
func New(c Config) *Shipper {
	c.Round = cmp.Or(c.Round, time.Minute)
	if c.Now == nil {
		c.Now = time.Now
	}
	s := &Shipper{Config: c}
	for _, t := range c.Store.Targets {
		s.lanes = append(s.lanes, &lane{Shipper: s, target: t, wake: make(chan struct{}, 1)})
	}
	return s
}

// Run ships until ctx ends. Nothing else ends it: trouble shows in Standings. It does
// not wait for a target that hangs.
func (s *Shipper) Run(ctx context.Context) {
	for _, l := range s.lanes {
		go l.ship(ctx)
		go l.tend(ctx)
	}
	var wg sync.WaitGroup
	wg.Go(func() { s.spool(ctx) })
	wg.Go(func() { s.bases(ctx) })
	wg.Go(func() { s.tell(ctx) })
	(&watcher{Shipper: s}).run(ctx)
	wg.Wait()
}

func (s *Shipper) look() view {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.view
}

// Shipping reports whether this agent has the turn. The turn expires while its member is down.
func (s *Shipper) Shipping() bool {
	v := s.look()
	return v.ships() && !v.silent(turnTTL)
}

func (s session) ships() bool { return !s.shipping.IsZero() && s.Timeline != "" }

// follow reads the member's log, and what the spool has kept of it.
func (s *Shipper) follow(v view, from uint64) *datadir.Follower {
	return datadir.Follow(v.cluster, from, s.Member.WAL(), s.spoolDir(v))
}

// pause waits, and tells whether to go on.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// complaint logs a trouble when it begins and when it ends, not at every try.
type complaint struct{ made bool }

func (c *complaint) note(s *Shipper, what string, err error) {
	switch {
	case err != nil && !c.made:
		s.Log("log: %s fails: %v", what, err)
	case err == nil && c.made:
		s.Log("log: %s works again", what)
	}
	c.made = err != nil
}
