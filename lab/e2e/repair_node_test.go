package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/lab/labtest"
)

// TestRepairNode: while everything runs, one control plane loses its PKI. Then another loses
// all of /etc/kubernetes, the kubelet's certificates and its etcd data. The third loses its PKI
// and its etcd data, and keeps its manifests.
func TestRepairNode(t *testing.T) {
	labtest.Only(t, "kubeadm")
	b := newBench(t)
	b.init()
	members := &staticPods{bench: b}
	b.installEtcdTools(b.lab.Etcd)
	repair := func(host, damage string) {
		b.shell(host, damage)
		b.until("advice to repair "+host, func() error {
			if out, _, _ := b.try("salvor", "diagnose", "-o", "json"); !strings.Contains(out, `"salvor workloads nodes repair `+host+`"`) {
				return fmt.Errorf("diagnose does not advise it")
			}
			return nil
		})
		b.run("salvor", "nodes", "repair", host, "--yes")
	}
	b.shell("cp-2", ": >/etc/kubernetes/scheduler.conf") // as a kubelet leaves a missing file
	repair("cp-2", "rm -rf /etc/kubernetes/pki")
	b.shell("cp-2", "test -s /etc/kubernetes/scheduler.conf")
	b.awaitScenario("healthy")
	loseMember := func(member int, damage string) {
		// The next leader does not know how long this member's log was, and would accept it empty.
		members.makeLeader(member)
		host := b.controlPlanes()[member]
		repair(host, damage)
		b.until("etcd to refuse to start on "+host, func() error {
			_, err := b.on(host, "grep -q 'cannot fetch cluster info' /var/log/pods/kube-system_etcd-*/etcd/*.log")
			return err
		})
		b.awaitScenario("member-lost")
		b.recover()
	}
	loseMember(0, "rm -rf /etc/kubernetes/* /var/lib/kubelet/pki /var/lib/etcd/member")
	loseMember(2, "rm -rf /etc/kubernetes/pki /var/lib/etcd/member")
	b.ledger.close()
	b.awaitScenario("healthy")
	b.checkRecovered()
}

func (s *staticPods) makeLeader(member int) {
	s.until("a leader on "+s.controlPlanes()[member], func() error {
		_, err := s.Shell(member, `id=$(etcdctl member list | grep -F "$PEER_URL" | cut -d, -f1)
all=$(etcdctl member list | cut -d, -f5 | tr -d ' ' | paste -sd,)
ETCDCTL_ENDPOINTS=$all etcdctl move-leader "$id"`)
		return err
	})
}
