package datadir

import (
	"context"
	"errors"
	"time"

	"github.com/coreos/go-semver/semver"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/types"
	etcdwait "go.etcd.io/etcd/pkg/v3/wait"
	"go.etcd.io/etcd/server/v3/auth"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3alarm"
	"go.etcd.io/etcd/server/v3/etcdserver/apply"
	"go.etcd.io/etcd/server/v3/etcdserver/cindex"
	"go.etcd.io/etcd/server/v3/lease"
	serverstorage "go.etcd.io/etcd/server/v3/storage"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wire"
)

// minLeaseTTL is the shortest TTL, in seconds, that etcd grants with its default election timeout
// of one second (server/etcdserver/server.go, NewServer).
const minLeaseTTL = 2

// bcryptCost is etcd's default. It matters only for the plaintext passwords that etcd before 3.5 wrote
// to the WAL.
const bcryptCost = 10

// panicLogger returns a logger that discards everything, and turns etcd's fatal and panic messages
// into panics that carry the message and its errors. recoverAs converts them to errors.
func panicLogger() *zap.Logger {
	return zap.New(zapcore.NewNopCore(), zap.WithFatalHook(panicHook{}), zap.WithPanicHook(panicHook{}))
}

type panicHook struct{}

func (panicHook) OnWrite(e *zapcore.CheckedEntry, fields []zapcore.Field) {
	err := i18n.Verbatim(e.Message).Err()
	for _, f := range fields {
		if cause, ok := f.Interface.(error); ok {
			err = i18n.Errorf("%w: %w", err, cause)
		}
	}
	panic(err)
}

// replayer applies raft entries to a db with etcd's own applier. It is set up as in
// server/etcdserver/server.go (NewServer), but without raft, network or clock. The lessor is never
// promoted, so leases do not expire.
type replayer struct {
	be      backend.Backend
	index   cindex.ConsistentIndexer
	lessor  lease.Lessor
	kv      mvcc.WatchableKV
	members interface {
		MustCreateBackendBuckets()
		MustSaveClusterVersionToBackend(*semver.Version)
	}
	applier apply.UberApplier
	lg      *zap.Logger
	alarms  *v3alarm.AlarmStore
	users   auth.AuthStore
	waiters etcdwait.Wait
	// unrestricted is true while auth is disabled and no alarm is active. applierOnly disables
	// applyDirect, for tests.
	unrestricted, applierOnly bool
	directCount               int // number of requests handled by applyDirect
}

// openReplayer opens a private copy of a db. After an error from it or from apply, both the
// replayer and the copy must be discarded.
func openReplayer(ctx context.Context, path string, size int64) (r *replayer, err error) {
	defer recoverAs(&err)
	lg := panicLogger()
	r = &replayer{lg: lg, index: cindex.NewConsistentIndex(nil)}
	cfg := backend.DefaultBackendConfig(lg)
	cfg.Path = path
	cfg.BatchInterval = 24 * time.Hour // avoid background commits, whose panics could not be recovered
	cfg.MmapSize = uint64(2*size) + 64<<20
	cfg.UnsafeNoFsync = true // only the finished image is synced
	cfg.Timeout = time.Second
	cfg.Hooks = serverstorage.NewBackendHooks(lg, r.index)
	r.be = backend.New(cfg)
	r.index.SetBackend(r.be)
	repairCompactMarks(r.be)
	r.members = schema.NewMembershipBackend(lg, r.be)
	r.members.MustCreateBackendBuckets()
	group := membership.NewCluster(lg)
	r.lessor = lease.NewLessor(lg, r.be, group, lease.LessorConfig{MinLeaseTTL: minLeaseTTL})
	tokens, err := auth.NewTokenProvider(lg, "", nil, 0)
	if err != nil {
		return nil, err
	}
	r.kv = mvcc.New(lg, r.be, r.lessor, mvcc.StoreConfig{CompactionBatchLimit: 10000, CompactionSleepInterval: time.Nanosecond})
	alarms, err := v3alarm.NewAlarmStore(lg, schema.NewAlarmBackend(lg, r.be))
	if err != nil {
		return nil, err
	}
	users := auth.NewAuthStore(lg, schema.NewAuthBackend(lg, r.be), tokens, bcryptCost)
	r.alarms, r.users, r.waiters = alarms, users, etcdwait.New()
	r.applier = apply.NewUberApplier(apply.ApplierOptions{
		Logger: lg, KV: r.kv, AlarmStore: alarms, AuthStore: users, Lessor: r.lessor, Cluster: group,
		RaftStatus: r, SnapshotServer: r, ConsistentIndex: r.index, Backend: r.be,
		TxnModeWriteWithSharedBuffer: true, QuotaBackendBytesCfg: -1, WarningApplyDuration: time.Hour,
	})
	r.be.SetTxPostLockInsideApplyHook(func() {
		if i, term := r.index.ConsistentApplyingIndex(); i > r.index.UnsafeConsistentIndex() {
			r.index.SetConsistentIndex(i, term)
		}
	})
	r.updateUnrestricted()
	return r, r.waitResumedCompaction(ctx)
}

func (r *replayer) updateUnrestricted() {
	r.unrestricted = !r.users.IsAuthEnabled() && len(r.alarms.Get(etcdserverpb.AlarmType_NONE)) == 0
}

// compactionTimeout limits how long etcd's code may take for one compaction.
const compactionTimeout = 10 * time.Minute

var errCompaction = i18n.Errorf("compaction did not finish within %s: etcd's storage code or the disk is stuck", compactionTimeout)

// waitResumedCompaction waits for etcd to finish a compaction that was in progress in the db.
func (r *replayer) waitResumedCompaction(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, compactionTimeout, errCompaction)
	defer cancel()
	for range wait.Every(ctx, 2*time.Millisecond) {
		tx := r.be.ReadTx()
		tx.RLock()
		scheduled, _ := mvcc.UnsafeReadScheduledCompact(tx)
		finished, _ := mvcc.UnsafeReadFinishedCompact(tx)
		tx.RUnlock()
		if finished >= scheduled {
			return nil
		}
	}
	return context.Cause(ctx)
}

func (r *replayer) waitCompaction(ctx context.Context, done <-chan struct{}) error {
	ctx, cancel := context.WithTimeoutCause(ctx, compactionTimeout, errCompaction)
	defer cancel()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// recoverAs, when deferred, turns a panic in etcd's packages into an error.
func recoverAs(err *error) {
	switch p := recover().(type) {
	case nil:
	case error:
		*err = i18n.Errorf("etcd's code panicked: %w", p)
	default:
		*err = i18n.Errorf("etcd's code panicked: %v", p)
	}
}

// apply applies one entry as server/etcdserver/server.go does (apply and applyEntryNormal). It ignores
// membership changes, because a restore replaces the members.
func (r *replayer) apply(ctx context.Context, e *raftpb.Entry) (k wire.Kind, err error) {
	defer recoverAs(&err)
	r.index.SetConsistentApplyingIndex(e.GetIndex(), e.GetTerm())
	defer func() {
		if err == nil && r.index.ConsistentIndex() < e.GetIndex() {
			r.index.SetConsistentIndex(e.GetIndex(), e.GetTerm())
		}
	}()
	switch {
	case e.GetType() != raftpb.EntryNormal:
		return wire.KindMembership, nil
	case len(e.GetData()) == 0:
		return wire.KindEmpty, nil
	}
	req, k, err := wire.Unmarshal(e.Data)
	if err != nil || k != wire.KindRequest {
		return k, err
	}
	if req.ClusterVersionSet != nil {
		v, err := semver.NewVersion(req.ClusterVersionSet.Ver)
		if err == nil {
			r.members.MustSaveClusterVersionToBackend(v)
		}
		return wire.KindMembership, err
	}
	if r.applyDirect(req) {
		r.directCount++
		return k, nil
	}
	defer r.updateUnrestricted()
	result, _ := apply.Apply(r.lg, e, r.applier, r.waiters, membership.ApplyBoth)
	if result != nil && result.Physc != nil {
		return k, r.waitCompaction(ctx, result.Physc)
	}
	return k, nil
}

// close commits the applied entries and closes the db.
func (r *replayer) close() (err error) {
	defer recoverAs(&err)
	r.lessor.Stop()
	err = r.kv.Close()
	r.be.ForceCommit()
	return errors.Join(err, r.be.Close())
}

// The remaining methods implement apply.RaftStatusGetter and apply.SnapshotServer. They are used only
// to fill in response headers.

func (r *replayer) MemberID() types.ID     { return 0 }
func (r *replayer) Leader() types.ID       { return 0 }
func (r *replayer) CommittedIndex() uint64 { return r.index.ConsistentIndex() }
func (r *replayer) AppliedIndex() uint64   { return r.index.ConsistentIndex() }
func (r *replayer) Term() uint64           { return 0 }
func (r *replayer) ForceSnapshot()         {}
