// Package objectstest fills a real etcd with a small cluster's data, and provides that data as
// every kind of source that Salvor reads.
package objectstest

import (
	"context"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/workflow/objects"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/wait"
)

// World is a test cluster whose data is stored in a real etcd.
type World struct {
	*testing.T
	Config cluster.Config
	Client *clientv3.Client
	// Before is the revision before the last changes. At that revision, the ConfigMap shop/settings has
	// the value "old" and the Pod shop/gone exists.
	Before int64
	// Newest is the last revision.
	Newest int64
	// Keys is the path of an encryption configuration that decrypts the Secret shop/password.
	Keys string

	dir  string
	etcd *embed.Etcd
}

// New starts an etcd and fills it.
func New(t *testing.T) *World {
	t.Helper()
	w := &World{T: t, dir: t.TempDir()}
	w.Keys = w.write("encryption.yaml", []byte(encryptionConfig))
	w.start()
	w.fill()
	return w
}

func (w *World) start() {
	w.Helper()
	at := func() url.URL { return url.URL{Scheme: "http", Host: "127.0.0.1:" + strconv.Itoa(ports.Free(w))} }
	client, peer := at(), at()
	c := embed.NewConfig()
	c.Name, c.Dir = "m1", filepath.Join(w.dir, "etcd")
	c.ListenClientUrls, c.AdvertiseClientUrls = []url.URL{client}, []url.URL{client}
	c.ListenPeerUrls, c.AdvertisePeerUrls = []url.URL{peer}, []url.URL{peer}
	c.InitialCluster = "m1=" + peer.String()
	c.LogLevel, c.LogOutputs, c.UnsafeNoFsync = "fatal", []string{filepath.Join(w.dir, "log")}, true
	c.BackendBatchInterval, c.BackendBatchLimit = time.Hour, 1<<30 // keeps the WAL ahead of the db
	e, err := embed.StartEtcd(c)
	if err != nil {
		w.Fatal(err)
	}
	w.etcd = e
	w.Cleanup(e.Close)
	select {
	case <-e.Server.ReadyNotify():
	case <-time.After(wait.StallLimit):
		w.Fatal("etcd is not ready")
	}
	w.Config = cluster.Config{Cluster: "demo", Hosts: []cluster.Host{{Name: "h", Via: cluster.ViaLocal, StateDir: filepath.Join(w.dir, "state")}},
		Members: []cluster.Member{{Name: "m1", Host: "h", DataDir: c.Dir, ClientURLs: []string{client.String()}, PeerURLs: []string{peer.String()}}}}
	w.Config.Backup = &cluster.Backup{Files: []string{w.Keys}}
	w.Client, err = clientv3.New(clientv3.Config{Endpoints: []string{client.String()}, DialTimeout: 10 * time.Second})
	if err != nil {
		w.Fatal(err)
	}
	w.Cleanup(func() { _ = w.Client.Close() })
}

// Options returns options with which every kind of source can be opened.
func (w *World) Options() objects.Options {
	return objects.Options{Config: func() (cluster.Config, error) { return w.Config, nil }, Fleet: w.Fleet, Scratch: w.TempDir()}
}

// Fleet returns a fleet whose hosts all run in this process.
func (w *World) Fleet(cfg cluster.Config) (*rpc.Fleet, error) {
	side := transport.Command{Version: "test", Sources: rpc.Sources(), Methods: func(string) transport.Methods { return rpc.Methods("test") }}
	return rpc.NewFleet(cfg, "test", func(h cluster.Host) (transport.Transport, error) {
		return transport.Local{Run: side.Run, Name: h.Name}, nil
	})
}

// Snapshot saves a snapshot file.
func (w *World) Snapshot() string {
	w.Helper()
	r, err := w.Client.Snapshot(w.Context())
	if err != nil {
		w.Fatal(err)
	}
	defer r.Close()
	b, err := io.ReadAll(r)
	if err != nil {
		w.Fatal(err)
	}
	return w.write("snapshot.db", b)
}

// DataDir copies the data dir as a power loss would leave it, with the last writes only in the WAL.
func (w *World) DataDir() string {
	w.Helper()
	to := filepath.Join(w.TempDir(), "etcd")
	if err := os.CopyFS(to, os.DirFS(w.Config.Members[0].DataDir)); err != nil {
		w.Fatal(err)
	}
	return to
}

// Aside returns a directory like the one that a recovery moves aside if the data dir is a mount point.
func (w *World) Aside() string {
	w.Helper()
	dir := w.DataDir()
	to := filepath.Join(dir, "member.salvor-case")
	if err := os.Rename(filepath.Join(dir, "member"), to); err != nil {
		w.Fatal(err)
	}
	return to
}

// Backup takes an encrypted backup and adds its vault to the configuration.
func (w *World) Backup() {
	w.Helper()
	dir := w.TempDir()
	sign, identity := filepath.Join(dir, "sign"), filepath.Join(dir, "key")
	if _, _, err := backup.SigningKey(sign); err != nil {
		w.Fatal(err)
	}
	recipient, err := backup.NewIdentity(identity, time.Now())
	if err != nil {
		w.Fatal(err)
	}
	w.Config.Vault = &cluster.Vault{SigningKey: sign, Identity: identity, Recipients: []string{recipient},
		Targets: []cluster.VaultTarget{{Name: "one", Dir: w.TempDir()}}}
	v, err := backup.Open(w.Config.Vault, backup.Options{Encrypt: true})
	if err != nil {
		w.Fatal(err)
	}
	defer v.Close()
	for name, err := range v.Prepare(w.Context()) {
		if err != nil {
			w.Fatalf("%s: %v", name, err)
		}
	}
	fleet, err := w.Fleet(w.Config)
	if err != nil {
		w.Fatal(err)
	}
	defer fleet.Close()
	if _, err := (backup.Job{Vault: v, Fleet: fleet, Version: "test"}).Run(w.Context()); err != nil {
		w.Fatal(err)
	}
}

func (w *World) write(name string, b []byte) string {
	w.Helper()
	path := filepath.Join(w.dir, name)
	if err := os.WriteFile(path, b, 0o600); err != nil {
		w.Fatal(err)
	}
	return path
}

// Open opens a source and closes it when the test ends.
func (w *World) Open(ctx context.Context, name string, o objects.Options) *objects.Source {
	w.Helper()
	s, err := objects.Open(ctx, name, o)
	if err != nil {
		w.Fatal(err)
	}
	w.Cleanup(func() { _ = s.Close() })
	return s
}
