package execute

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/permit"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/test/child"
)

// slowLink returns a URL that forwards to another one, at 100 KiB/s until fast is set.
func slowLink(t *testing.T, to string, fast *atomic.Bool) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	forward := func(in net.Conn) {
		defer in.Close()
		out, err := net.Dial("tcp", strings.TrimPrefix(to, "http://"))
		if err != nil {
			return
		}
		defer out.Close()
		go func() { _, _ = io.Copy(in, out) }()
		for err == nil {
			if _, err = io.CopyN(out, in, 1<<10); !fast.Load() {
				time.Sleep(10 * time.Millisecond)
			}
		}
	}
	go func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			go forward(in)
		}
	}()
	return "http://" + l.Addr().String()
}

func TestIntegrationReceivingASnapshotIsProgress(t *testing.T) {
	t.Parallel()
	var sawBytes atomic.Bool
	leader, learner := oneEtcd(t), oneEtcd(t)
	learner.Name, learner.PeerURLs = "m2", []string{slowLink(t, learner.PeerURLs[0], &sawBytes)}
	m := newTestHost(t, cluster.Node{}, leader, learner)
	start := func(e cluster.Member, flags ...string) {
		cmd := exec.Command(e.Run.Process.Command[0], append(e.Run.Process.Command[1:], flags...)...)
		m.must(child.Start(t, cmd))
		t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	}
	start(leader, "--snapshot-count=1", "--snapshot-catchup-entries=1")
	m.do(action.AwaitQuorum{Member: "m1", Voters: 1})
	c, err := m.env.dial(t.Context(), "m1")
	m.must(err)
	defer c.Close()
	for i := range 8 {
		_, err := c.PutAndWatch(t.Context(), fmt.Sprint(i), strings.Repeat("x", 1<<20), time.Hour)
		m.must(err)
	}
	m.do(action.AddLearner{Through: "m1", Name: "m2", PeerURLs: learner.PeerURLs})
	m.do(action.Canary{Through: "m1", Case: "case"}) // the leader's next snapshot lists the learner
	start(learner, "--name=m2", "--initial-advertise-peer-urls="+learner.PeerURLs[0], "--initial-cluster-state=existing",
		"--initial-cluster="+cluster.InitialCluster(m.env.Config.Members))
	promote := action.PromoteLearner{Through: "m1", Name: "m2", PeerURLs: learner.PeerURLs}
	_, err = Do(t.Context(), permit.Grant(), m.env, promote, func(p transport.Progress) {
		sawBytes.CompareAndSwap(false, p.Unit == transport.Bytes)
	})
	if err != nil || !sawBytes.Load() {
		t.Errorf("got %v and progress in bytes = %t, want a promotion after such progress", err, sawBytes.Load())
	}
}

func TestEndlessTransfersAreNoProgress(t *testing.T) {
	w := learnerWatch{goal: cluster.LiveMember{DBSize: 100}}
	for attempt := range maxTransfers + 1 {
		if got, want := w.snapshotGrew(100), attempt < maxTransfers; got != want {
			t.Errorf("transfer %d: got progress = %t, want %t", attempt, got, want)
		}
		if w.snapshotGrew(100) || w.snapshotGrew(0) {
			t.Error("a stalled or discarded snapshot counts as progress")
		}
	}
}

func TestLargeDBGetsTimeToLoad(t *testing.T) {
	e := cluster.Member{Name: "m1", DataDir: t.TempDir()}
	m := newTestHost(t, cluster.Node{}, e)
	m.must(os.MkdirAll(filepath.Dir(e.DB()), 0o700))
	m.must(os.WriteFile(e.DB(), nil, 0o600))
	m.must(os.Truncate(e.DB(), 600<<20))
	m.same("load time", m.env.localLoadTime(), time.Minute)
}
