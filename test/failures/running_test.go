package failures

import (
	"context"
	"net"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/ssh"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/wait"
)

// singleMember reduces the lab to one member.
func (l *lab) singleMember() *lab {
	l.cfg.Hosts, l.cfg.Members = l.cfg.Hosts[:1], l.cfg.Members[:1]
	return l
}

// ctlAll runs etcdctl against all members.
func (l *lab) ctlAll(args ...string) string {
	l.t.Helper()
	var all []string
	for _, m := range l.cfg.Members {
		all = append(all, m.ClientURLs[0])
	}
	out, err := exec.Command(etcds.Program(l.t, etcds.V3_7, "etcdctl"), append(args, "--endpoints="+strings.Join(all, ","), "--command-timeout=12s")...).CombinedOutput()
	if err != nil {
		l.t.Fatalf("etcdctl %v: %v: %s", args, err, out)
	}
	return string(out)
}

// leader waits for a leader and returns its name.
func (l *lab) leader() string {
	l.t.Helper()
	for range wait.Attempts() {
		for _, h := range l.facts().Hosts {
			for _, m := range h.Members {
				if m.Live.OK && m.Live.Value.Leader != 0 && m.Live.Value.Leader == m.Live.Value.MemberID {
					return m.Name
				}
			}
		}
	}
	l.t.Fatal("no leader was elected")
	return ""
}

// The cluster serves, but is unstable in several ways.
func TestIntegrationUnstableCluster(t *testing.T) {
	l := newLab(t).up()
	// Two configured members have the same client URL.
	own := l.cfg.Members[1].ClientURLs
	l.cfg.Members[1].ClientURLs = l.cfg.Members[0].ClientURLs
	l.wantFinding(rules.MembersDisagree)
	l.cfg.Members[1].ClientURLs = own
	// The leader sends its heartbeats late, as on a host that is short of CPU.
	slow := l.leader()
	for range 12 {
		l.must(l.run[slow].Process.Signal(syscall.SIGSTOP))
		time.Sleep(200 * time.Millisecond)
		l.must(l.run[slow].Process.Signal(syscall.SIGCONT))
		time.Sleep(150 * time.Millisecond)
	}
	l.await("m1")
	l.withCause("").eventually(rules.LateHeartbeats)
	// The leader changes repeatedly.
	for i := range 10 {
		l.ctlAll("move-leader", l.idOf([]string{"m1", "m2", "m3"}[i%3]))
	}
	l.withFindings(rules.LateHeartbeats).eventually(rules.LeaderUnstable)
	// A member lacks permission for its own files, so the cluster cannot tolerate another failure.
	l.kill("m3")
	l.must(os.Truncate(l.member("m3").Run.Process.Log, 0))
	l.configure("m3")
	l.startUnprivileged("m3")
	l.awaitExit("m3")
	l.withFindings(rules.NoSpareMember).wantFinding(rules.EtcdPermission, rules.DiskReadOnly)
}

// startUnprivileged starts a member without permission for its data dir. As root, it gives the
// directory to another user and drops the capabilities that bypass file permissions.
func (l *lab) startUnprivileged(n string) {
	l.t.Helper()
	args := append([]string{l.member(n).Run.Process.Command[0]}, l.flags(n)...)
	if os.Getuid() != 0 {
		l.must(os.Chmod(l.member(n).DataDir, 0o500))
		l.t.Cleanup(func() { _ = os.Chmod(l.member(n).DataDir, 0o700) })
	} else {
		l.must(os.Chown(l.member(n).DataDir, 65534, 65534))
		args = append([]string{"setpriv", "--bounding-set=-dac_override,-dac_read_search", "--"}, args...)
	}
	l.startCommand(n, exec.Command(args[0], args[1:]...))
}

// A member's file descriptor limit is first too low for it to start, and then exhausted by
// connections.
func TestIntegrationOpenFileLimit(t *testing.T) {
	l := newLab(t).up()
	again := func(limit string) {
		l.kill("m3")
		l.must(os.Truncate(l.member("m3").Run.Process.Log, 0))
		l.startCommand("m3", exec.Command("sh", append([]string{"-c", "ulimit -n " + limit + `; exec "$@"`, "sh", l.member("m3").Run.Process.Command[0]}, l.flags("m3")...)...))
	}
	again("24")
	l.awaitExit("m3")
	l.await("m1") // m3 may have been the leader
	l.withVariant("start").wantFinding(rules.TooManyOpenFiles)
	again("200")
	l.await("m3")
	var taken []net.Conn
	defer func() {
		for _, c := range taken {
			_ = c.Close()
		}
	}()
	for range 220 {
		c, err := net.Dial("tcp", strings.TrimPrefix(l.member("m3").PeerURLs[0], "http://"))
		l.must(err)
		taken = append(taken, c)
	}
	l.eventually(rules.TooManyOpenFiles)
}

// One member is cut off from its peers, and then all members are.
func TestIntegrationIsolated(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	between := l.proxyPeers()
	l.up()
	l.await("m3")
	id := l.idOf("m3")
	between.drop(func(from, to string) bool { return from == id || to == "m3" })
	l.eventually(rules.MemberIsolated)
	between.drop(func(string, string) bool { return true })
	l.withFindings(rules.QuorumLost).eventually(rules.NoQuorumThoughLive)
}

// The db consists mostly of free pages after a large deletion.
func TestIntegrationFragmentedDB(t *testing.T) {
	l := newLab(t).singleMember().up("--max-request-bytes=33554432")
	value := strings.Repeat("x", 4<<20)
	for i := range 28 {
		cmd := exec.Command(etcds.Program(t, etcds.V3_7, "etcdctl"), "--endpoints="+l.member("m1").ClientURLs[0], "--max-request-bytes=33554432", "--command-timeout=30s", "put", "big-"+strconv.Itoa(i))
		cmd.Stdin = strings.NewReader(value)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	l.mustCtl("m1", "del", "--prefix", "big-")
	revision := regexp.MustCompile(`"revision":(\d+)`).FindStringSubmatch(l.mustCtl("m1", "get", "k", "-w=json"))
	l.mustCtl("m1", "compact", revision[1], "--physical")
	l.withCause("").eventually(rules.Fragmented)
}

// A host refuses all connections, and is then declared gone.
func TestIntegrationUnreachable(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.kill("m3")
	h := &l.cfg.Hosts[2]
	port := ports.Free(t)
	h.Via, h.Address = cluster.ViaSSH, "root@127.0.0.1:"+strconv.Itoa(port)
	transport, err := ssh.New(ssh.Options{Name: h.Name, Route: sshconfig.Route{Address: sshconfig.Endpoint{User: "root", Host: "127.0.0.1", Port: port}},
		KnownHosts: []string{l.file("known_hosts")}, Keys: &ssh.Keys{Home: l.dir}, Binary: ssh.ThisBinary()})
	l.must(err)
	_, refused := transport.Start(context.Background(), "host", "serve")
	if refused == nil {
		t.Fatal("SSH to a closed port succeeded")
	}
	l.down = map[string]error{h.Name: refused}
	l.await("m1") // m3 may have been the leader
	l.wantFinding(rules.HostUnreachable)
	l.kill("m1", "m2")
	l.withCause(rules.MemberStopped).withVariant("all").wantFinding(rules.HostUnreachable)
	h.Gone = true
	l.wantFinding(rules.HostGivenUp, rules.HostUnreachable)
}

// The data was written by a newer etcd than the installed one.
func TestIntegrationOlderEtcdBinary(t *testing.T) {
	l := newLab(t).singleMember().up()
	l.put("m1", 3)
	wait.For(t, "etcd to store its version", func() bool {
		d, err := datadir.QuickInspect(t.Context(), l.member("m1").DataDir, "")
		return err == nil && d.DB.Value.EtcdMinorVersion() == "3.7"
	})
	l.snapshotAndLose()
	l.useVersion(etcds.V3_5, "m1")
	l.withCause(rules.DataDirLost).wantFinding(rules.HazardNewer)
}

// A snapshot is older than the revision that a watcher has seen.
func TestIntegrationSnapshotOlderThanWatcher(t *testing.T) {
	t.Parallel()
	l := newLab(t).singleMember().up()
	place := l.file("backups")
	l.must(os.Mkdir(place, 0o700))
	l.mustCtl("m1", "snapshot", "save", place+"/s.db")
	l.put("m1", 30)
	revision := regexp.MustCompile(`"revision":(\d+)`).FindStringSubmatch(l.mustCtl("m1", "get", "k", "-w=json"))[1]
	l.must(os.WriteFile(l.file("watcher.json"), []byte(`{"revision":`+revision+`,"at":"`+time.Now().UTC().Format(time.RFC3339)+`"}`), 0o600))
	l.kill("m1")
	l.must(os.RemoveAll(l.member("m1").DataDir))
	l.cfg.Snapshots = []cluster.SnapshotPlace{{Host: "m1", Path: place}}
	l.cfg.Witnesses = []cluster.WitnessPlace{{Host: "m1", Path: l.file("watcher.json")}}
	l.withCause(rules.DataDirLost).wantFinding(rules.HazardRevision)
}

// The data dir has v2 store content, which etcd 3.6 refuses to start with.
func TestIntegrationV2Store(t *testing.T) {
	l := newLab(t).singleMember().useVersion(etcds.V3_5, "m1")
	flags := []string{"--enable-v2", "--snapshot-count=10"}
	l.up(flags...)
	form := strings.NewReader("value=old")
	req, err := http.NewRequest(http.MethodPut, l.member("m1").ClientURLs[0]+"/v2/keys/app", form)
	l.must(err)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	res, err := http.DefaultClient.Do(req)
	l.must(err)
	l.must(res.Body.Close())
	if res.StatusCode != http.StatusCreated {
		t.Fatalf("etcd 3.5 rejected a write through the v2 API: %s", res.Status)
	}
	l.put("m1", 30)
	l.kill("m1")
	l.must(os.Truncate(l.member("m1").Run.Process.Log, 0))
	l.useVersion(etcds.V3_6, "m1").startAsConfigured("m1")
	l.awaitExit("m1")
	l.wantFinding(rules.EtcdOldStore)
}

// snapshotAndLose saves a snapshot of m1 and deletes all data dirs.
func (l *lab) snapshotAndLose() {
	l.t.Helper()
	place := l.file("backups")
	l.must(os.MkdirAll(place, 0o700))
	l.mustCtl("m1", "snapshot", "save", place+"/s.db")
	for _, m := range l.cfg.Members {
		l.kill(m.Name)
		l.must(os.RemoveAll(m.DataDir))
	}
	l.cfg.Snapshots = []cluster.SnapshotPlace{{Host: "m1", Path: place}}
}
