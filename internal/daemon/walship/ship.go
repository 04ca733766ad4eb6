// Package walship copies the raft log of an etcd member to the vault's targets as etcd writes it. It
// only reads etcd's files, and never locks them.
//
// The agent on every member runs a Shipper. The one that holds the lease ships. All of them record
// when entries were committed, keep the WAL files that a target still lacks, and fill gaps from
// their own WAL. Only committed entries are shipped, and those are the same on every member, so two
// agents that ship at once waste requests but do no harm. Progress is resumed from the contents of
// the target.
package walship

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/logging"
	"github.com/salvor-project/salvor/internal/etcd/datadir/walstream"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// Config configures a Shipper.
type Config struct {
	Member cluster.Member
	Client cluster.TLS
	Store  *raftlog.Store
	Who    string // the name of this agent
	// Every is how often new entries are shipped.
	Every time.Duration
	// Spool is the directory that preserves WAL files which etcd purges before they are shipped.
	// SpoolBytes limits its size.
	Spool      string
	SpoolBytes int64
	// Keys are what the shipped log is expected to be encrypted for.
	Keys raftlog.Keys
	// FindBase returns the entry that a backup of a timeline holds. It is less than need
	// only if no backup holds that entry.
	FindBase func(ctx context.Context, t raftlog.Timeline, need uint64) (uint64, error)
	// Backup takes a backup, if it is still wanted after the one in progress.
	Backup func(ctx context.Context, wanted func() bool) error
	// Notify is called when a target's state changes. It may be nil.
	Notify func(context.Context, raftlog.Status) error
	Log    logging.Logger
	// Round is how often targets are listed and segments merged. The default is one minute.
	Round time.Duration
	// Now supplies the timestamps of entries, and is not used for ordering or timeouts. The default is
	// time.Now.
	Now func() time.Time
}

// Shipper ships the log of one member.
type Shipper struct {
	Config
	lanes []*lane
	marks marks
	pin   walstream.Pin

	mu   sync.Mutex
	view view
}

// view is the latest state reported by the member.
type view struct {
	session
	applied    walstream.Applied // zero while the member does not respond
	answeredAt time.Time
	// reached is the last entry that the member was seen to apply.
	reached uint64
	// faults has the state of each target whose log the lease holder cannot replay.
	faults map[string]raftlog.State
}

// silentFor reports whether the member has not responded for a while.
func (v view) silentFor(d time.Duration) bool {
	return v.applied.Index == 0 && time.Since(v.answeredAt) > d
}

// session is the state that a lane's position depends on. When it changes, the lane reads its position
// from the target again.
type session struct {
	raftlog.Current
	cluster, member cluster.ID
	// shippingSince is when this agent started shipping, or zero if it is not.
	shippingSince time.Time
}

// New returns a Shipper without contacting the member or any target.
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

// Run ships until ctx is done. Errors do not stop it, and are reported by Statuses. It does not
// wait for a target that hangs.
func (s *Shipper) Run(ctx context.Context) {
	for _, l := range s.lanes {
		go l.ship(ctx)
		go l.maintain(ctx)
	}
	var wg sync.WaitGroup
	wg.Go(func() { s.spool(ctx) })
	wg.Go(func() { s.maintainBase(ctx) })
	wg.Go(func() { s.sendAlerts(ctx) })
	(&watcher{Shipper: s}).run(ctx)
	wg.Wait()
}

func (s *Shipper) currentView() view {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.view
}

// Shipping reports whether this agent holds the lease. The lease expires while its member is down.
func (s *Shipper) Shipping() bool {
	v := s.currentView()
	return v.ships() && !v.silentFor(leaseTTL)
}

// HasTimeline reports whether the cluster is known to have a timeline, whichever agent ships it.
func (s *Shipper) HasTimeline() bool { return s.currentView().Timeline != "" }

func (s session) ships() bool { return !s.shippingSince.IsZero() && s.Timeline != "" }

// follow reads the member's WAL, including the files in the spool.
func (s *Shipper) follow(v view, from uint64) *walstream.Follower {
	f := walstream.Follow(v.cluster, from, s.Member.WAL(), s.spoolDir(v))
	f.Pin = &s.pin
	return f
}

// errorLog logs an error when it first occurs and when it clears, rather than on every attempt.
type errorLog struct{ failing bool }

func (c *errorLog) note(s *Shipper, what i18n.Text, err error) {
	switch {
	case err != nil && !c.failing:
		s.Log.Error("log: %s failed: %v", what, err)
	case err == nil && c.failing:
		s.Log.Info("log: %s is working again", what)
	}
	c.failing = err != nil
}
