package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/labtest"
	"github.com/salvor-project/salvor/lab/state"
	"github.com/salvor-project/salvor/lab/tell"
	"github.com/salvor-project/salvor/test/s3server"
)

const (
	chartDir  = "../../packaging/chart"
	agentPods = "pods -n kube-system -l app.kubernetes.io/name=salvor,app.kubernetes.io/component=agent"
)

// TestHelm follows docs/guides/helm.md: it installs, upgrades and reinstalls the chart, deletes all data
// dirs, and recovers with only the bucket and the recovery key.
func TestHelm(t *testing.T) {
	labtest.Only(t, "kubeadm")
	h := newHelmBench(t)
	webhook, events := h.webhook()
	install := []string{"install", "salvor", chartDir, "--wait", "--set", "image=" + h.importSalvor(h.controlPlanes()...), "--set", "targets={" + h.target + "}",
		"--set", "recipient=" + h.recipient, "--set", "webhook.url=" + webhook,
		"--set-string", "s3.accessKeyID=" + s3server.AccessKey, "--set-string", "s3.secretAccessKey=" + s3server.SecretKey}
	h.refusesBadValues(install)

	begin := time.Now()
	if notes := h.helm(install...); !strings.Contains(notes, "salvor recover --host NODE --identity KEY --target '"+h.target+"'") {
		t.Errorf("the notes lack the recovery command:\n%s", notes)
	}
	h.logMeasurement("helm install: %.1f s", time.Since(begin).Seconds())
	if got := events(); len(got) != 1 || !strings.Contains(got[0], `"test"`) {
		t.Errorf("got the alerts %q, want only the test", got)
	}
	h.wantProvenBackup()
	h.onControlPlanes("! test -e /etc/salvor/agent")
	h.wantNoFalseFindings()

	const getSeed = "get secret salvor-keys -n kube-system -o jsonpath={.data.seed}"
	seed := h.kubectl(getSeed)
	h.helm("upgrade", "salvor", chartDir, "--wait", "--reuse-values", "--set", "schedule=42 * * * *")
	h.onControlPlanes("grep -q 'schedule: .*42 ' /var/lib/kubelet/pods/*/volumes/*/config/salvor.yaml")
	h.restartIsolatedAgent()
	h.helm("uninstall", "salvor")
	h.awaitAgents(0)
	h.helm(install...)
	if got := h.kubectl(getSeed); got != seed || got == "" {
		t.Errorf("the seed is %q after an upgrade and a reinstall, want %q", got, seed)
	}

	h.wipeAndRecover()
	h.until("backups and log shipping to resume", func() error {
		if out, err := h.tryHelm("test", "salvor"); err != nil {
			t.Log(out)
			return errors.New("helm test fails")
		}
		return nil
	})
	h.helm("uninstall", "salvor")
	h.wantProvenBackup()
}

// helmBench is a lab with helm, an empty bucket and a recovery key.
type helmBench struct {
	*bench
	binary, target, key, recipient string
}

func newHelmBench(t *testing.T) *helmBench {
	h := &helmBench{bench: newBench(t)}
	builder, err := build.New(tell.New(io.Discard))
	h.must(err)
	h.binary, err = builder.Helm(h.ctx)
	h.must(err)
	h.target, h.key = "s3://plane/prod?endpoint="+h.bucket(), filepath.Join(h.dir, "recovery.key")
	h.recipient, err = backup.NewIdentity(h.key, time.Now())
	h.must(err)
	t.Cleanup(func() {
		if !t.Failed() {
			return
		}
		pods, _, _ := h.try("lab", "kubectl", "get", "pods,events", "-n", "kube-system")
		t.Log(pods)
		for _, host := range h.controlPlanes() {
			logs, _ := h.on(host, "tail -v -n 30 /var/log/pods/kube-system_salvor-*/*/*.log")
			t.Logf("%s:\n%s", host, logs)
		}
	})
	return h
}

func (h *helmBench) tryHelm(args ...string) (string, error) {
	cmd := exec.CommandContext(h.ctx, h.binary, slices.Concat(args, []string{"-n", "kube-system", "--kubeconfig", state.Kubeconfig()})...)
	cmd.Env = []string{"HOME=" + h.TempDir()} // no HELM_ variable may select another cluster
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (h *helmBench) helm(args ...string) string {
	h.Helper()
	out, err := h.tryHelm(args...)
	if err != nil {
		h.Fatalf("helm %s: %v\n%s", args[0], err, out)
	}
	h.Logf("helm %s:\n%s", args[0], out)
	return out
}

func (h *helmBench) refusesBadValues(install []string) {
	for _, version := range []string{"v1.31.4+rke2r1", "v1.31.4-eks-2d5f260", "v1.31.4-gke.1183000"} {
		if out, err := h.tryHelm("template", chartDir, "--kube-version", version); err == nil || !strings.Contains(out, "salvor protect --kubeconfig") {
			h.Errorf("on %s: got %v, want a refusal that names salvor protect:\n%s", version, err, out)
		}
	}
	if out, err := h.tryHelm("template", chartDir, "--kube-version", "v"+build.K3s); err == nil || !strings.Contains(out, "salvor protect --host") {
		h.Errorf("on k3s: got %v, want a refusal that names salvor protect:\n%s", err, out)
	}
	for value, want := range map[string]string{
		"recipient=":                  "set recipient",
		"recipient=AGE-SECRET-KEY-1Q": "recipient",
		"targets={/mnt/backup}":       "salvor protect",
		"targets={s3://b?endpont=x}":  "targets",
		"s3.secretAccessKey=":         "no credentials",
		"webhook.url=chat":            "invalid webhook.url",
		"shedule=@daily":              "shedule",
	} {
		if out, err := h.tryHelm(slices.Concat(install, []string{"--dry-run=client", "--set-string", value})...); err == nil || !strings.Contains(out, want) {
			h.Errorf("%s: got %v, want an error with %q:\n%s", value, err, want, out)
		}
	}
}

// wantProvenBackup checks that the bucket has a complete, proven backup, and that the recovery key fits.
func (h *helmBench) wantProvenBackup() {
	h.Helper()
	var list struct{ Backups []listedBackup }
	h.must(json.Unmarshal([]byte(h.run("salvor", "vault", "ls", "--target", h.target, "-o", "json")), &list))
	if !slices.ContainsFunc(list.Backups, func(b listedBackup) bool { return b.Proof == "passed" && len(b.Missing) == 0 }) {
		h.Errorf("got the backups %+v, want a complete and proven one", list.Backups)
	}
	_, signers, _ := strings.Cut(h.kubectl("logs -n kube-system ds/salvor-agent -c setup"), "Verification keys: ")
	signers, _, _ = strings.Cut(signers, "\n")
	if out, said, err := h.try("salvor", "vault", "key", "check", "--identity", h.key, "--trust", strings.ReplaceAll(signers, " ", ","), "--target", h.target); err != nil {
		h.Errorf("the recovery sheet's key check: %v\n%s%s", err, out, said)
	}
}

// wantNoFalseFindings compares an agent's diagnosis, which sees every node from a pod, with one over SSH.
func (h *helmBench) wantNoFalseFindings() {
	h.init()
	v := &testVault{bench: h.bench}
	h.until("the agent's diagnosis", func() error { return v.agentAgrees("cp-1", "") })
	h.must(os.Remove(filepath.Join(h.dir, "salvor.yaml")))
}

// restartIsolatedAgent replaces the pod on cp-1 while it can reach no other agent or member.
func (h *helmBench) restartIsolatedAgent() {
	const rule = " OUTPUT ! -o lo -p tcp --dport $port -j REJECT || exit; done"
	_, err := h.on("cp-1", "for port in 2379 9380; do iptables -I"+rule)
	h.must(err)
	h.kubectl("delete " + agentPods + " --field-selector spec.nodeName=cp-1")
	h.awaitAgents(len(h.controlPlanes()))
	_, err = h.on("cp-1", "for port in 2379 9380; do iptables -D"+rule)
	h.must(err)
}

// awaitAgents waits until there are exactly n agent pods, and all of them are ready.
func (h *helmBench) awaitAgents(n int) {
	h.Helper()
	h.until(fmt.Sprint(n, " agents"), func() error {
		got := strings.Fields(h.kubectl("get " + agentPods + " -o jsonpath={.items[*].status.containerStatuses[*].ready}"))
		if !slices.Equal(got, slices.Repeat([]string{"true"}, n)) {
			return fmt.Errorf("their readiness is %v", got)
		}
		return nil
	})
}

func (h *helmBench) wipeAndRecover() {
	enough := len(h.ledger.acknowledged()) + 100 // ten seconds
	h.until("writes that only the shipped log has", func() error {
		if n := len(h.ledger.acknowledged()); n < enough {
			return fmt.Errorf("%d of %d", n, enough)
		}
		return nil
	})
	h.onControlPlanes("rm -rf /var/lib/etcd/*")
	h.onControlPlanes("kill -9 $(pidof etcd) || :")
	h.ledger.close()
	h.Setenv("SALVOR_SSH_CONFIG", state.Site().SSHConfig())
	h.recover("--host", "cp-1", "--identity", h.key, "--target", h.target)
	h.nodesReady()
	lost, err := h.ledger.lost()
	h.must(err)
	h.logMeasurement("lost %d of %d writes", len(lost), len(h.ledger.acknowledged()))
	if len(lost) > 0 && h.ledger.span(lost) > 5*time.Second {
		h.Errorf("the lost writes span %s, want about a second", h.ledger.span(lost))
	}
}
