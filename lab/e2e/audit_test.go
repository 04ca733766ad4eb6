package e2e

import (
	"os"
	"testing"

	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/state"
)

// TestAudit grades real machines, and brings an image back from the offline set.
func TestAudit(t *testing.T) {
	b := cleanLab(t)
	b.backedUp()
	b.says(3, "audit --golden golden", "✓ Control planes start without a registry", "✓ The newest backup has all keys", "Not all members have a zone")
	b.says(0, "runbook", "root@10.77.0.12", "/etc/kubernetes/pki/ca.key", "worker-1 → cp-1 + cp-2 + cp-3")
	image := build.Image("kube-scheduler", "v"+build.Kubernetes)
	_, err := b.on("cp-1", "ctr -n k8s.io images rm "+image)
	b.must(err)
	b.says(3, "audit", "cp-1 lacks "+image)
	b.must(os.CopyFS(state.Site().Root(b.lab.Machines[0])+"/var/tmp/golden", os.DirFS(b.dir+"/golden")))
	_, err = b.on("cp-1", "cd /var/tmp/golden && sha256sum -c SHA256SUMS && tar -tf programs.tar | grep /kubelet && ctr -n k8s.io images import images.tar && rm -r /var/tmp/golden")
	b.must(err)
	b.says(3, "audit", "✓ Control planes start without a registry")
}
