// Package failures reproduces the failures in docs/reference/failures.md on real members of the newest etcd
// version, and checks that Salvor identifies each one.
package failures

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/observe/local"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/test/captured"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/wait"
)

// lab is three etcd members on loopback, without TLS.
type lab struct {
	t   *testing.T
	dir string
	cfg cluster.Config
	run map[string]*exec.Cmd
	// cause, variant and also apply only to the next call of wantFinding. cause is the expected root
	// cause, if it is not the finding itself. variant distinguishes the fixture from others with the
	// same code. also lists other expected findings.
	cause   *rules.Code
	variant string
	also    []rules.Code
	// peerListenURLs holds the URLs that members really listen on, if they differ from their
	// advertised peer URLs. down holds the errors of unreachable hosts.
	peerListenURLs map[string]string
	down           map[string]error
	// stalled is set when the test has deliberately slowed down a disk.
	stalled bool
}

// withCause sets the root cause that the next wantFinding expects. An empty cause means that the
// finding is too minor to be a root cause.
func (l *lab) withCause(cause rules.Code) *lab { l.cause = &cause; return l }

// withVariant sets the fixture variant for the next wantFinding.
func (l *lab) withVariant(variant string) *lab { l.variant = variant; return l }

// withFindings sets additional findings that the next wantFinding expects.
func (l *lab) withFindings(also ...rules.Code) *lab { l.also = also; return l }

func newLab(t *testing.T) *lab {
	t.Helper()
	l := &lab{t: t, dir: t.TempDir(), run: map[string]*exec.Cmd{}}
	program := etcds.Path(t, etcds.V3_7)
	l.cfg.Cluster = "failures"
	for i, n := range []string{"m1", "m2", "m3"} {
		m := cluster.Member{Name: n, Host: n, DataDir: filepath.Join(l.dir, n), ClientURLs: []string{"http://127.0.0.1:" + strconv.Itoa(ports.Free(t))}, PeerURLs: []string{"http://127.0.0.1:" + strconv.Itoa(ports.Free(t))},
			Run: cluster.Supervisor{Process: &cluster.Process{Command: []string{program}, Log: filepath.Join(l.dir, n+".log")}}}
		m.Run.Process.Command = append(m.Run.Process.Command, "--name="+n, "--data-dir="+m.DataDir)
		l.cfg.Hosts = append(l.cfg.Hosts, cluster.Host{Name: n, Via: cluster.ViaChild, StateDir: filepath.Join(l.dir, "state", fmt.Sprint(i))})
		l.cfg.Members = append(l.cfg.Members, m)
	}
	t.Cleanup(func() {
		for n := range l.run {
			l.kill(n)
		}
	})
	return l
}

func (l *lab) member(n string) cluster.Member {
	m, _ := l.cfg.Member(n)
	return m
}

// start runs a member. The given flags override its default ones.
func (l *lab) start(n string, flags ...string) {
	l.t.Helper()
	l.startCommand(n, exec.Command(l.member(n).Run.Process.Command[0], l.flags(n, flags...)...))
}

// configure makes a member's default flags, followed by more, the command that would start it again.
// The error of a start with another command is no evidence against that one.
func (l *lab) configure(n string, more ...string) {
	process := l.member(n).Run.Process
	process.Command = append([]string{process.Command[0]}, l.flags(n, more...)...)
}

// startAsConfigured is configure followed by start.
func (l *lab) startAsConfigured(n string, flags ...string) {
	l.t.Helper()
	l.configure(n, flags...)
	l.start(n, flags...)
}

// flags returns a member's default flags, followed by more.
func (l *lab) flags(n string, more ...string) []string {
	m := l.member(n)
	peers := m.PeerURLs[0]
	if at := l.peerListenURLs[n]; at != "" {
		peers = at
	}
	own := []string{"--name=" + n, "--data-dir=" + m.DataDir, "--listen-client-urls=" + m.ClientURLs[0], "--advertise-client-urls=" + m.ClientURLs[0],
		"--listen-peer-urls=" + peers, "--initial-advertise-peer-urls=" + m.PeerURLs[0], "--initial-cluster=" + cluster.InitialCluster(l.cfg.Members),
		"--initial-cluster-token=failures", "--heartbeat-interval=50", "--election-timeout=1000", "--logger=zap", "--log-outputs=stderr"}
	return append(own, more...)
}

// startCommand runs a command as a member, and sends its output to the member's log.
func (l *lab) startCommand(n string, cmd *exec.Cmd) {
	l.t.Helper()
	log, err := os.OpenFile(l.member(n).Run.Process.Log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	l.must(err)
	cmd.Stdout, cmd.Stderr = log, log
	l.must(cmd.Start())
	_ = log.Close()
	l.run[n] = cmd
}

// kill sends SIGKILL to members and waits until they have exited.
func (l *lab) kill(names ...string) {
	for _, n := range names {
		if c := l.run[n]; c != nil {
			_ = c.Process.Kill()
			_ = c.Wait()
			delete(l.run, n)
		}
	}
}

// awaitExit waits until a member exits on its own.
func (l *lab) awaitExit(n string) {
	l.t.Helper()
	if !l.exitsWithin(n, wait.StallLimit) {
		l.t.Fatalf("%s is still running", n)
	}
}

// exitsWithin reports whether a member exits on its own in time. If it does not, it is killed.
func (l *lab) exitsWithin(n string, within time.Duration) bool {
	done := make(chan struct{})
	c := l.run[n]
	go func() { _ = c.Wait(); close(done) }()
	select {
	case <-done:
		delete(l.run, n)
		return true
	case <-time.After(within):
		_ = c.Process.Kill()
		<-done
		delete(l.run, n)
		return false
	}
}

func (l *lab) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

// up starts all members, and waits until a write succeeds and every member has applied it.
func (l *lab) up(flags ...string) *lab {
	l.t.Helper()
	for _, m := range l.cfg.Members {
		l.start(m.Name, flags...)
	}
	l.await("m1")
	for _, m := range l.cfg.Members { // the write needed only a quorum
		l.awaitApplied(m.Name)
	}
	return l
}

// awaitApplied waits until voters have applied all that was acknowledged, including changes of the
// member list. etcd acknowledges a request once the member that received it has applied it.
func (l *lab) awaitApplied(names ...string) {
	l.t.Helper()
	for _, n := range names {
		wait.For(l.t, n+" to serve", func() bool {
			return etcd.Live(wait.Context(l.t), l.member(n), l.cfg.Client).Value.Linearizable.Value
		})
	}
}

// ctl runs etcdctl against a member.
func (l *lab) ctl(n string, args ...string) (string, error) {
	l.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.StallLimit)
	defer cancel()
	out, err := exec.CommandContext(ctx, etcds.Program(l.t, etcds.V3_7, "etcdctl"), append([]string{"--endpoints=" + l.member(n).ClientURLs[0], "--dial-timeout=1m", "--command-timeout=1m"}, args...)...).CombinedOutput()
	return string(out), err
}

// await waits until a member accepts writes.
func (l *lab) await(n string) {
	l.t.Helper()
	var out string
	var err error
	for range wait.Attempts() {
		if out, err = l.ctl(n, "put", "k", "v", "--dial-timeout=2s", "--command-timeout=3s"); err == nil {
			return
		}
	}
	l.t.Fatalf("%s does not accept writes: %v %s", n, err, out)
}

// put writes keys through a member, and waits until the running members have flushed them.
func (l *lab) put(n string, count int) {
	l.t.Helper()
	c, err := etcd.Dial(wait.Context(l.t), l.member(n).ClientURLs, l.cfg.Client)
	l.must(err)
	defer c.Close()
	for i := range count {
		l.must(c.Put(wait.Context(l.t), fmt.Sprintf("key-%d", i), strings.Repeat("x", 200)))
	}
	l.awaitFlush(n) // first, which gives the others time to apply the writes
	for name := range l.run {
		l.awaitFlush(name)
	}
}

// awaitFlush waits until a member's db file holds all that it has applied. etcd
// flushes every 100 ms. A member that does not answer is not waited for.
func (l *lab) awaitFlush(n string) {
	l.t.Helper()
	m := l.member(n)
	ctx, cancel := context.WithTimeout(l.t.Context(), 10*time.Second)
	defer cancel()
	if live := etcd.Live(ctx, m, l.cfg.Client); live.OK {
		wait.For(l.t, n+" to flush its db", func() bool {
			d, err := datadir.QuickInspect(l.t.Context(), m.DataDir, m.WALDir)
			return err == nil && d.DB.Value.Revision >= live.Value.Revision
		})
	}
}

// localObserver observes a host in the test's own process.
type localObserver struct{ host string }

// Reach always succeeds.
func (localObserver) Reach(context.Context) error { return nil }

func (a localObserver) Observe(ctx context.Context, cfg cluster.Config) (cluster.HostFacts, error) {
	return local.Observe(ctx, cfg, a.host, "test"), nil
}

func (a localObserver) Changes(ctx context.Context, cfg cluster.Config, since []int64) (map[string][]cluster.Changes, error) {
	return local.Changes(ctx, cfg, a.host, since), nil
}

func (a localObserver) Live(ctx context.Context, cfg cluster.Config, member string) (cluster.Known[cluster.LiveMember], error) {
	m, ok := cfg.Member(member)
	if !ok {
		return cluster.Known[cluster.LiveMember]{}, errors.New("no such member")
	}
	return etcd.Live(ctx, m, cfg.Client), nil
}

func (a localObserver) Glance(ctx context.Context, cfg cluster.Config, member string) (cluster.Known[cluster.DataDir], error) {
	m, _ := cfg.Member(member)
	return cluster.From(datadir.QuickInspect(ctx, m.DataDir, m.WALDir)), nil
}

func (a localObserver) HashAt(ctx context.Context, cfg cluster.Config, member string, revision int64) (cluster.HashKV, error) {
	m, ok := cfg.Member(member)
	if !ok {
		return cluster.HashKV{}, errors.New("no such member")
	}
	c, err := etcd.Dial(ctx, m.ClientURLs, cfg.Client)
	if err != nil {
		return cluster.HashKV{}, err
	}
	defer c.Close()
	return c.HashKV(ctx, revision)
}

// facts observes all hosts.
func (l *lab) facts() cluster.Facts {
	var hosts []observe.Target
	for _, h := range l.cfg.Hosts {
		if err := l.down[h.Name]; err != nil {
			hosts = append(hosts, observe.Target{Host: h, Err: err})
			continue
		}
		hosts = append(hosts, observe.Target{Host: h, Asker: localObserver{h.Name}})
	}
	f := observe.Gather(context.Background(), l.cfg, hosts, time.Now(), 30*time.Second, observe.HashAll)
	// Other tests slow down the shared disk, which would be reported as the root cause.
	for _, h := range f.Hosts {
		for i := 0; i < len(h.Members) && !l.stalled; i++ {
			m := &h.Members[i].Metrics.Value
			m.FsyncP99, m.CommitP99 = min(m.FsyncP99, 0.008), min(m.CommitP99, 0.016)
		}
	}
	return f
}

func (l *lab) diagnose() diagnose.Diagnosis { return diagnose.Diagnose(l.facts()) }

// keep captures the facts as a fixture.
func (l *lab) keep(code, cause rules.Code, f cluster.Facts) {
	l.t.Helper()
	names := map[string]string{l.dir: "/srv"}
	for _, m := range l.cfg.Members {
		names[filepath.Dir(m.Run.Process.Command[0])] = "/usr/local/bin"
	}
	captured.Keep(l.t, captured.Fixture{Code: code, Cause: cause, Also: l.also, Facts: f}, captured.Options{Variant: l.variant, Names: names})
}

// wantFinding diagnoses the cluster and checks that want is found, has evidence and is the root
// cause, that none of not is found, and that no restore is advised while the data is intact.
func (l *lab) wantFinding(want rules.Code, not ...rules.Code) diagnose.Diagnosis {
	l.t.Helper()
	cause := want
	if l.cause != nil {
		cause = *l.cause
	}
	facts := l.facts()
	d := diagnose.Diagnose(facts)
	got := map[rules.Code]bool{}
	var codes []string
	for _, f := range d.Findings {
		codes = append(codes, fmt.Sprintf("%s of %s %v", f.Code, f.Subject, f.CausedBy))
		got[f.Code] = len(f.Evidence) > 0
		for _, n := range not {
			if f.Code == n {
				l.t.Errorf("unexpected finding %s: %v", n, f.Evidence)
			}
		}
	}
	for _, c := range append([]rules.Code{want}, l.also...) {
		if !got[c] {
			l.t.Errorf("missing finding %s; got %s %s %v", c, d.Scenario, d.Level, codes)
		}
	}
	if is := causeOf(d); is != cause {
		l.t.Errorf("the root cause of %s is %q, want %q: %s", want, is, cause, strings.Join(codes, ", "))
	}
	for _, a := range d.Allowed {
		if a.Action == diagnose.ActRestore && d.Level.Data == diagnose.D0 {
			l.t.Errorf("a restore is allowed although the data is intact")
		}
	}
	l.keep(want, cause, facts)
	l.cause, l.variant, l.also = nil, "", nil
	return d
}

func causeOf(d diagnose.Diagnosis) rules.Code {
	if d.Cause == nil {
		return ""
	}
	return d.Cause.Code
}

// seriousFindings returns the findings above info level. Info findings, such as late heartbeats,
// also occur on a busy test host.
func seriousFindings(d diagnose.Diagnosis) []rules.Finding {
	var out []rules.Finding
	for _, f := range d.Findings {
		if f.Severity != rules.Info {
			out = append(out, f)
		}
	}
	return out
}

// copyDir copies a directory. The copy is sparse: most of a WAL file is only reserved.
func copyDir(t *testing.T, from, to string) {
	t.Helper()
	if out, err := exec.Command("sh", "-c", `mkdir -p -m 700 "$2" && cp -R --sparse=always "$1/." "$2"`, "sh", from, to).CombinedOutput(); err != nil {
		t.Fatalf("copy %s: %v: %s", from, err, out)
	}
}

func codesOf(d diagnose.Diagnosis) []rules.Code {
	var out []rules.Code
	for _, f := range d.Findings {
		out = append(out, f.Code)
	}
	return out
}
