package observe

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/observe/local"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/wait"
)

// threeMembers is a cluster of three etcd processes, each on its own host.
type threeMembers struct {
	t       *testing.T
	cfg     cluster.Config
	program string
	initial string
	procs   [3]*exec.Cmd
}

func newThreeMembers(t *testing.T) *threeMembers {
	t.Helper()
	c := &threeMembers{t: t, program: etcds.Path(t, etcds.V3_7)}
	dir := t.TempDir()
	var initial []string
	for i := range c.procs {
		name, peer := fmt.Sprintf("m%d", i+1), fmt.Sprintf("http://127.0.0.1:%d", ports.Free(t))
		c.cfg.Hosts = append(c.cfg.Hosts, cluster.Host{Name: "h" + name[1:], Via: cluster.ViaChild})
		c.cfg.Members = append(c.cfg.Members, cluster.Member{Name: name, Host: "h" + name[1:], DataDir: filepath.Join(dir, name),
			ClientURLs: []string{fmt.Sprintf("http://127.0.0.1:%d", ports.Free(t))}, PeerURLs: []string{peer},
			Run: cluster.Supervisor{Process: &cluster.Process{Command: []string{c.program}}}})
		initial = append(initial, name+"="+peer)
	}
	c.initial = strings.Join(initial, ",")
	for i := range c.procs {
		c.start(i)
		t.Cleanup(func() { c.kill(i) })
	}
	return c
}

func (c *threeMembers) start(i int) {
	c.t.Helper()
	m := c.cfg.Members[i]
	c.procs[i] = exec.Command(c.program, "--name="+m.Name, "--data-dir="+m.DataDir, "--listen-client-urls="+m.ClientURLs[0], "--advertise-client-urls="+m.ClientURLs[0],
		"--listen-peer-urls="+m.PeerURLs[0], "--initial-advertise-peer-urls="+m.PeerURLs[0], "--initial-cluster="+c.initial, "--unsafe-no-fsync", "--logger=zap", "--log-outputs=/dev/null")
	if err := c.procs[i].Start(); err != nil {
		c.t.Fatal(err)
	}
}

func (c *threeMembers) kill(i int) {
	if p := c.procs[i]; p != nil {
		_ = p.Process.Signal(syscall.SIGKILL)
		_ = p.Wait()
		c.procs[i] = nil
	}
}

// observe observes the third member's host.
func (c *threeMembers) observe() cluster.MemberFacts {
	ctx, cancel := context.WithTimeout(context.Background(), probe.DefaultHostTimeout)
	defer cancel()
	return local.Observe(ctx, c.cfg, "h3", "test").Members[0]
}

// TestIntegrationRunningWithoutQuorum checks that only the db header of a serving member is read. If a running
// member has lost quorum or never found one, its db is checked for damage and hazards as if it were stopped.
func TestIntegrationRunningWithoutQuorum(t *testing.T) {
	t.Parallel()
	c := newThreeMembers(t)
	client, err := clientv3.New(clientv3.Config{Endpoints: c.cfg.Members[2].ClientURLs, Logger: zap.NewNop()})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx := wait.Context(t)
	const objects = 30
	for i := range objects {
		if _, err := client.Put(ctx, fmt.Sprintf("/registry/configmaps/default/c%d", i), `{"kind":"ConfigMap","apiVersion":"v1","metadata":{"name":"c"}}`); err != nil {
			t.Fatal(err)
		}
	}
	for last := range wait.Attempts() { // wait for the last batch to be committed to disk
		f := c.observe()
		if !f.Live.OK || !f.Disk.OK || !f.Disk.Value.DB.OK {
			t.Fatalf("live %+v, disk %+v", f.Live, f.Disk)
		}
		if db := f.Disk.Value.DB.Value; db.InUse != 0 || f.Hazards.OK || f.Hazards.Why != "" {
			t.Fatalf("the db of a serving member was read in full: %+v, hazards %+v", db, f.Hazards)
		} else if db.Revision == 1+objects {
			break
		}
		if last {
			t.Fatal("the acknowledged writes never reached the db")
		}
	}
	c.kill(0)
	c.kill(1)
	want := func(what string, live bool) {
		t.Helper()
		began := time.Now()
		f := c.observe()
		if f.Live.OK != live || !f.Process.OK || !f.Process.Value.Running {
			t.Fatalf("%s: live %+v, process %+v", what, f.Live, f.Process)
		}
		if !f.Disk.OK || !f.Disk.Value.DB.OK || f.Disk.Value.DB.Value.InUse == 0 || len(f.Disk.Value.Damage) > 0 {
			t.Errorf("%s: the db's pages were not read: %+v", what, f.Disk)
		}
		if !f.Hazards.OK || f.Hazards.Value.Objects != objects {
			t.Errorf("%s: hazards %+v", what, f.Hazards)
		}
		if h := f.Health; live && (len(h) != 1 || !h[0].Ready.OK || h[0].Ready.Value.OK || !h[0].Live.Value.OK || h[0].Ready.Value.Passed == 0) {
			t.Errorf("%s: its own health: %+v", what, h)
		}
		t.Logf("%s: %.1f s", what, time.Since(began).Seconds())
	}
	want("lost quorum", true)
	c.kill(2)
	c.start(2)
	wait.For(t, "the member to start", func() bool {
		p, err := node.Find(ctx, c.cfg.Members[2])
		return err == nil && p.Running && isLocked(c.cfg.Members[2].DB())
	})
	want("was started without a quorum", false)
}

// isLocked reports whether a process has locked a db.
func isLocked(path string) bool {
	fd, err := syscall.Open(path, syscall.O_RDONLY, 0)
	if err != nil {
		return false
	}
	defer func() { _ = syscall.Close(fd) }()
	return syscall.Flock(fd, syscall.LOCK_SH|syscall.LOCK_NB) == syscall.EWOULDBLOCK
}

// freeze stops a member with SIGSTOP, and thaw resumes it.
func (c *threeMembers) freeze(i int) { _ = c.procs[i].Process.Signal(syscall.SIGSTOP) }
func (c *threeMembers) thaw(i int)   { _ = c.procs[i].Process.Signal(syscall.SIGCONT) }

// ready waits until every member serves.
func (c *threeMembers) ready() {
	c.t.Helper()
	for last := range wait.Attempts() {
		all := true
		for _, m := range c.cfg.Members {
			ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
			l := etcd.Live(ctx, m, c.cfg.Client)
			cancel()
			all = all && probe.Serving(l) && len(l.Value.Members.Value) == len(c.cfg.Members)
		}
		if all {
			return
		}
		if last {
			c.t.Fatal("not all three members are serving")
		}
	}
}
