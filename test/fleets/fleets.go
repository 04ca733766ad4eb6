// Package fleets makes up clusters for the tests of `salvor fleet`: their configuration files, and the
// status that their agents would publish, on a real S3 server.
package fleets

import (
	"crypto/ed25519"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/heartbeat"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/vault/s3"
	"github.com/salvor-project/salvor/internal/vault/target"
	"github.com/salvor-project/salvor/internal/workflow/fleet"
	"github.com/salvor-project/salvor/internal/workflow/status"
	"github.com/salvor-project/salvor/test/s3server"
)

// Fleet is a directory of configuration files, and their S3 server.
type Fleet struct {
	Dir         string
	Server      *s3server.Server
	Key         ed25519.PrivateKey
	t           testing.TB
	credentials string
	pool        s3.Pool
}

// New returns an empty fleet.
func New(t testing.TB) *Fleet {
	f := &Fleet{Dir: t.TempDir(), Server: s3server.Start(t), t: t, credentials: filepath.Join(t.TempDir(), "credentials")}
	f.Key = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	f.Check(os.WriteFile(f.credentials, fmt.Appendf(nil, "[default]\naws_access_key_id=%s\naws_secret_access_key=%s\n", s3server.AccessKey, s3server.SecretKey), 0o600))
	t.Cleanup(f.pool.Close)
	return f
}

// Check ends the test if err is not nil.
func (f *Fleet) Check(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// Bucket creates a bucket if necessary, and returns a target in it.
func (f *Fleet) Bucket(name, prefix string) cluster.VaultTarget {
	f.Check(os.MkdirAll(filepath.Join(f.Server.Root, name), 0o700))
	return cluster.VaultTarget{Name: name, S3: &cluster.VaultS3{Endpoint: "http://" + f.Server.Endpoint, Bucket: name, Prefix: prefix, Credentials: f.credentials}}
}

// Configure writes the file of a cluster with three hosts. None of its keys exists.
func (f *Fleet) Configure(name string, targets ...cluster.VaultTarget) {
	cfg := cluster.Config{Cluster: name, Identity: cluster.RecordedIdentity{KubeSystemUID: "uid"}}
	cfg.Vault = &cluster.Vault{Targets: targets, Identity: "/missing/identity", SigningKey: "/missing/signing.key",
		Trusted: []string{catalog.FormatPublic(f.Key.Public().(ed25519.PublicKey))}}
	for i := 1; i <= 3; i++ {
		host, address := fmt.Sprint("cp-", i), fmt.Sprint("127.0.0.", i)
		m := cluster.Member{Name: host, Host: host, DataDir: "/missing/etcd", ClientURLs: []string{"http://" + address + ":2"}, PeerURLs: []string{"http://" + address + ":3"}}
		m.Run.Systemd = "etcd.service"
		cfg.Hosts, cfg.Members = append(cfg.Hosts, cluster.Host{Name: host, Via: cluster.ViaSSH, Address: address + ":1"}), append(cfg.Members, m)
	}
	b, err := config.Render(cfg, nil)
	f.Check(err)
	f.Check(os.WriteFile(filepath.Join(f.Dir, name+".yaml"), b, 0o600))
}

// Open opens a target.
func (f *Fleet) Open(t cluster.VaultTarget) target.Target {
	opened, err := backup.OpenStatusTarget(t, &f.pool)
	f.Check(err)
	if c, ok := opened.(io.Closer); ok {
		f.t.Cleanup(func() { _ = c.Close() })
	}
	return opened
}

// Add configures a cluster and publishes its status.
func (f *Fleet) Add(d fleet.Document, t cluster.VaultTarget) {
	f.Configure(d.Report.Cluster, t)
	f.Check(d.Publish(f.t.Context(), heartbeat.NewWriter(f.Open(t), d.Report.Cluster), f.Key))
}

// Healthy returns the status of a cluster that was safe age ago.
func Healthy(name string, age time.Duration) fleet.Document {
	const day = 24 * time.Hour
	at := time.Now().UTC().Add(-age)
	ok := func(text i18n.Text) status.Check { return status.Passed(verdict.Read("test", nil), text) }
	return fleet.Document{Version: 1, Object: heartbeat.Key(name, "test", at), Published: at, Checked: at,
		Every: cluster.Duration(time.Minute), Agent: "root@cp-1", KubeSystemUID: "uid",
		Report: status.Report{Cluster: name, At: at, Safe: true, State: ok(i18n.Text{}).State,
			Health:       status.Health{Check: ok(i18n.Textf("all %d etcd members are serving", 3)), Scenario: diagnose.Healthy},
			Backup:       status.Backup{Check: ok(i18n.Textf("proven, %s old; %s", "23m", i18n.Textf("%d copies", 2))), Created: at.Add(-23 * time.Minute), Copies: []string{"s3", "disk"}},
			Log:          status.Log{Check: ok(i18n.Textf("current, %s behind", "1s")), Targets: []raftlog.Status{{Target: "s3", State: raftlog.UpToDate, Last: 20361, BehindSeconds: 1}}},
			Certificates: status.Certificates{Check: ok(i18n.Textf("next expiry in %s (%s on %s)", "211d", "apiserver.crt", "cp-1")), Expires: at.Add(212 * day)},
			Drill:        status.Drill{Check: ok(i18n.Textf("passed %s ago", "6d")), At: at.Add(-6 * day)},
			Quarantine:   status.Quarantine{Check: ok(i18n.Textf("none"))},
		}}
}
