// Package boot starts an embedded etcd on a restored copy of the data, never on a member's data dir.
// It is separate from datadir so that code that only reads or writes etcd's files does not link
// etcd's network server.
package boot

import (
	"context"
	"net/url"
	"sync"

	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// HashKV starts the embedded etcd, returns its HashKV at revision, and stops it. It is the
// value for datadir.CheckOptions.Boot.
func HashKV(ctx context.Context, member datadir.RestoreMember, peer string, revision int64) (datadir.KVHash, error) {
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
		return datadir.KVHash{}, &datadir.BootError{Why: fatal.reason(s.err)}
	}
	defer s.etcd.Close()
	select {
	case <-s.etcd.Server.ReadyNotify():
	case <-ctx.Done():
		return datadir.KVHash{}, &datadir.BootError{Why: fatal.reason(ctx.Err())}
	}
	store := s.etcd.Server.KV()
	h, _, err := store.HashStorage().HashByRev(revision)
	if err != nil {
		return datadir.KVHash{}, &datadir.BootError{Why: err.Error()}
	}
	count, err := store.Range(ctx, []byte{0}, []byte{}, mvcc.RangeOptions{Rev: revision, CountOnly: true})
	if err != nil {
		return datadir.KVHash{}, &datadir.BootError{Why: err.Error()}
	}
	return datadir.KVHash{Hash: h.Hash, Revision: h.Revision, CompactRevision: h.CompactRevision, Keys: int64(count.Count)}, nil
}

// startEtcd starts the embedded etcd, and turns panics that bypass its logger into errors.
func startEtcd(cfg *embed.Config) (_ *embed.Etcd, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = i18n.Errorf("etcd's code panicked: %v", p)
		}
	}()
	return embed.StartEtcd(cfg)
}

// embeddedConfig returns the configuration of an etcd that has no peers, elects itself immediately
// and listens on a free loopback port.
func embeddedConfig(member datadir.RestoreMember, peer string) (*embed.Config, *fatalHook) {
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
func ServeCopy(ctx context.Context, member datadir.RestoreMember) (string, error) {
	_, address, err := serveUntilExit(ctx, member, embed.ClusterStateFlagExisting)
	return address, err
}

// ServeEmpty is like ServeCopy, for a new data dir. put stores a value without going through raft,
// which is much faster and safe in a cluster that is thrown away.
func ServeEmpty(ctx context.Context, member datadir.RestoreMember) (address string, put func(key string, value []byte), err error) {
	e, address, err := serveUntilExit(ctx, member, embed.ClusterStateFlagNew)
	return address, func(key string, value []byte) { e.Server.KV().Put([]byte(key), value, 0) }, err
}

func serveUntilExit(ctx context.Context, member datadir.RestoreMember, clusterState string) (*embed.Etcd, string, error) {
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
