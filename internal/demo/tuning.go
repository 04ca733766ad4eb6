package demo

import (
	"encoding/json"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
)

// Tuning overrides etcd's defaults for a demo member. The zero value keeps the defaults.
type Tuning struct {
	// Quota is --quota-backend-bytes.
	Quota int64
	// BatchInterval and BatchLimit control how long writes are buffered before they are committed to the
	// db file. A long interval leaves the db behind its WAL.
	BatchInterval time.Duration
	BatchLimit    int
	// SnapshotCount is --snapshot-count; a snapshot flushes the db as well.
	SnapshotCount uint64
	// MaxWALs is --max-wals, the number of WAL files that a purge leaves.
	MaxWALs uint
	// NoFsync disables fsync. It is for templates and tests.
	NoFsync bool
}

// The raft timeouts are long enough for two busy cores and short enough for a demo.
const (
	heartbeatInterval = 100 * time.Millisecond
	electionTimeout   = 1000 * time.Millisecond
)

// memberFile is etcd's configuration file (--config-file); the names are
// those of etcd's server/embed/config.go. Durations are nanoseconds there.
type memberFile struct {
	Name           string        `json:"name"`
	DataDir        string        `json:"data-dir"`
	Heartbeat      int64         `json:"heartbeat-interval"`
	Election       int64         `json:"election-timeout"`
	ListenPeer     string        `json:"listen-peer-urls"`
	ListenClient   string        `json:"listen-client-urls"`
	AdvertisePeer  string        `json:"initial-advertise-peer-urls"`
	AdvertiseURLs  string        `json:"advertise-client-urls"`
	InitialCluster string        `json:"initial-cluster"`
	InitialState   string        `json:"initial-cluster-state"`
	Token          string        `json:"initial-cluster-token"`
	ClientSecurity securityFile  `json:"client-transport-security"`
	PeerSecurity   securityFile  `json:"peer-transport-security"`
	Quota          int64         `json:"quota-backend-bytes,omitempty"`
	BatchInterval  time.Duration `json:"backend-batch-interval,omitempty"`
	BatchLimit     int           `json:"backend-batch-limit,omitempty"`
	SnapshotCount  uint64        `json:"snapshot-count,omitempty"`
	MaxWALs        uint          `json:"max-wals,omitempty"`
	NoFsync        bool          `json:"unsafe-no-fsync,omitempty"`
	LogLevel       string        `json:"log-level"`
	LogOutputs     []string      `json:"log-outputs"`
	Gateway        bool          `json:"enable-grpc-gateway"`
}

type securityFile struct {
	Cert           string `json:"cert-file"`
	Key            string `json:"key-file"`
	ClientCertAuth bool   `json:"client-cert-auth"`
	CA             string `json:"trusted-ca-file"`
}

// Tune rewrites a member's configuration file. It takes effect at the member's next start.
func (c *Cluster) Tune(name string, t Tuning) error {
	m, ok := c.member(name)
	if !ok {
		return i18n.Errorf("tune member: there is no member %q", name)
	}
	security := func(use string) securityFile {
		return securityFile{Cert: c.certPath(name, use), Key: c.keyPath(name, use), ClientCertAuth: true, CA: c.caPath()}
	}
	file := memberFile{
		Name: name, DataDir: c.DataDir(name),
		Heartbeat: heartbeatInterval.Milliseconds(), Election: electionTimeout.Milliseconds(),
		ListenPeer: m.peerURL(), ListenClient: m.clientURL(), AdvertisePeer: m.peerURL(), AdvertiseURLs: m.clientURL(),
		InitialCluster: c.initialCluster(), InitialState: "new", Token: Token,
		ClientSecurity: security("server"), PeerSecurity: security("peer"),
		Quota: t.Quota, BatchInterval: t.BatchInterval, BatchLimit: t.BatchLimit,
		SnapshotCount: t.SnapshotCount, MaxWALs: t.MaxWALs, NoFsync: t.NoFsync,
		LogLevel: "warn", LogOutputs: []string{"stderr"},
	}
	b, err := json.MarshalIndent(file, "", "  ")
	if err != nil {
		return i18n.Errorf("tune member %s: %w", name, err)
	}
	return pki.WriteFile(c.configPath(name), append(b, '\n'))
}
