package e2e

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/salvor-project/salvor/lab/machine"
	"github.com/salvor-project/salvor/lab/state"
)

// TestProtect follows the README: one command protects a fresh cluster, all three data dirs are
// deleted while it runs, and one command recovers it.
func TestProtect(t *testing.T) {
	b := newBench(t)
	b.Setenv("SALVOR_SSH_CONFIG", state.Site().SSHConfig())
	b.Setenv("AWS_ENDPOINT_URL", b.bucket())
	webhook, events := b.webhook()
	protect := []string{"protect", "--host", "cp-1", "--target", "s3://plane/prod?profile=salvor", "--target", "/mnt/backup", "--webhook", webhook, "--yes"}
	begin := time.Now()
	b.wantOutput("is protected", protect...)
	b.logMeasurement("protect: %.1f s", time.Since(begin).Seconds())
	// The hourly schedule can add a backup.
	if all, err := (&testVault{bench: b}).list(); len(all) != 1 && time.Now().Hour() == begin.Hour() {
		t.Errorf("got the backups %+v (error: %v), want one", all, err)
	}
	b.onControlPlanes("grep -x 0::.*/salvor-agent.service /proc/$(systemctl show --value -p MainPID salvor-agent)/cgroup | grep -v system.slice")
	if got := events(); len(got) != 1 || !strings.Contains(got[0], `"test"`) {
		t.Errorf("got the alerts %q, want only the test", got)
	}
	b.wantOutput("the loss of all control plane nodes", "status")
	b.wantOutput("Pod scheduled", "drill")
	b.wantOutput("worker-1", "power", "off", "--dry-run")
	b.wantOutput("up to date", protect...)
	b.onControlPlanes("! grep -rl 'OPENSSH PRIVATE KEY' /etc/salvor /root")

	b.Setenv("AWS_ACCESS_KEY_ID", "") // the outage comes in another shell
	b.onControlPlanes("rm -rf /var/lib/etcd/*")
	// etcd serves for up to half a minute, crashes, and is started again without data.
	b.onControlPlanes("while ls -l /proc/$(pidof -s etcd)/fd | grep -q 'wal (deleted)'; do sleep 1; done")
	b.ledger.close()
	b.recover()
	b.nodesReady()
	lost, err := b.ledger.lost()
	b.must(err)
	lost = slices.DeleteFunc(lost, func(name string) bool { return slices.Contains(b.ledger.strays, name) })
	var span time.Duration
	if len(lost) > 0 {
		span = b.ledger.span(lost)
	}
	b.logMeasurement("lost %d of %d writes, which span %s; the empty cluster accepted %d more", len(lost), len(b.ledger.acknowledged()), span, len(b.ledger.strays))
	if span > 5*time.Second { // the backup alone would lose far more
		t.Errorf("the lost writes span %s, want about a second", span)
	}
	b.until("backups and log shipping to resume", func() error {
		if out, _, err := b.try("salvor", "vault", "status"); err != nil {
			return errors.New(out)
		}
		return nil
	})
}

// TestProtectLifecycle resumes a setup that failed, changes it, rolls the change back and removes the
// agents. The operator is not root, and the only target is a directory on the nodes.
func TestProtectLifecycle(t *testing.T) {
	b := cleanLab(t)
	b.Setenv("SALVOR_SSH_CONFIG", state.Site().SSHConfig())
	const firewall = " INPUT -p tcp --dport 9380 -j REJECT"
	b.onControlPlanes("iptables -I" + firewall)
	if _, said, err := b.try("salvor", "protect", "--host", "ops@cp-1", "--target", "/srv/my backups", "--yes"); err == nil || !strings.Contains(said, "9380") {
		t.Fatalf("behind a firewall: got %v, want an error that names the port:\n%s", err, said)
	}
	b.onControlPlanes("iptables -D" + firewall)
	b.run("salvor", "resume")
	b.wantOutput("up to date", "protect")
	// The backups are only on the nodes. That check and the overall state are all that fail.
	b.onControlPlanes(`out=$(/opt/salvor/bin/salvor status -o json || true); grep -q '"allNodes": "no"' <<<"$out" && test $(grep -cE '"state": "(problem|unknown)"' <<<"$out") = 2`)

	const schedule = "grep -q '42 ' <(grep schedule: /etc/salvor/agent/salvor.yaml)"
	b.wantOutput("is protected", "protect", "--schedule", "42 * * * *", "--yes")
	b.onControlPlanes(schedule)
	b.run("salvor", "rollback", b.newestCase(), "--yes")
	b.onControlPlanes("! " + schedule + " && systemctl is-active salvor-agent")
	if out := b.run("salvor", "protect", "--dry-run"); strings.Contains(out, "Install") {
		t.Errorf("salvor.yaml did not follow the rollback:\n%s", out)
	}

	b.must(os.Remove(filepath.Join(b.dir, "salvor.yaml")))
	b.onControlPlanes("cd /opt/salvor/bin && cp salvor old && echo >>old && mv old salvor")
	b.wantOutput("is protected", "protect", "--host", "ops@cp-2", "--yes")
	b.onControlPlanes("cmp /proc/$(systemctl show --value -p MainPID salvor-agent)/exe /var/lib/salvor/bin/salvor-*")

	b.run("salvor", "protect", "--remove", "--yes")
	b.onControlPlanes(`! systemctl is-active salvor-agent && [ -z "$(find /etc/salvor /opt/salvor -type f)$(find /etc/systemd -name 'salvor*')" ]`)
	b.onControlPlanes("! grep -rl '^AGE-SECRET-KEY' /var/lib/salvor --exclude-dir=bin")
	b.run("salvor", "vault", "prove")
}

// wantOutput runs salvor, which must succeed and print a text.
func (b *bench) wantOutput(want string, args ...string) {
	b.Helper()
	if out := b.run("salvor", args...); !strings.Contains(out, want) {
		b.Fatalf("salvor %s: want %q in:\n%s", strings.Join(args, " "), want, out)
	}
}

// webhook starts a server that the machines can post to. events returns the bodies so far.
func (b *bench) webhook() (url string, events func() []string) {
	var mu sync.Mutex
	var bodies []string
	l, err := net.Listen("tcp", machine.Gateway+":0")
	b.must(err)
	server := &httptest.Server{Listener: l, Config: &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		mu.Lock()
		defer mu.Unlock()
		bodies = append(bodies, string(body))
	})}}
	server.Start()
	b.Cleanup(server.Close)
	return server.URL, func() []string {
		mu.Lock()
		defer mu.Unlock()
		return bodies
	}
}
