package e2e

import (
	"os"
	"testing"

	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/state"
)

// TestAudit audits real machines, and restores a deleted image from the offline export.
func TestAudit(t *testing.T) {
	b := cleanLab(t)
	b.makeBackup()
	b.expect(3, "audit --golden golden", "✓ Control plane hosts can start without a registry", "✓ The newest backup has all keys", "Some members have no zone")
	b.expect(0, "runbook", "root@10.77.0.12", "/etc/kubernetes/pki/ca.key", "worker-1 → cp-1 + cp-2 + cp-3")
	image := build.Image("kube-scheduler", "v"+b.lab.Kubernetes)
	_, err := b.on("cp-1", "ctr -n k8s.io images rm "+image)
	b.must(err)
	b.expect(3, "audit", "cp-1 is missing "+image)
	b.must(os.CopyFS(state.Site().Root(b.lab.Machines[0])+"/var/tmp/golden", os.DirFS(b.dir+"/golden")))
	_, err = b.on("cp-1", "cd /var/tmp/golden && sha256sum -c SHA256SUMS && tar -tf programs.tar | grep /kubelet && ctr -n k8s.io images import images.tar && rm -r /var/tmp/golden")
	b.must(err)
	b.expect(3, "audit", "✓ Control plane hosts can start without a registry")
}
