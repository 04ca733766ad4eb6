package etcd_test

import (
	"context"
	"fmt"
	"net/url"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/wait"
)

// electionTimeout is etcd's default. With a shorter one, leaders change on a busy machine.
const electionTimeout = time.Second

// testMember is a real etcd member that runs in this process.
type testMember struct {
	cluster.Member
	server *embed.Etcd
	closed bool
}

// stop stops the member. It is safe to call more than once.
func (n *testMember) stop() {
	if !n.closed {
		n.closed = true
		n.server.Close()
	}
}

// freeURLs returns n loopback URLs with free ports.
func freeURLs(t *testing.T, n int) []url.URL {
	t.Helper()
	var out []url.URL
	for range n {
		out = append(out, url.URL{Scheme: "http", Host: "127.0.0.1:" + strconv.Itoa(ports.Free(t))})
	}
	return out
}

// prepareMembers configures n members, and returns them with a function that starts one.
func prepareMembers(t *testing.T, n int) ([]*testMember, func(i int, initial, state string) error) {
	t.Helper()
	urls := freeURLs(t, 2*n)
	dir := t.TempDir()
	var out []*testMember
	for i := range n {
		name := fmt.Sprintf("m%d", i+1)
		out = append(out, &testMember{Member: cluster.Member{Name: name, DataDir: filepath.Join(dir, name),
			ClientURLs: []string{urls[2*i].String()}, PeerURLs: []string{urls[2*i+1].String()}}})
	}
	start := func(i int, initial, state string) error {
		c := embed.NewConfig()
		c.Name, c.Dir = out[i].Name, out[i].DataDir
		c.ListenClientUrls, c.AdvertiseClientUrls = []url.URL{urls[2*i]}, []url.URL{urls[2*i]}
		c.ListenPeerUrls, c.AdvertisePeerUrls = []url.URL{urls[2*i+1]}, []url.URL{urls[2*i+1]}
		c.InitialCluster, c.ClusterState = initial, state
		c.TickMs, c.ElectionMs = 20, uint(electionTimeout.Milliseconds())
		c.LogLevel, c.LogOutputs = "fatal", []string{filepath.Join(dir, "log")}
		c.QuotaBackendBytes = 16 << 20
		c.UnsafeNoFsync = true
		s, err := embed.StartEtcd(c)
		if err == nil {
			out[i].server, out[i].closed = s, false
			t.Cleanup(out[i].stop)
		}
		return err
	}
	return out, start
}

// startCluster starts n members as a new cluster and waits until it is ready.
func startCluster(t *testing.T, n int) []*testMember {
	t.Helper()
	all, start := prepareMembers(t, n)
	var ms []cluster.Member
	for _, m := range all {
		ms = append(ms, m.Member)
	}
	for i := range all {
		if err := start(i, cluster.InitialCluster(ms), "new"); err != nil {
			t.Fatal(err)
		}
	}
	for _, m := range all {
		select {
		case <-m.server.Server.ReadyNotify():
		case <-time.After(wait.StallLimit):
			t.Fatalf("%s is not ready", m.Name)
		}
	}
	return all
}

func dial(t *testing.T, m cluster.Member) *etcd.Client {
	t.Helper()
	c, err := etcd.Dial(t.Context(), m.ClientURLs, cluster.TLS{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// rawClient returns etcd's own client, for operations that the package under test lacks.
func rawClient(t *testing.T, m cluster.Member) *clientv3.Client {
	t.Helper()
	c, err := clientv3.New(clientv3.Config{Endpoints: m.ClientURLs})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

func within(t *testing.T, d time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}
