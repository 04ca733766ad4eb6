package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/lab/labtest"
)

// TestRepairNode: while everything runs, one control plane loses its PKI. Then another loses
// all of /etc/kubernetes, the kubelet's certificates and its etcd data.
func TestRepairNode(t *testing.T) {
	labtest.Only(t, "kubeadm")
	b := newBench(t)
	b.init()
	repair := func(host, lost string) {
		b.shell(host, "rm -rf "+lost)
		b.until("advice to repair "+host, func() error {
			if out, _, _ := b.try("salvor", "diagnose", "-o", "json"); !strings.Contains(out, `"salvor nodes repair `+host+`"`) {
				return fmt.Errorf("diagnose does not advise it")
			}
			return nil
		})
		b.run("salvor", "nodes", "repair", host, "--yes")
	}
	b.shell("cp-2", ": >/etc/kubernetes/scheduler.conf") // as a kubelet leaves a missing file
	repair("cp-2", "/etc/kubernetes/pki")
	b.shell("cp-2", "test -s /etc/kubernetes/scheduler.conf")
	b.sees("healthy")
	repair("cp-1", "/etc/kubernetes/* /var/lib/kubelet/pki /var/lib/etcd/member")
	b.sees("member-lost")
	b.recover()
	b.ledger.close()
	b.sees("healthy")
	b.whole()
}
