package datadir

import (
	"context"
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"time"

	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// bootTimeout is how long the embedded etcd may take to start on a copy. One second is added for
// every 20 MiB of db.
const bootTimeout = time.Minute

// checkBoot runs level L4. It requires all lower levels to have passed, because damage could make
// etcd's code terminate the process.
func (c *levelChecker) checkBoot(ctx context.Context) error {
	if c.opts.Level < L4 {
		return nil
	}
	if !c.report.Passed {
		c.skip(L4, i18n.Textf("a lower level failed"))
		return nil
	}
	want, err := HashKVOf(ctx, c.report.DB, 0)
	if err != nil {
		return err
	}
	c.report.HashKV = &want
	got, err := c.bootCopy(ctx, want.Revision)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	var refused *bootError
	var damage []cluster.Damage
	if errors.As(err, &refused) {
		damage = append(damage, cluster.NewDamage(cluster.DamageDB, c.report.DB, -1, refused.Text()))
	} else if err != nil {
		return err
	} else if got != want {
		damage = append(damage, cluster.NewDamage(cluster.DamageDB, c.report.DB, -1,
			i18n.Textf("HashKV mismatch: etcd returns %+v, but the file has %+v", got, want)))
	}
	c.addResult(L4, i18n.Textf("HashKV %08x at revision %d (compacted %d), %d {key|keys}", want.Hash, want.Revision, want.CompactRevision, want.Keys), damage)
	return nil
}

type bootError struct{ why string }

func (e *bootError) Error() string { return e.Text().String() }

func (e *bootError) Text() i18n.Text { return i18n.Textf("etcd fails to start on a copy: %s", e.why) }

// bootCopy restores the db into a temporary directory, starts the embedded etcd there as
// a single member on a random local port, and returns its HashKV. It removes the directory afterwards.
func (c *levelChecker) bootCopy(ctx context.Context, revision int64) (KVHash, error) {
	dir, err := os.MkdirTemp(c.opts.Scratch, "salvor-check-")
	if err != nil {
		return KVHash{}, err
	}
	defer os.RemoveAll(dir)
	const peer = "http://127.0.0.1:1"
	member := RestoreMember{Name: "check", Dir: filepath.Join(dir, "etcd")}
	restore, begin := Restore, time.Now()
	if c.opts.Disposable {
		restore = restoreInPlace
	}
	r, err := restore(ctx, RestoreOptions{
		Source: c.report.DB, SkipHashCheck: true, Members: []RestoreMember{member},
		InitialCluster: member.Name + "=" + peer, Token: filepath.Base(dir), Target: Target37,
	}, nil)
	if err != nil {
		return KVHash{}, i18n.Errorf("%w: %w", ErrNotRestored, err)
	}
	c.report.RestoreTime = time.Since(begin)
	timeout := bootTimeout + time.Duration(r.Bytes/(20<<20))*time.Second
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return hashWithEtcd(ctx, member, peer, revision)
}

// hashWithEtcd starts the embedded etcd, returns its HashKV at revision, and stops it.
func hashWithEtcd(ctx context.Context, member RestoreMember, peer string, revision int64) (KVHash, error) {
	cfg, fatal := embeddedConfig(member, peer)
	type started struct {
		etcd *embed.Etcd
		err  error
	}
	result := make(chan started, 1)
	go func() { // a fatal log message exits this goroutine instead of the process
		defer close(result)
		e, err := startEtcd(cfg)
		result <- started{e, err}
	}()
	var s started
	var ok bool
	select {
	case s, ok = <-result:
	case <-ctx.Done():
	}
	if !ok || s.err != nil {
		return KVHash{}, &bootError{fatal.reason(s.err)}
	}
	defer s.etcd.Close()
	select {
	case <-s.etcd.Server.ReadyNotify():
	case <-ctx.Done():
		return KVHash{}, &bootError{fatal.reason(ctx.Err())}
	}
	store := s.etcd.Server.KV()
	h, _, err := store.HashStorage().HashByRev(revision)
	if err != nil {
		return KVHash{}, &bootError{err.Error()}
	}
	count, err := store.Range(ctx, []byte{0}, []byte{}, mvcc.RangeOptions{Rev: revision, CountOnly: true})
	if err != nil {
		return KVHash{}, &bootError{err.Error()}
	}
	return KVHash{Hash: h.Hash, Revision: h.Revision, CompactRevision: h.CompactRevision, Keys: int64(count.Count)}, nil
}

// startEtcd starts the embedded etcd, and turns panics that bypass its logger into errors.
func startEtcd(cfg *embed.Config) (_ *embed.Etcd, err error) {
	defer recoverAs(&err)
	return embed.StartEtcd(cfg)
}

// embeddedConfig returns the configuration of an etcd that has no peers, elects itself immediately
// and listens on a free loopback port.
func embeddedConfig(member RestoreMember, peer string) (*embed.Config, *fatalHook) {
	cfg := embed.NewConfig()
	peerURL, anyPort := url.URL{Scheme: "http", Host: peer[len("http://"):]}, url.URL{Scheme: "http", Host: "127.0.0.1:0"}
	cfg.Name, cfg.Dir, cfg.InitialCluster = member.Name, member.Dir, member.Name+"="+peer
	cfg.ListenPeerUrls, cfg.AdvertisePeerUrls = nil, []url.URL{peerURL}
	cfg.ListenClientUrls, cfg.AdvertiseClientUrls = []url.URL{anyPort}, []url.URL{anyPort}
	cfg.TickMs, cfg.ElectionMs = 10, 100
	cfg.UnsafeNoFsync = true
	cfg.QuotaBackendBytes = 1 << 40
	cfg.ClusterState = embed.ClusterStateFlagExisting
	fatal := &fatalHook{}
	lg := zap.New(zapcore.NewNopCore(), zap.WithFatalHook(fatal), zap.WithPanicHook(fatal))
	cfg.ZapLoggerBuilder = embed.NewZapLoggerBuilder(lg)
	return cfg, fatal
}

// fatalHook records etcd's first fatal log message and exits the goroutine that logged it.
type fatalHook struct {
	mu      sync.Mutex
	message string
}

// OnWrite implements zapcore.CheckWriteHook.
func (w *fatalHook) OnWrite(e *zapcore.CheckedEntry, fields []zapcore.Field) {
	w.mu.Lock()
	if w.message == "" {
		w.message = e.Message
		for _, f := range fields {
			if err, ok := f.Interface.(error); ok {
				w.message += ": " + err.Error()
			}
		}
	}
	w.mu.Unlock()
	zapcore.WriteThenGoexit.OnWrite(e, fields)
}

// reason returns etcd's fatal log message or, if there was none, the message of err.
func (w *fatalHook) reason(err error) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.message != "" || err == nil {
		return w.message
	}
	return err.Error()
}

// ServeCopy runs the embedded etcd on a restored copy until the process exits, and returns its URL.
// It disables authentication, so the process must run in an isolated network.
func ServeCopy(ctx context.Context, member RestoreMember) (string, error) {
	_, address, err := serveUntilExit(ctx, member, embed.ClusterStateFlagExisting)
	return address, err
}

// ServeEmpty is like ServeCopy, for a new data dir. put stores a value without going through raft,
// which is much faster and safe in a cluster that is thrown away.
func ServeEmpty(ctx context.Context, member RestoreMember) (address string, put func(key string, value []byte), err error) {
	e, address, err := serveUntilExit(ctx, member, embed.ClusterStateFlagNew)
	return address, func(key string, value []byte) { e.Server.KV().Put([]byte(key), value, 0) }, err
}

func serveUntilExit(ctx context.Context, member RestoreMember, clusterState string) (*embed.Etcd, string, error) {
	cfg, _ := embeddedConfig(member, member.PeerURLs[0])
	cfg.ClusterState = clusterState
	cfg.ZapLoggerBuilder = embed.NewZapLoggerBuilder(zap.NewExample(zap.IncreaseLevel(zap.PanicLevel)))
	e, err := embed.StartEtcd(cfg)
	if err != nil {
		return nil, "", err
	}
	select {
	case <-e.Server.ReadyNotify():
		e.Server.AuthStore().AuthDisable()
		return e, "http://" + e.Clients[0].Addr().String(), nil
	case <-ctx.Done():
		return nil, "", ctx.Err()
	}
}
