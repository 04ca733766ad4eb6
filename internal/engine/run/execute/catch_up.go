package execute

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/host/transport"
)

const (
	// promoteStall is how long a learner may make no progress, apart from loading its db.
	promoteStall = time.Minute
	// maxTransfers limits how much received data counts as progress, as a multiple of the db's size. The
	// leader repeats a failing transfer forever.
	maxTransfers = 3
	// slowestLoad is the lowest rate at which a db is expected to load, in bytes per second.
	slowestLoad = 10 << 20
)

// loadTime returns how long etcd or an API server may take to load a db. Neither reports its progress.
func loadTime(dbBytes int64) time.Duration { return time.Duration(dbBytes/slowestLoad) * time.Second }

// localLoadTime returns the loadTime of the largest db on this host. The other members' are similar.
func (env Env) localLoadTime() (longest time.Duration) {
	for _, m := range env.Config.Members {
		if m.Host != env.Host {
			continue
		}
		if info, err := os.Stat(m.DB()); err == nil {
			longest = max(longest, loadTime(info.Size()))
		}
	}
	return longest
}

// learnerWatch follows a learner while it catches up.
type learnerWatch struct {
	env     Env
	name    string
	through *etcd.Client
	report  Progress
	// goal is the last status of the voter behind through.
	goal    cluster.LiveMember
	applied uint64
	// partial is the size of the incoming snapshot, and received the sum of its growth over all transfers.
	partial, received int64
}

func (w *learnerWatch) refreshGoal(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	if s, err := w.through.Status(ctx); err == nil {
		w.goal = s
	}
}

// advanced reports whether the learner has received or applied anything since the last call.
func (w *learnerWatch) advanced(ctx context.Context) bool {
	m, err := w.env.member(w.name)
	if err != nil {
		return false
	}
	w.refreshGoal(ctx)
	if m.Host == w.env.Host && w.snapshotGrew(incomingBytes(m)) {
		w.report.count(w.partial, max(w.partial, w.goal.DBSize), transport.Bytes)
		return true
	}
	s, err := w.env.statusOf(ctx, m)
	if err != nil || s.AppliedIndex <= w.applied {
		return false
	}
	w.applied = s.AppliedIndex
	w.report.count(int64(w.applied), int64(max(w.goal.Index, w.applied)), transport.Entries)
	return true
}

// awaitLoaded waits until the learner has loaded its db. etcd would promote it sooner, and a cluster of two
// would then stall.
func (w *learnerWatch) awaitLoaded(ctx context.Context, stall time.Duration) error {
	for lastProgress := time.Now(); time.Since(lastProgress) < stall; {
		if w.advanced(ctx) {
			lastProgress = time.Now()
		}
		if w.applied > 0 {
			return nil
		}
		if err := wait.Sleep(ctx, 250*time.Millisecond); err != nil {
			return err
		}
	}
	return i18n.Errorf("promote learner %s: %w: it has made no progress for %s; check its logs and its network connection to the leader", w.name, etcd.ErrLearnerStuck, stall)
}

// snapshotGrew records the size of the incoming snapshot, and reports whether that is progress.
func (w *learnerWatch) snapshotGrew(size int64) bool {
	growth := max(0, size-w.partial)
	w.partial, w.received = size, w.received+growth
	return growth > 0 && w.received <= maxTransfers*w.goal.DBSize
}

// incomingBytes returns how much of the leader's snapshot a member has received. Only the file shows that,
// because a new member serves no client yet (server/etcdserver/api/snap/db.go, SaveDBFrom).
func incomingBytes(m cluster.Member) (size int64) {
	entries, _ := os.ReadDir(filepath.Dir(m.DB())) // etcd may not have created it yet
	for _, e := range entries {
		if info, err := e.Info(); err == nil && strings.HasPrefix(e.Name(), "tmp") {
			size += info.Size()
		}
	}
	return size
}
