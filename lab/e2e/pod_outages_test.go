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
		{"sandbox-image", `sed -i 's#/pause:[0-9.]*#/pause:0.1#' /etc/containerd/config.toml; systemctl restart containerd`, "pause:0.1"},
	} {
		_, err := b.on("worker-1", "set -e; "+o.script)
		b.must(err)
		b.kubectl("create deployment " + o.name + " --image=lab.salvor.invalid/web:1")
		b.awaitPhrases(nil, "worker-1: pods get no sandbox", o.cause, "Next: salvor recover")
		b.expect(0, "recover --yes --verbose=false", "canary pods", "Done and verified")
		b.kubectl("rollout status deployment/" + o.name + " --timeout=3m")
	}
	for _, o := range []outage{
		{"corefile", `kubectl -n kube-system get configmap coredns -o yaml | sed 's/forward \. /proxy . /' | kubectl replace -f -
			kubectl -n kube-system delete pods -l k8s-app=kube-dns --wait=false`, "Unknown directive 'proxy'"},
		{"kube-proxy-server", `kubectl -n kube-system get configmap kube-proxy -o yaml | sed 's#server: https://[^:]*:6443#server: https://127.0.0.99:1#' | kubectl replace -f -
			kubectl -n kube-system delete pods -l k8s-app=kube-proxy; iptables -t nat -F KUBE-SERVICES`, "ConfigMap kube-system/kube-proxy"},
	} {
		_, err := b.on("cp-1", outageFunctions+o.script+"\nkubectl -n kube-system create configmap unrelated-"+o.name)
		b.must(err)
		b.awaitPhrases(nil, o.cause, "Next: salvor recover")
		b.expect(0, "recover --yes --verbose=false", "Undo the changes", "canary pods", "Done and verified")
		b.kubectl("-n kube-system get configmap unrelated-" + o.name)
	}
	b.kubectl("create clusterrolebinding ingress --clusterrole=view --serviceaccount=default:default")
	_, err := b.on("cp-1", "kubectl --kubeconfig /etc/kubernetes/super-admin.conf delete clusterrolebindings --all --wait=false")
	b.must(err)
	b.expect(0, "recover --yes --verbose=false", "Deleted objects that come back", "Done and verified")
	b.kubectl("get clusterrolebindings system:coredns kubeadm:node-proxier kubeadm:kubelet-bootstrap ingress")
}
