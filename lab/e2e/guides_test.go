package e2e

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/lab/labtest"
	"github.com/salvor-project/salvor/lab/state"
	"github.com/salvor-project/salvor/test/guides"
	"github.com/salvor-project/salvor/test/integration"
)

// TestGuides runs the manual's examples that need whole nodes. With SALVOR_UPDATE_GUIDES=1, it writes
// their output into the pages.
func TestGuides(t *testing.T) {
	labtest.Only(t, "kubeadm") // the guides show this layout
	b := cleanLab(t)
	shell := b.guideShell()
	b.kubectl("create namespace shop")
	b.kubectl("-n shop create configmap settings --from-literal=currency=EUR")
	b.kubectl("-n shop create service clusterip web --tcp=80")

	shell.Run(t, "lab-fresh")
	b.settle("status")
	shell.Run(t, "lab-protected")

	b.kubectl("delete namespace shop --timeout=6m")
	shell.Run(t, "lab-namespace-deleted")

	shell.Run(t, "lab-worker-unlisted")
	b.settle("power", "off", "--dry-run")
	shell.Run(t, "lab-worker-listed")

	b.shell("cp-2", "ip addr add 10.77.0.22/24 dev eth0")
	b.knowHosts(cluster.Moves{{From: b.lab.Machines[1].Addr, To: "10.77.0.22"}})
	shell.Run(t, "lab-new-address")
	b.shell("cp-2", "ip addr del 10.77.0.22/24 dev eth0")

	b.onControlPlanes("rm -rf /var/lib/etcd/*")
	b.onControlPlanes("while ls -l /proc/$(pidof -s etcd)/fd | grep -q 'wal (deleted)'; do sleep 1; done")
	shell.Run(t, "lab-data-lost")
	shell.Run(t, "lab-quarantined")
}

// guideShell returns a shell with SSH access to the lab, a bucket, a webhook and the programs of a drill.
func (b *bench) guideShell() guides.Shell {
	b.Setenv("SALVOR_SSH_CONFIG", state.Site().SSHConfig())
	b.Setenv("AWS_ENDPOINT_URL", b.bucket())
	for _, name := range []string{"kube-apiserver", "kube-scheduler"} {
		b.Setenv("PATH", os.Getenv("PATH")+":"+filepath.Dir(integration.Program(b, name)))
	}
	webhook, _ := b.webhook()
	shell := b.plainShell()
	shell.Names = map[string]string{"s3://bucket/": "s3://plane/", "https://alerts.example/hook": webhook}
	return shell
}

// plainShell returns a shell in the bench's directory, which uses the salvor.yaml there.
func (b *bench) plainShell() guides.Shell {
	return guides.Shell{Root: "../..", Dir: b.dir, Salvor: b.program("salvor"), Update: os.Getenv("SALVOR_UPDATE_GUIDES") == "1"}
}

// settle waits for the findings from the lab's boot to clear. If the command keeps failing, so does the
// example after it, and the others still run.
func (b *bench) settle(args ...string) {
	for range 8 {
		if _, _, err := b.try("salvor", args...); err == nil {
			return
		}
		time.Sleep(10 * time.Second)
	}
}
