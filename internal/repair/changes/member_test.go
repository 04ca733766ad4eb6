package changes

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3client"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir/walstream"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

type testMember struct {
	cluster.Member
	t      *testing.T
	client *clientv3.Client
	// revisions has the mod revision of each key.
	revisions map[string]int64
}

func startMember(t *testing.T) *testMember {
	cfg, anyPort := embed.NewConfig(), []url.URL{{Scheme: "http", Host: "127.0.0.1:0"}}
	cfg.Dir, cfg.LogLevel, cfg.UnsafeNoFsync = t.TempDir(), "fatal", true
	cfg.ListenClientUrls, cfg.ListenPeerUrls = anyPort, anyPort
	e, err := embed.StartEtcd(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(e.Close)
	<-e.Server.ReadyNotify()
	m := cluster.Member{Name: "m1", DataDir: cfg.Dir, ClientURLs: []string{"http://" + e.Clients[0].Addr().String()}}
	return &testMember{m, t, v3client.New(e.Server), map[string]int64{}}
}

// write stores a version of some objects, as an API server does, and returns the new entries of the WAL.
func (m *testMember) write(version string, objects int) []walstream.Entry {
	for i := range objects {
		key := fmt.Sprint("/registry/example.org/widgets/shop/", i)
		r, err := m.client.Txn(m.t.Context()).If(clientv3.Compare(clientv3.ModRevision(key), "=", m.revisions[key])).
			Then(clientv3.OpPut(key, fmt.Sprint(version, i))).Commit()
		if err != nil {
			m.t.Fatal(err)
		}
		m.revisions[key] = r.Header.Revision
	}
	var r memberReader
	applied, err := r.connect(m.t.Context(), m.Member, cluster.TLS{})
	if err != nil {
		m.t.Fatal(err)
	}
	defer r.client.Close()
	log := walstream.Follow(0, 0, m.WAL())
	defer log.Close()
	entries, err := log.Read(applied, 1<<20)
	entries = slices.DeleteFunc(entries, func(e walstream.Entry) bool { return len(e.Writes()) == 0 }) // etcd adds its own at any time
	if err != nil || len(entries) < objects {
		m.t.Fatalf("got %d entries, %v; want at least %d", len(entries), err, objects)
	}
	return entries[len(entries)-objects:]
}

// wantEdits checks that the output leads from one version of some objects to another.
func wantEdits(t *testing.T, out *bytes.Buffer, from, to string, objects int) {
	t.Helper()
	var got, want []string
	for in := json.NewDecoder(out); in.More(); {
		var w Write
		if err := in.Decode(&w); err != nil {
			t.Fatal(err)
		}
		got = append(got, string(w.Before)+" "+string(w.After))
	}
	for i := range objects {
		want = append(want, fmt.Sprint(from, i, " ", to, i))
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestEarlierVersionsAreReadAhead(t *testing.T) {
	const objects = 2*maxReadAhead + 10
	m := startMember(t)
	m.write("a", objects)
	entries := m.write("b", objects)
	var out bytes.Buffer
	r := &memberReader{out: json.NewEncoder(&out)}
	if _, err := r.connect(t.Context(), m.Member, cluster.TLS{}); err != nil {
		t.Fatal(err)
	}
	defer r.client.Close()
	r.tracker = NewTracker(Scope{}, func(w walstream.Write) (Prior, error) { return r.prior(t.Context(), w) })
	for i, e := range entries { // as if the WAL began with them
		r.entries = entries[i:]
		if err := r.addRequests(t.Context(), e.Writes()); err != nil {
			t.Fatal(err)
		}
	}
	wantEdits(t, &out, "a", "b", objects)
	if len(r.answers) != 10 {
		t.Errorf("the last batch read %d keys, want 10", len(r.answers))
	}
}

func TestUnshippedWritesReplaceShippedValues(t *testing.T) {
	m := startMember(t)
	first := m.write("a", 5)[0]
	last := m.write("b", 5)[4]
	m.write("c", 2)
	if _, err := m.client.Compact(t.Context(), m.revisions["/registry/example.org/widgets/shop/1"]); err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	shipped := Shipped{First: first.Index, Last: last.Index, Sum: raftlog.Entry(last).Sum(), At: time.Now()}
	reach, err := SendWrites(t.Context(), cluster.Config{Members: []cluster.Member{m.Member}}, m.Name, Request{Shipped: shipped}, &out)
	if err != nil || !reach.LeftOutShipped {
		t.Fatalf("got %+v, %v", reach, err)
	}
	wantEdits(t, &out, "b", "c", 2)
}
