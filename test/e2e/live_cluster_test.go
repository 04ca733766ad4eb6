package e2e

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/salvor-project/salvor/test/child"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/wait"
)

// rawClient returns an etcd client for a member, for operations that Salvor's client lacks.
func (l *lab) rawClient(name string) *clientv3.Client {
	l.t.Helper()
	own, err := tls.LoadX509KeyPair(l.client().Cert, l.client().Key)
	must(l.t, err)
	ca, err := os.ReadFile(l.caFile())
	must(l.t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{l.node(name).clientURL()}, Logger: zap.NewNop(),
		TLS: &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots, Certificates: []tls.Certificate{own}}})
	must(l.t, err)
	l.t.Cleanup(func() { _ = c.Close() })
	return c
}

// A voter was added but never started, and then another member lost its disk. The remaining two of
// four voters have no quorum, but they have all the data.
func TestIntegrationUnstartedVoter(t *testing.T) {
	t.Parallel()
	l := labOf(t, 3)
	l.write()
	l.start(l.names()...)
	l.ready(l.names()...)
	c, why := l.rawClient("m1"), ""
	l.eventually(func() bool { // etcd rejects the change until its members have been connected for 5 s
		_, err := c.MemberAdd(wait.Context(t), []string{local(ports.Free(t))})
		why = fmt.Sprint(err)
		return err == nil
	}, func() string { return "no member could be added: " + why })
	if d := l.diagnose(); d.Scenario != "healthy" || !d.hasFinding("etcd-voter-unstarted") {
		t.Errorf("with all members serving, got %+v; want healthy with etcd-voter-unstarted", d)
	}
	l.kill("m3")
	l.lose("m3")
	if d := l.diagnose(); d.Scenario != "majority-lost" || !d.hasFinding("etcd-voter-unstarted") {
		t.Errorf("without m3's disk, got %+v; want majority-lost with etcd-voter-unstarted", d)
	}
	l.salvor("recover", "--yes").want(t, 0, "Recovered and verified")
	for i := range keys {
		if !l.has("m3", "before", i) {
			t.Fatalf("key %d is lost", i)
		}
	}
}

// With authentication enabled, Salvor names the missing settings. Once they are set, it recovers
// the cluster like any other.
func TestIntegrationEtcdWithPasswords(t *testing.T) {
	t.Parallel()
	l := labOf(t, 3)
	l.write()
	l.start(l.names()...)
	l.ready(l.names()...)
	c, ctx := l.rawClient("m1"), wait.Context(t)
	for _, do := range []func() error{
		func() error { _, err := c.RoleAdd(ctx, "root"); return err },
		func() error { _, err := c.UserAdd(ctx, "root", "open sesame"); return err },
		func() error { _, err := c.UserGrantRole(ctx, "root", "root"); return err },
		func() error { _, err := c.AuthEnable(ctx); return err },
	} {
		must(t, do())
	}
	r := l.salvor("diagnose")
	r.want(t, r.code, "client.user", "client.passwordFile")
	l.password = filepath.Join(l.dir, "password")
	must(t, os.WriteFile(l.password, []byte("open barley\n"), 0o600))
	l.write()
	r = l.salvor("diagnose")
	r.want(t, r.code, l.password)
	must(t, os.WriteFile(l.password, []byte("\ufeffopen sesame\r\n"), 0o600))
	// Each member's hash needs a login of its own, and bcrypt is slow on a busy machine.
	if d := l.diagnose(unhurried()...); d.Scenario != "healthy" {
		t.Errorf("with the right password, got %+v; want healthy", d)
	}
	l.kill("m2", "m3")
	l.lose("m2", "m3")
	l.salvor("recover", "--accept-loss", "unknown").want(t, 0, "Recovered and verified")
	if !l.has("m3", "before", keys-1) {
		t.Error("a key is lost")
	}
	out, err := exec.Command("grep", "-r", "-l", "open sesame", l.cases(), filepath.Dir(l.node("m1").stateDir)).Output()
	if len(out) > 0 {
		t.Errorf("the password was written to these files (%v): %s", err, out)
	}
}

// busyRunsEnv sets how many diagnoses TestIntegrationNoFalseFindingsUnderLoad runs. The default is 3.
const busyRunsEnv = "SALVOR_BUSY_LOOKS"

// busyWrites is the required rate of acknowledged writes per second. It is enforced only if
// busyRunsEnv is set, because tests running in parallel otherwise use up the CPU.
const busyWrites = 500

// Three healthy members take 500 writes per second while other processes saturate every CPU.
// Repeated diagnoses may report the resource shortage, but no other problem and no plan.
func TestIntegrationNoFalseFindingsUnderLoad(t *testing.T) {
	runs, full := 3, false
	if n, err := strconv.Atoi(os.Getenv(busyRunsEnv)); err == nil {
		runs, full = n, true
	}
	l := labOf(t, 3)
	l.etcdDefaults = true
	l.write()
	l.start(l.names()...)
	l.ready(l.names()...)
	written := l.load(busyWrites * 102 / 100) // some are in flight when they are counted
	for range runtime.NumCPU() {
		burn := exec.Command("sh", "-c", "while :; do :; done")
		must(t, child.Start(t, burn))
		t.Cleanup(func() { _ = burn.Process.Kill(); _ = burn.Wait() })
	}
	time.Sleep(3 * time.Second)
	measured := map[string]int{"cpu-starved": 0, "memory-starved": 0, "etcd-disk-slow": 0}
	term, before, began, falseFindings := l.status("m1").Term, written.Load(), time.Now(), 0
	incomplete := 0
	for i := range runs {
		d := l.diagnose()
		t.Logf("diagnosis %d after %s: %s", i+1, time.Since(began).Round(time.Second), d.Scenario)
		for _, f := range d.Findings {
			if _, starved := measured[f.Code]; starved {
				measured[f.Code]++
			} else if f.Severity != "info" {
				t.Errorf("diagnosis %d: unexpected finding %s (%s) on %s", i+1, f.Code, f.Severity, f.Subject)
				falseFindings++
			}
		}
		if d.Scenario == "unreachable" { // the diagnosis timed out before it had read everything
			incomplete++
		} else if d.Scenario != "healthy" {
			t.Errorf("diagnosis %d: scenario %s, want healthy; members: %v", i+1, d.Scenario, d.Members)
			falseFindings++
		}
	}
	if r := l.salvor("plan"); strings.Contains(r.out, "STEPS") || !strings.Contains(r.err, "nothing to recover") && incomplete == 0 {
		t.Errorf("got a plan for a healthy cluster:\n%s\n%s", r.out, r.err)
	}
	took := time.Since(began)
	rate := float64(written.Load()-before) / took.Seconds()
	if full && rate < busyWrites {
		t.Errorf("%.1f writes a second were acknowledged, want %d", rate, busyWrites)
	}
	t.Logf("%d diagnoses in %s, %d false findings, %d incomplete, %.0f writes/s, %d elections; resource findings: %v",
		runs, took.Round(time.Second), falseFindings, incomplete, rate, l.status("m1").Term-term, measured)
}

// load writes keys at a fixed rate until the test ends, and counts the acknowledged writes. Each
// write has its own due time, because a ticker drops ticks while the process waits for a CPU. Many
// concurrent writers let etcd batch its fsyncs.
func (l *lab) load(perSecond int) *atomic.Int64 {
	l.t.Helper()
	const writers = 1000
	c := l.rawClient("m1")
	ctx, stop := context.WithCancel(context.Background())
	began, value := time.Now(), strings.Repeat("x", 200)
	var next, done atomic.Int64
	var wg sync.WaitGroup
	for range writers {
		wg.Go(func() {
			for {
				n := next.Add(1)
				select {
				case <-ctx.Done():
					return
				case <-time.After(time.Until(began.Add(time.Duration(n) * time.Second / time.Duration(perSecond)))):
				}
				if _, err := c.Put(ctx, fmt.Sprintf("/registry/events/load/%d", n%5000), value); err == nil {
					done.Add(1)
				}
			}
		})
	}
	l.t.Cleanup(func() { stop(); wg.Wait() })
	return &done
}

// hasFinding reports whether the diagnosis has a finding with the given code.
func (d diagnosis) hasFinding(code string) bool {
	b, err := json.Marshal(d.Findings)
	return err == nil && strings.Contains(string(b), `"`+code+`"`)
}
