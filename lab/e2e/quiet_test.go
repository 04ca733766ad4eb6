package e2e

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/labtest"
	"github.com/salvor-project/salvor/lab/state"
	"github.com/salvor-project/salvor/test/sample"
)

// TestQuiet keeps doing what is normal in a protected cluster, beside an application that crashes. The agents must
// raise no alert. It lasts 5 minutes, or 30 with SALVOR_EXHAUSTIVE.
func TestQuiet(t *testing.T) {
	labtest.Only(t, "kubeadm")
	b := cleanLab(t)
	b.workload()
	b.Setenv("SALVOR_SSH_CONFIG", state.Site().SSHConfig())
	webhook, events := b.webhook()
	b.wantOutput("Its newest backup is", "protect", "--host", "cp-1", "--target", backupDir, "--webhook", webhook, "--yes")
	b.kubectl("create deployment crashing --image=" + build.WebImage() + " -- /missing")
	roll := func(what string) {
		b.kubectl("rollout restart " + what)
		b.kubectl("rollout status --timeout=6m " + what)
	}
	// Each state lasts until every agent has seen it twice, which an alert needs.
	hold := func() { b.must(wait.Sleep(b.ctx, 130*time.Second)) }
	drain := func(node string) {
		b.kubectl("drain " + node + " --ignore-daemonsets --delete-emptydir-data --timeout=6m")
		hold()
		b.kubectl("uncordon " + node)
	}
	begin, rounds := time.Now(), 0
	for ; time.Since(begin) < time.Duration(sample.Size(5, 30))*time.Minute; rounds++ {
		roll("deployment/web")
		roll("deployment/coredns -n kube-system")
		roll("daemonset/kube-proxy -n kube-system")
		hold()
		node := b.lab.Nodes()[rounds%len(b.lab.Nodes())].Name
		drain(node)
		b.shell(node, "systemctl restart kubelet")
		hold()
		if got := events(); len(got) != 1 {
			t.Fatalf("round %d, on %s: got the alerts %q, want only the test", rounds, node, got)
		}
	}
	b.logMeasurement("no alert in %d rounds and %s", rounds, time.Since(begin).Round(time.Minute))

	b.kubectl("-n kube-system scale deployment/coredns --replicas=0")
	b.until("an alert about DNS, which shows that the agents were watching", func() error {
		if got := strings.Join(events(), "\n"); !strings.Contains(got, "pod-networking-failed") {
			return errors.New(got)
		}
		return nil
	})
}
