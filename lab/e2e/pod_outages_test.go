package e2e

import (
	"testing"

	"github.com/salvor-project/salvor/lab/labtest"
)

// TestPodOutages leaves the control plane working, and keeps pods from using the network. `salvor diagnose` names
// each cause, and one `salvor recover` repairs it, also on the worker that salvor.yaml does not list.
func TestPodOutages(t *testing.T) {
	labtest.Only(t, "kubeadm")
	b := singleControlPlane(t)
	b.protectAndRecord("cp-1")
	for _, o := range []outage{
		{"plugin-moved", `mkdir -p /opt/cni/bin; mv /usr/lib/cni/bridge /opt/cni/bin/`, `failed to find plugin "bridge"`},
		{"addresses-leaked", `net=$(grep -o '10\.244\.[0-9]*' /etc/cni/net.d/*); mkdir -p /var/lib/cni/networks/lab; cd /var/lib/cni/networks/lab
			for i in $(seq 2 254); do [ -e $net.$i ] || echo gone-$i >$net.$i; done`, "no IP addresses available"},
	} {
		_, err := b.on("worker-1", "set -e; "+o.script)
		b.must(err)
		b.kubectl("create deployment " + o.name + " --image=lab.salvor.invalid/web:1")
		b.awaitPhrases(nil, "worker-1: pods get no sandbox", o.cause, "Next: salvor recover")
		b.expect(0, "recover --yes --verbose=false", "canary pods", "Done and verified")
		b.kubectl("rollout status deployment/" + o.name + " --timeout=3m")
	}
	_, err := b.on("cp-1", outageFunctions+`kubectl -n kube-system get configmap coredns -o yaml | sed 's/forward \. /proxy . /' | kubectl replace -f -
		kubectl -n kube-system delete pods -l k8s-app=kube-dns --wait=false`)
	b.must(err)
	b.awaitPhrases(nil, "DNS does not work", "Unknown directive 'proxy'", "Next: salvor cluster changes")
}
