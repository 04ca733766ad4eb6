package e2e

import (
	"errors"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/lab/labtest"
)

// TestVirtualIP stops keepalived, which holds the cluster's endpoint and was never enabled.
func TestVirtualIP(t *testing.T) {
	labtest.Only(t, "kubeadm")
	const virtualIP = "10.77.0.9"
	b := singleControlPlane(t)
	b.shell("cp-1", `set -e; cd /etc/kubernetes
		printf 'vrrp_instance api {\n state MASTER\n interface %s\n virtual_router_id 7\n virtual_ipaddress {\n  `+virtualIP+`/24\n }\n}\n' \
			"$(ip -o route get 10.77.0.1 | sed 's/.* dev \([^ ]*\).*/\1/')" >/etc/keepalived/keepalived.conf
		systemctl start keepalived
		sed -i 's#server: https://.*#server: https://`+virtualIP+`:6443\n    tls-server-name: kubernetes#' admin.conf
		for _ in $(seq 30); do kubectl --kubeconfig admin.conf --request-timeout=2s get nodes && exit; sleep 1; done; false`)
	b.protectAndRecord("cp-1")
	b.shell("cp-1", "systemctl stop keepalived")
	b.awaitRepair(nil, "no node holds the address "+virtualIP, "keepalived is not running")
	b.expect(0, "recover --yes --verbose=false", "Done and verified")
	b.shell("cp-1", "systemctl is-enabled keepalived && kubectl --kubeconfig /etc/kubernetes/admin.conf get nodes")
}

// TestPrintedCommands has outages that only a person may end. The command that the diagnosis prints does.
func TestPrintedCommands(t *testing.T) {
	labtest.Only(t, "kubeadm")
	b := singleControlPlane(t)
	b.protectAndRecord("cp-1")
	for _, o := range []outage{
		{"firewall", `for rule in "-i lo -j ACCEPT" "-m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT" "-p tcp --dport 22 -j ACCEPT" "-j REJECT --reject-with icmp-host-prohibited"
			do iptables -A INPUT $rule; done; reboot`, "-A INPUT -j REJECT"},
		{"inodes", `systemctl stop kubelet; for t in $(ctr -n k8s.io tasks ls -q); do ctr -n k8s.io tasks kill -s KILL $t || true; done; sleep 4; systemctl stop containerd
			cd $(ls -d $K/pods/*/containers/kube-scheduler | head -1)
			seq $(($(df --output=iavail . | tail -1) + 2000)) | xargs touch 2>/dev/null || true; systemctl start containerd kubelet || true`, "/containers/kube-scheduler"},
	} {
		_, err := b.on("cp-1", outageFunctions+o.script)
		b.must(err)
		b.awaitPhrases(nil, o.cause, "Next, on cp-1:")
		screen, _, _ := b.try("salvor", "diagnose", "--verbose=false")
		t.Log(screen)
		_, command, _ := strings.Cut(screen, "Next, on cp-1: ")
		command, _, _ = strings.Cut(command, "\n")
		b.shell("cp-1", command)
		b.until("a healthy cluster after "+o.name, func() error {
			if _, _, err := b.try("salvor", "diagnose"); err != nil {
				out, said, _ := b.try("salvor", "recover", "--yes", "--verbose=false")
				return errors.New(out + said)
			}
			return nil
		})
		b.kubectl("create deployment " + o.name + " --image=lab.salvor.invalid/web:1")
		b.kubectl("rollout status deployment/" + o.name + " --timeout=3m")
		b.nodesReady()
	}
}

// TestSecondCause hides a broken manifest behind a stopped kubelet. One `salvor recover` repairs both.
func TestSecondCause(t *testing.T) {
	labtest.Only(t, "kubeadm")
	b := singleControlPlane(t)
	b.protectAndRecord("cp-1")
	_, err := b.on("cp-1", outageFunctions+`systemctl disable --now kubelet; flag --feature-gates=RemoveSelfLink=false
		for t in $(ctr -n k8s.io tasks ls -q); do ctr -n k8s.io tasks kill -s KILL $t || true; done`)
	b.must(err)
	b.awaitRepair(nil, "enable and start kubelet")
	b.expect(0, "recover --yes --verbose=false", "unrecognized feature gate", "Done and verified")
	b.nodesReady()
}
