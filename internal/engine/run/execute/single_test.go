package execute

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/test/child"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/ports"
)

// oneEtcd returns the configuration of a real single-member etcd.
func oneEtcd(t *testing.T) cluster.Member {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "etcd")
	client, peer := fmt.Sprint("http://127.0.0.1:", ports.Free(t)), fmt.Sprint("http://127.0.0.1:", ports.Free(t))
	return cluster.Member{Name: "m1", DataDir: dir, ClientURLs: []string{client}, PeerURLs: []string{peer}, Run: cluster.Supervisor{Process: &cluster.Process{
		Command: []string{etcds.Path(t, etcds.V3_7), "--name=m1", "--data-dir=" + dir, "--listen-client-urls=" + client, "--advertise-client-urls=" + client,
			"--listen-peer-urls=" + peer, "--initial-advertise-peer-urls=" + peer, "--initial-cluster=m1=" + peer, "--unsafe-no-fsync"}}}}
}

// serving returns a host on which such an etcd is running and has accepted two writes.
func serving(t *testing.T) testHost {
	t.Helper()
	e := oneEtcd(t)
	m := newTestHost(t, cluster.Node{}, e)
	cmd := exec.CommandContext(t.Context(), e.Run.Process.Command[0], e.Run.Process.Command[1:]...)
	m.must(cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	m.do(action.AwaitQuorum{Member: "m1", Voters: 1})
	for range 2 {
		m.do(action.Canary{Through: "m1", Members: []string{"m1"}, Case: "case"})
	}
	return m
}

func TestIntegrationAddAndRemoveLearner(t *testing.T) {
	t.Parallel()
	m := serving(t)
	add := action.AddLearner{Through: "m1", Name: "m2", PeerURLs: oneEtcd(t).PeerURLs}
	add.NotID = m.once(add).(cluster.MemberEntry).ID
	m.is(add, action.No)
	m.refuses(add, "remove it first")
	m.is(action.PromoteLearner{Through: "m1", PeerURLs: add.PeerURLs}, action.No)
	m.waitsFor(action.AwaitQuorum{Member: "m1", Voters: 2}, "1 of 2 voters has started")
	stranger := oneEtcd(t)
	m.is(action.PromoteLearner{Through: "m1", PeerURLs: stranger.PeerURLs}, action.Unsure)
	m.refuses(action.PromoteLearner{Through: "m1", PeerURLs: stranger.PeerURLs}, "has no member with the peer URLs")
	stranger.Name = "m3"
	m.env.Config.Members = append(m.env.Config.Members, stranger)
	m.refuses(action.StartMember{Member: "m3", Clients: m.env.Config.Members[0].ClientURLs}, "its cluster has no member with the peer URLs")
	list, err := m.env.memberListAt(t.Context(), m.env.Config.Members[0].ClientURLs[0])
	if err != nil {
		t.Fatal(err)
	}
	started := list[slices.IndexFunc(list, func(e cluster.MemberEntry) bool { return e.Name != "" })]
	m.refuses(action.RemoveMember{Through: "m1", ID: started.ID, OnlyUnstarted: true}, "has started since")
	remove := action.RemoveMember{Through: "m1", ID: add.NotID, OnlyUnstarted: true}
	m.once(remove)
	m.do(remove)
}

// After a restore with only --data-dir, the member list has a different peer URL from salvor.yaml.
func TestIntegrationSoleMemberIsReachedUnderAnyPeerURL(t *testing.T) {
	t.Parallel()
	m := serving(t)
	m.env.Config.Members[0].PeerURLs = []string{"http://127.0.0.1:1"}
	m.do(action.Canary{Through: "m1", Members: []string{"m1"}, Case: "case"})
	m.is(action.RemoveMember{Through: "m1", ID: 1}, action.Yes)
}

// A running learner is not counted as a voter, and does not become the leader, until it is promoted.
func TestIntegrationRunningLearnerIsNotAVoter(t *testing.T) {
	t.Parallel()
	m, e := serving(t), oneEtcd(t)
	e.Name = "m2"
	m.env.Config.Members = append(m.env.Config.Members, e)
	m.once(action.AddLearner{Through: "m1", Name: "m2", PeerURLs: e.PeerURLs})
	list, err := m.env.initialClusterToJoin(t.Context(), e, m.env.Config.Members[0].ClientURLs)
	m.must(err)
	cmd := exec.Command(e.Run.Process.Command[0], append(e.Run.Process.Command[1:], "--name=m2", "--initial-cluster="+list, "--initial-cluster-state=existing")...)
	m.must(child.Start(t, cmd))
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	var leader cluster.LiveMember
	m.eventually("the learner has caught up", func() bool {
		leader, _ = m.env.statusOf(t.Context(), m.env.Config.Members[0])
		s, err := m.env.statusOf(t.Context(), e)
		return err == nil && s.Leader == leader.MemberID && s.AppliedIndex >= leader.AppliedIndex
	})
	m.do(action.Defragment{Member: "m1"})
	q := m.do(action.AwaitQuorum{Member: "m1", Voters: 1}).(Quorum)
	m.same("leader and voters", []any{q.Leader, q.Voters}, []any{leader.MemberID, []string{"m1"}})
	m.once(action.PromoteLearner{Through: "m1", Name: "m2", PeerURLs: e.PeerURLs})
	m.do(action.AwaitQuorum{Member: "m1", Voters: 2})
}

func TestIntegrationMaintenanceOfOneMember(t *testing.T) {
	t.Parallel()
	m := serving(t)
	m.is(action.Compact{Through: "m1", Revision: 1}, action.Yes)
	m.once(action.Compact{Through: "m1", Revision: 3})
	m.do(action.Compact{Through: "m1", Revision: 3})
	m.is(action.Defragment{Member: "m1"}, action.Yes)
	begin := time.Now()
	if m.do(action.Defragment{Member: "m1"}); time.Since(begin) < 500*time.Millisecond {
		t.Error("Defragment did not wait to see whether a compaction still frees pages")
	}
	m.is(action.DisarmAlarm{Through: "m1", Type: "NOSPACE"}, action.Yes)
	m.do(action.DisarmAlarm{Through: "m1", Type: "NOSPACE"})
	c, err := m.env.dial(t.Context(), "m1")
	m.must(err)
	defer c.Close()
	m.must(retry(t.Context(), leaderTimeout, func(ctx context.Context) error {
		told := int64(0)
		w := learnerWatch{env: m.env, name: "m1", through: c, report: func(p transport.Progress) { told = p.Done }}
		if !w.advanced(ctx) || told != int64(w.applied) || w.advanced(ctx) {
			return fmt.Errorf("got index %d and progress %d, want one advance to the same index", w.applied, told)
		}
		return nil
	}))
}

// A read that succeeds must end the retries, or every recovery would wait out the limit.
func TestIntegrationCanaryIsReadOnce(t *testing.T) {
	t.Parallel()
	m := serving(t)
	before := m.rangeRequests()
	m.do(action.Canary{Through: "m1", Members: []string{"m1"}, Case: "case"})
	// A slow machine can time out twice before the limit.
	if n := m.rangeRequests() - before; n < 1 || n > 3 {
		t.Errorf("etcd served %d reads of the canary, want 1", n)
	}
}

// rangeRequests returns the number of reads that the host's etcd has served to clients.
func (m testHost) rangeRequests() (n int) {
	m.Helper()
	req, err := http.NewRequestWithContext(m.Context(), http.MethodGet, m.env.Config.Members[0].ClientURLs[0]+"/metrics", nil)
	m.must(err)
	resp, err := http.DefaultClient.Do(req)
	m.must(err)
	defer resp.Body.Close()
	metrics, err := io.ReadAll(resp.Body)
	m.must(err)
	_, value, _ := strings.Cut(string(metrics), `grpc_server_started_total{grpc_method="Range",grpc_service="etcdserverpb.KV",grpc_type="unary"}`)
	_, err = fmt.Sscan(value, &n)
	m.must(err)
	return n
}

func TestIntegrationCanaryFailsThroughAnotherCluster(t *testing.T) {
	t.Parallel()
	m, other := serving(t), serving(t).env.Config.Members[0]
	other.Name = "m2"
	m.env.Config.Members = append(m.env.Config.Members, other)
	m.waits(action.Canary{Through: "m1", Members: []string{"m2"}, Case: "case"})
	m.do(action.Defragment{Member: "m1"}) // leadership is not transferred to another cluster either
	m.env.Config.Members[0].ClientURLs = other.ClientURLs
	m.waits(action.Compact{Through: "m1", Revision: 2})
}

// synctest skips the timeouts.
func TestIntegrationUnresponsiveClusterTimesOut(t *testing.T) {
	for words, x := range map[string]struct {
		a     action.Action
		limit time.Duration
	}{
		"wait for quorum through m1":            {action.AwaitQuorum{Member: "m1"}, quorumTimeout},
		"compact: connect to the cluster of m1": {action.Compact{Through: "m1", Revision: 2}, leaderTimeout},
		"NOSPACE: connect to the cluster of m1": {action.DisarmAlarm{Through: "m1", Type: "NOSPACE"}, leaderTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			m, begin := newTestHost(t, cluster.Node{}, oneEtcd(t)), time.Now()
			_, err := m.try(x.a, 10*time.Minute)
			if took := time.Since(begin); err == nil || !strings.Contains(err.Error(), words) || took < x.limit || took > x.limit+10*time.Second {
				t.Errorf("got %v after %s, want %q after %s", err, took, words, x.limit)
			}
			if state, _, _ := Done(t.Context(), m.env, x.a); state == action.Yes {
				t.Errorf("%s counts as done", x.a.Kind())
			}
		})
	}
}

func TestIntegrationCanaryReadTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, begin := newTestHost(t, cluster.Node{}, oneEtcd(t)), time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		if err, took := m.env.awaitCanary(ctx, "m1", "key", "value"), time.Since(begin); err == nil || took < 15*time.Second || took > 25*time.Second {
			t.Errorf("got %v after %s, want an error after some seconds", err, took)
		}
	})
}

func TestIntegrationBuildMemberDoneChecksIdentityAndOwner(t *testing.T) {
	t.Parallel()
	m, dir := serving(t), t.TempDir()
	m.once(action.SaveSnapshot{Member: "m1", Out: dir + "/saved.db"})
	m.do(action.CheckImage{Path: dir + "/saved.db"})
	m.refuses(action.CheckImage{Path: dir + "/saved.db", SHA256: "00"}, "has changed")
	m.once(action.Salvage{DB: dir + "/saved.db", Out: dir + "/image.db"})
	e := cluster.Member{Name: "m1", DataDir: dir + "/data", WALDir: dir + "/wal", PeerURLs: oneEtcd(t).PeerURLs}
	m.env.Config.Members = []cluster.Member{e}
	m.must(os.Mkdir(e.DataDir, 0o700))
	m.must(os.Chmod(e.DataDir, 0o750))
	b := action.BuildMember{Member: "m1", Name: "m1", Image: dir + "/image.db", Dir: dir + "/data.new", WALDir: dir + "/wal.new", OwnerFrom: e.DataDir,
		PeerURLs: e.PeerURLs, InitialCluster: "m1=" + e.PeerURLs[0], Token: "one", Bump: 100}
	want := m.once(b).(Built)
	if info, err := os.Stat(b.WALDir); err != nil || info.Mode().Perm() != 0o750 {
		t.Errorf("the WAL dir is %v, %v; want the mode of the old data dir", info, err)
	}
	for _, owner := range [][2]int{{4711, -1}, {-1, 4711}} {
		if os.Chown(b.Dir, owner[0], owner[1]) == nil { // only root can
			m.once(b)
		}
	}
	another := b
	another.Token = "two"
	m.is(another, action.Unsure)
	m.once(action.PutInPlace{From: b.Dir, To: e.DataDir})
	m.once(action.PutInPlace{From: b.WALDir, To: e.WALDir})
	m.is(another, action.No)
	if got := m.is(b, action.Yes).(Built); got.Revision != want.Revision || got.Dir != e.DataDir {
		t.Errorf("after the rename got %+v, but built %+v", got, want)
	}
	for _, stranger := range []Built{{ClusterID: want.ClusterID}, {MemberID: want.MemberID}} {
		if r := builtRevision(stranger, b); r != 0 {
			t.Errorf("builtRevision(%+v) = %d, want 0", stranger, r)
		}
	}
	m.must(os.Remove(b.Dir + ".salvor.json"))
	if got := m.is(b, action.Yes).(Built); got.Revision != 0 {
		t.Errorf("revision %d is taken from a db that may have grown since", got.Revision)
	}
}

func TestWorthDefragmenting(t *testing.T) {
	const mb = 1 << 20
	for _, x := range []struct {
		size, used, quota int64
		want              bool
	}{
		{80 * mb, 80 * mb, 100 * mb, false}, {80*mb + 1, 80 * mb, 100 * mb, true},
		{100 * mb, 85 * mb, 0, false}, {100 * mb, 85*mb - 1, 0, true},
		{2 * mb, mb + 1, 0, false}, {2 * mb, mb, 0, true},
	} {
		if got := worthDefragmenting(cluster.LiveMember{DBSize: x.size, DBInUse: x.used, DBQuota: x.quota}); got != x.want {
			t.Errorf("%+v: got %v, want %v", x, got, x.want)
		}
	}
}
