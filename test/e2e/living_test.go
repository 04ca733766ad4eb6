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

// raw is etcd's own client of a member, for what Salvor does not do.
func (l *lab) raw(name string) *clientv3.Client {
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

// TestIntegrationAVoteForNobody: a voter was added and never started, and then another member
// lost its disk. Two of four are no quorum, and what they hold is everything.
func TestIntegrationAVoteForNobody(t *testing.T) {
	t.Parallel()
	l := labOf(t, 3)
	l.write()
	l.start(l.names()...)
	l.ready(l.names()...)
	c, why := l.raw("m1"), ""
	l.eventually(func() bool { // etcd wants its members to have known one another for 5 s
		_, err := c.MemberAdd(wait.Context(t), []string{local(ports.Free(t))})
		why = fmt.Sprint(err)
		return err == nil
	}, func() string { return "no member could be added: " + why })
	if d := l.diagnose(); d.Scenario != "healthy" || !d.finds("etcd-voter-unstarted") {
		t.Errorf("while all serve: %+v", d)
	}
	l.kill("m3")
	l.lose("m3")
	if d := l.diagnose(); d.Scenario != "majority-lost" || !d.finds("etcd-voter-unstarted") {
		t.Errorf("without the third disk: %+v", d)
	}
	l.salvor("recover", "--yes").want(t, 0, "Recovered and verified")
	for i := range keys {
		if !l.has("m3", "before", i) {
			t.Fatalf("key %d is lost", i)
		}
	}
}

// TestIntegrationEtcdWithPasswords: Salvor says what it lacks, and with it a cluster that has
// users is recovered like any other.
func TestIntegrationEtcdWithPasswords(t *testing.T) {
	t.Parallel()
	l := labOf(t, 3)
	l.write()
	l.start(l.names()...)
	l.ready(l.names()...)
	c, ctx := l.raw("m1"), wait.Context(t)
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
		t.Errorf("with its password: %+v", d)
	}
	l.kill("m2", "m3")
	l.lose("m2", "m3")
	l.salvor("recover", "--accept-loss", "unknown").want(t, 0, "Recovered and verified")
	if !l.has("m3", "before", keys-1) {
		t.Error("a key is lost")
	}
	out, err := exec.Command("grep", "-r", "-l", "open sesame", l.cases(), filepath.Dir(l.node("m1").stateDir)).Output()
	if len(out) > 0 {
		t.Errorf("the password travelled (%v): %s", err, out)
	}
}

// busyLooks names how often TestIntegrationNobodyIsAccused looks; a few times without it.
const busyLooks = "SALVOR_BUSY_LOOKS"

// busyWrites is how many writes a second have to be acknowledged meanwhile, if busyLooks
// is set: other tests beside it take the time that is needed for that.
const busyWrites = 500

// TestIntegrationNobodyIsAccused looks again and again at three healthy members that take 500
// writes a second while every processor is busy with something else. That the machine
// is starved may be said; nothing else is wrong, and nothing is to be done.
func TestIntegrationNobodyIsAccused(t *testing.T) {
	looks, full := 3, false
	if n, err := strconv.Atoi(os.Getenv(busyLooks)); err == nil {
		looks, full = n, true
	}
	l := labOf(t, 3)
	l.usual = true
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
	term, before, began, accused := l.status("m1").Term, written.Load(), time.Now(), 0
	unsure := 0
	for i := range looks {
		d := l.diagnose()
		t.Logf("look %d after %s: %s", i+1, time.Since(began).Round(time.Second), d.Scenario)
		for _, f := range d.Findings {
			if _, starved := measured[f.Code]; starved {
				measured[f.Code]++
			} else if f.Severity != "info" {
				t.Errorf("look %d: %s, %s, of %s", i+1, f.Code, f.Severity, f.Subject)
				accused++
			}
		}
		if d.Scenario == "unreachable" { // the time of the look was over before everything was read
			unsure++
		} else if d.Scenario != "healthy" {
			t.Errorf("look %d: %s, %v", i+1, d.Scenario, d.Members)
			accused++
		}
	}
	if r := l.salvor("plan"); strings.Contains(r.out, "STEPS") || !strings.Contains(r.err, "nothing to recover") && unsure == 0 {
		t.Errorf("a plan for members that serve:\n%s\n%s", r.out, r.err)
	}
	took := time.Since(began)
	rate := float64(written.Load()-before) / took.Seconds()
	if full && rate < busyWrites {
		t.Errorf("%.1f writes a second were acknowledged, want %d", rate, busyWrites)
	}
	t.Logf("%d looks in %s, %d accusations, %d that did not see all, %.0f writes a second, %d elections; starvation measured: %v",
		looks, took.Round(time.Second), accused, unsure, rate, l.status("m1").Term-term, measured)
}

// load writes some keys a second, until the test ends, and counts those that were
// acknowledged. Each write is due at a time of its own: a ticker drops its ticks while its
// process waits for a processor. With many in flight etcd syncs many at once.
func (l *lab) load(perSecond int) *atomic.Int64 {
	l.t.Helper()
	const writers = 1000
	c := l.raw("m1")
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

// finds tells whether a diagnosis has a class of findings.
func (d diagnosis) finds(code string) bool {
	b, err := json.Marshal(d.Findings)
	return err == nil && strings.Contains(string(b), `"`+code+`"`)
}
