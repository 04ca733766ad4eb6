package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/test/wait"
)

// start runs members, as an init system would.
func (l *lab) start(names ...string) {
	l.t.Helper()
	for _, name := range names {
		n := l.node(name)
		log, err := os.OpenFile(n.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		must(l.t, err)
		line := l.command(n)
		cmd := exec.Command(line[0], line[1:]...)
		cmd.Stdout, cmd.Stderr = log, log
		cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
		must(l.t, cmd.Start())
		_ = log.Close()
		go func() { _ = cmd.Wait() }()
	}
}

// pids finds the processes of a member, whoever started them, by the
// configuration file on their command line.
func (l *lab) pids(name string) []int {
	l.t.Helper()
	lines, err := filepath.Glob("/proc/[0-9]*/cmdline")
	must(l.t, err)
	var out []int
	for _, path := range lines {
		b, err := os.ReadFile(path)
		if err != nil || !strings.Contains(string(b), "demo-member\x00--config-file\x00"+l.node(name).file+"\x00") {
			continue
		}
		pid, err := strconv.Atoi(filepath.Base(filepath.Dir(path)))
		must(l.t, err)
		out = append(out, pid)
	}
	return out
}

// kill sends SIGKILL to members and waits until they have exited.
func (l *lab) kill(names ...string) {
	l.t.Helper()
	for _, name := range names {
		for _, pid := range l.pids(name) {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
	}
	for _, name := range names {
		wait.For(l.t, "the member to exit", func() bool { return len(l.pids(name)) == 0 })
	}
}

// dial connects to the port on which a member listens.
func (l *lab) dial(name string) *etcd.Client {
	l.t.Helper()
	n := l.node(name)
	url := n.clientURL()
	if n.listensElsewhere {
		url = local(n.listen[0])
	}
	c, err := etcd.Dial(l.t.Context(), []string{url}, l.client())
	must(l.t, err)
	l.t.Cleanup(func() { _ = c.Close() })
	return c
}

// ready waits until every named member serves a linearizable read.
func (l *lab) ready(names ...string) {
	l.t.Helper()
	for _, name := range names {
		c := l.dial(name)
		why := ""
		l.eventually(func() bool {
			ctx, cancel := context.WithTimeout(l.t.Context(), 2*time.Second)
			defer cancel()
			k := c.Linearizable(ctx)
			why = k.Why
			return k.OK && k.Value
		}, func() string { return name + " is not ready: " + why + "\n" + l.tail(name) })
	}
}

func (l *lab) eventually(ok func() bool, why func() string) {
	l.t.Helper()
	for last := range wait.Attempts() {
		if ok() {
			break
		}
		if last {
			l.t.Fatal(why())
		}
	}
}

func (l *lab) tail(name string) string {
	b, _ := os.ReadFile(l.node(name).log)
	return string(b[max(0, len(b)-2000):])
}

// put writes n keys through a member and returns the resulting revision.
func (l *lab) put(name, prefix string, n int) int64 {
	l.t.Helper()
	c := l.dial(name)
	ctx := wait.Context(l.t)
	rev := int64(0)
	for i := range n {
		r, err := c.PutAndWatch(ctx, fmt.Sprintf("/registry/configmaps/default/%s-%03d", prefix, i), prefix, time.Hour)
		must(l.t, err)
		rev = r
	}
	return rev
}

// awaitFlush waits until a member's db file has reached a revision. etcd flushes it every 100 ms.
func (l *lab) awaitFlush(name string, revision int64) {
	l.t.Helper()
	n := l.node(name)
	wait.For(l.t, name+" to flush its db", func() bool {
		d, err := datadir.QuickInspect(l.t.Context(), n.dataDir, n.walDir)
		return err == nil && d.DB.Value.Revision >= revision
	})
}

func (l *lab) has(name, prefix string, i int) bool {
	l.t.Helper()
	_, found, err := l.dial(name).Read(wait.Context(l.t), fmt.Sprintf("/registry/configmaps/default/%s-%03d", prefix, i))
	must(l.t, err)
	return found
}

func (l *lab) status(name string) cluster.LiveMember {
	l.t.Helper()
	s, err := l.dial(name).Status(wait.Context(l.t))
	if err != nil {
		l.t.Fatalf("get the status of %s: %v\n%s", name, err, l.tail(name))
	}
	return s
}

func (l *lab) memberList(name string) []cluster.MemberEntry {
	l.t.Helper()
	list, err := l.dial(name).MemberList(wait.Context(l.t))
	if err != nil {
		l.t.Fatalf("list the members through %s: %v", name, err)
	}
	return list
}

// leader waits until all named members agree on a leader.
func (l *lab) leader(names ...string) cluster.ID {
	l.t.Helper()
	var id cluster.ID
	l.eventually(func() bool {
		id = l.status(names[0]).Leader
		for _, n := range names {
			if s := l.status(n); s.Leader != id {
				return false
			}
		}
		return id != 0
	}, func() string { return "no common leader" })
	return id
}

// severalElections is long enough for a member to be elected if it can be.
const severalElections = 5 * election

func skipUnlessRoot(t *testing.T) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("needs root: file systems are mounted")
	}
}
