package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/backup/drill"
	"github.com/salvor-project/salvor/lab/layout/k3s"
	"github.com/salvor-project/salvor/lab/state"
)

// TestK3sDaily runs the commands that an operator uses while the cluster is healthy. None of them may
// restart a server or change its files.
func TestK3sDaily(t *testing.T) {
	b := newK3sBench(t)
	b.ledger.close()
	const files = "find /etc/rancher " + k3s.ServerDir + "/tls/*-ca.* -printf '%p %y %T@\\n'"
	b.onControlPlanes(files + " >/root/before")
	servers := b.k3sPIDs(b.controlPlanes()...)
	b.Setenv("SALVOR_SSH_CONFIG", state.Site().SSHConfig())
	b.Setenv("AWS_ENDPOINT_URL", b.bucket())
	b.expect(0, "init --host cp-1", "k3s")
	b.expect(0, "protect --target s3://plane/prod?profile=salvor --yes --verbose=false", "is protected")
	b.expect(0, "status --verbose=false")
	b.expect(3, "audit", "✓ The newest backup has all keys", "✓ Control plane hosts can start without a registry")
	b.wantOutput("k3s certificate rotate-ca", "runbook")
	b.expect(3, "certs rotate-ca prepare --yes", "k3s certificate rotate-ca")

	b.kubectl("delete secret encrypted")
	b.wantOutput("c3dvcmRmaXNo", "browse", "vault:newest", "--", b.kubectlPath(), "get", "secret", "encrypted", "-o", "yaml")
	b.expect(0, "undelete secret/encrypted -n default --source vault:newest --yes")
	b.checkK3s()

	b.rotateK3sToken()
	b.drillK3s()
	b.visitConsole()
	for _, host := range b.controlPlanes() {
		b.until("no false finding of the agent on "+host, func() error { return (&testVault{bench: b}).agentAgrees(host, "") })
	}
	b.onControlPlanes(files + " | diff /root/before -")
	if now := b.k3sPIDs(b.controlPlanes()...); now != servers {
		t.Errorf("the servers' PIDs are %s, want %s", now, servers)
	}
}

// rotateK3sToken rotates the token, and waits for the backup that the agents then take.
func (b *bench) rotateK3sToken() {
	b.Helper()
	manifests := func() int {
		found := 0
		_ = filepath.WalkDir(b.s3.Root, func(path string, _ fs.DirEntry, _ error) error {
			found += strings.Count(filepath.Base(path), "manifest.json")
			return nil
		})
		return found
	}
	before := manifests()
	b.shell("cp-1", "k3s token rotate --server https://127.0.0.1:6443 --token $(cat "+k3s.ServerDir+"/token) --new-token rotated-in-the-lab")
	b.until("a backup with the new token", func() error {
		if manifests() <= before {
			return errors.New("there is no new backup")
		}
		return nil
	})
}

// drillK3s runs a drill in an agent's sandbox, and then one by hand.
func (b *bench) drillK3s() {
	b.Helper()
	b.append(fmt.Sprintf("drill: {schedule: '%d * * * *'}\n", time.Now().UTC().Minute()))
	b.run("salvor", "protect", "--yes")
	var logs string
	b.until("an agent's drill", func() error {
		for _, host := range b.controlPlanes() {
			if logs, _ = b.on(host, "journalctl -u salvor-agent -o cat | grep -i drill"); strings.Contains(logs, "findings") {
				return nil
			}
		}
		return errors.New("no drill has ended")
	})
	if !strings.Contains(logs, "findings: 0") {
		b.Errorf("the agent's drill has findings:\n%s", logs)
	}
	out, _ := b.on("cp-2", "/opt/salvor/bin/salvor drill -o json || :") // it fails if it is slower than the first
	var r drill.Record
	err := json.Unmarshal([]byte(out), &r)
	skipped := slices.ContainsFunc(r.Phases, func(p drill.Phase) bool { return p.Skipped })
	if err != nil || !r.Succeeded() || skipped || r.Log == nil || r.Objects["secrets"] == 0 {
		b.Errorf("want a drill with the log, all phases and the Secrets (%v):\n%s", err, out)
	}
	b.logMeasurement("drill: %s, %d MiB", r.RTO(), r.Memory>>20)
}

// visitConsole checks that each page shows the cluster's data, and no token.
func (b *bench) visitConsole() {
	b.Helper()
	c := b.openConsole()
	for section, want := range map[string]string{"cluster": "cp-3", "readiness": "0 failed", "points": "s3", "deleted": "Deleted", "cases": "Agent setup"} {
		c.open(section)
		if text := c.Text("main"); !strings.Contains(strings.ToLower(text), strings.ToLower(want)) || strings.Contains(text, "rotated-in-the-lab") {
			b.Errorf("page %s: want %q and no token in:\n%s", section, want, text)
		}
	}
}
