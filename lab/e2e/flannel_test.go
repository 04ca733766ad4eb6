package e2e

import (
	"fmt"
	"testing"

	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/labtest"
	"github.com/salvor-project/salvor/lab/state"
)

// flannelPlugin stands in for Flannel's CNI plugin, which Debian lacks. Like that one, it passes the subnet that the
// daemon has leased to the bridge plugin.
const flannelPlugin = `#!/bin/sh
[ "$CNI_COMMAND" != VERSION ] || exec /usr/lib/cni/bridge
cat >/dev/null
if [ ! -e /run/flannel/subnet.env ]; then
	echo '{"code": 999, "msg": "loadFlannelSubnetEnv failed: open /run/flannel/subnet.env: no such file or directory"}'
	exit 1
fi
. /run/flannel/subnet.env
exec /usr/lib/cni/bridge <<EOF
{"cniVersion": "1.0.0", "name": "lab", "type": "bridge", "bridge": "cni0", "isDefaultGateway": true, "hairpinMode": true, "mtu": $FLANNEL_MTU,
 "ipam": {"type": "host-local", "ranges": [[{"subnet": "${FLANNEL_SUBNET%.*}.0/24"}]]}}
EOF
`

// TestFlannel runs the pod network on Flannel's VXLAN. The cluster is healthy, recovers from a lost majority, and is
// not healthy while Flannel's ConfigMap has the wrong network.
func TestFlannel(t *testing.T) {
	labtest.Only(t, "kubeadm")
	b := cleanLab(t)
	b.logPodsOnFailure("kube-flannel")
	b.installFlannel()
	b.workload()
	b.ledger = newLedger(b)
	b.init()
	b.awaitScenario("healthy")
	b.expect(0, "verify --canary --yes", "→ DNS works")

	b.wipeDataDirs(b.controlPlanes()[1:]...)
	b.ledger.close()
	b.awaitScenario("majority-lost")
	b.recover()
	b.checkRecovered()
	b.awaitScenario("healthy")

	b.setFlannelNetwork("10.250.0.0/16")
	b.awaitPhrases(nil, "the pod kube-flannel/kube-flannel-ds-", "is in CrashLoopBackOff", "10.250.0.0/16")
	b.expect(3, "diagnose --verbose=false", "do not restore")
	b.setFlannelNetwork("10.244.0.0/16")
	b.awaitScenario("healthy")
}

// installFlannel replaces the lab's bridge configuration and static routes with Flannel.
func (b *bench) installFlannel() {
	b.Helper()
	var hosts []string
	for _, m := range b.lab.Nodes() {
		hosts = append(hosts, m.Name)
		b.kubectl(fmt.Sprintf(`patch node %s -p {"spec":{"podCIDR":%q}}`, m.Name, m.PodSubnet()))
		b.must(state.Site().Write(m, "usr/lib/cni/flannel", flannelPlugin, 0o755))
		b.shell(m.Name, `sed -i '/^ip route/d' /etc/lab-routes && ip route flush root 10.244.0.0/16 scope global && cd /etc/cni/net.d &&
			echo '{"cniVersion": "1.0.0", "name": "cbr0", "plugins": [{"type": "flannel"}]}' >10-flannel.conflist && rm 10-bridge.conflist`)
	}
	b.createFrom("flannel.yaml", "flannel", b.importImage((*build.Builder).SaveFlannel, hosts...))
	for _, host := range hosts {
		b.until("Flannel's routes on "+host, func() error {
			_, err := b.on(host, fmt.Sprintf("test $(ip route show dev flannel.1 | wc -l) = %d", len(hosts)-1))
			return err
		})
	}
	b.kubectl("-n kube-system rollout restart deployment/coredns")
	b.kubectl("-n kube-system rollout status deployment/coredns --timeout=6m")
}

// setFlannelNetwork edits Flannel's ConfigMap, and restarts its pods.
func (b *bench) setFlannelNetwork(cidr string) {
	b.Helper()
	b.shell("cp-1", outageFunctions+`kubectl -n kube-flannel get configmap kube-flannel-cfg -o yaml | sed -E 's#10\.[0-9]+\.0\.0/16#`+cidr+`#' |
		kubectl replace -f - && kubectl -n kube-flannel delete pods --all`)
}
