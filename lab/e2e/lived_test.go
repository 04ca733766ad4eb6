package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/lab/labtest"
)

// TestStartDeletes: while a kubelet is down, etcd's manifest gets an init container that deletes the data.
// The repair must put the manifest back before the kubelet starts.
func TestStartDeletes(t *testing.T) {
	labtest.Only(t, "kubeadm")
	b := newBench(t)
	b.protectAndRecord("cp-2")
	checkRestored := b.rememberFiles("cp-2", etcdManifest+" "+kubeletFlags)
	b.leaveDeletion("cp-2")
	if plan, output := b.proposedPlan(); !strings.Contains(plan, "etcd.yaml") {
		t.Fatalf("want a plan that restores etcd.yaml, got:\n%s", output)
	}
	b.expect(0, "recover --yes")
	checkRestored()
	b.checkDeletionNeverRan("cp-2")
	b.ledger.close()
	b.checkRecovered()
}

// TestStartDeletesUnprotected is like TestStartDeletes, without a last known good state. Salvor may refuse,
// but it must not let the kubelet start while the manifest has the deletion.
func TestStartDeletesUnprotected(t *testing.T) {
	labtest.Only(t, "kubeadm")
	b := cleanLab(t)
	b.init()
	b.leaveDeletion("cp-2")
	out, said, err := b.try("salvor", "recover", "--yes")
	t.Logf("salvor recover: %v\n%s%s", err, out, said)
	b.shell("cp-2", "! grep 'rm -rf' "+etcdManifest+" || grep -q -e --network-plugin "+kubeletFlags)
	b.checkDeletionNeverRan("cp-2")
}

// leaveDeletion breaks a node's kubelet, adds an init container that deletes the data to etcd's manifest,
// and waits until the diagnosis names both.
func (b *bench) leaveDeletion(host string) {
	b.Helper()
	b.shell(host, `set -e; touch /var/lib/etcd/member/marker
		sed -i 's/ARGS="/&--network-plugin=cni /' `+kubeletFlags+`; systemctl restart kubelet
		image=$(sed -n 's/^ *image: //p' `+etcdManifest+`)
		sed -i "s#^  containers:#  initContainers:\n  - name: restore\n    image: $image\n    command: [sh, -c, 'rm -rf /var/lib/etcd/member']\n    volumeMounts:\n    - {mountPath: /var/lib/etcd, name: etcd-data}\n&#" `+etcdManifest)
	b.awaitPhrases([]string{"--verbose"}, "--network-plugin", "rm -rf")
}

// checkDeletionNeverRan checks that the data is still there. The lab's etcd image has no shell, so it also
// checks that the kubelet has not tried to create the container.
func (b *bench) checkDeletionNeverRan(host string) {
	b.Helper()
	b.shell(host, "ls /var/lib/etcd/member/marker && ! ls -d /var/log/pods/kube-system_etcd-*/restore")
}

// TestRenewed renews the certificates, and then deletes one key: on one node at once, and on another after
// its agent has had time to update the last known good state. Neither repair may undo the renewal.
func TestRenewed(t *testing.T) {
	labtest.Only(t, "kubeadm")
	b := newBench(t)
	b.protectAndRecord("cp-2", "cp-3")
	const certificate = "/etc/kubernetes/pki/apiserver.crt"
	b.onControlPlanes("cp " + certificate + " /root/before-renewal")
	b.run("salvor", "cluster", "certs", "renew", "--within", "400d", "--yes")
	b.onControlPlanes("! cmp " + certificate + " /root/before-renewal && rm /root/before-renewal")
	renewed := time.Now()
	loseKey := func(host string) {
		checkKept := b.rememberFiles(host, "/etc/kubernetes/pki/{apiserver,apiserver-etcd-client,front-proxy-client}.{crt,key}")
		b.shell(host, "rm /etc/kubernetes/pki/apiserver-kubelet-client.key && kill -9 $(pidof kube-apiserver)")
		b.awaitRepair(nil, "apiserver-kubelet-client")
		b.expect(0, "recover --yes")
		checkKept()
	}
	loseKey("cp-2")
	// A new version is recorded once it has worked for five minutes.
	time.Sleep(time.Until(renewed.Add(400 * time.Second)))
	loseKey("cp-3")
	b.ledger.close()
	b.checkRecovered()
}

// TestNewCA: an operator deletes the PKI and generates it again. The old one comes back only with its own flag.
func TestNewCA(t *testing.T) {
	b := protectedSingleNode(t)
	const pki = "/etc/kubernetes/pki/{ca,front-proxy-ca,etcd/ca}.{crt,key} /etc/kubernetes/pki/sa.*"
	checkRestored := b.rememberFiles("cp-1", pki)
	b.wrongFix(`rm -rf /etc/kubernetes/pki /etc/kubernetes/*.conf
		for phase in certs kubeconfig; do kubeadm init phase $phase all --config /root/kubeadm.yaml; done`)
	checkUnchanged := b.rememberFiles("cp-1", pki)
	if out, said, err := b.try("salvor", "recover", "--yes", "--verbose=false"); err == nil || !strings.Contains(out+said, "--restore-ca") {
		t.Fatalf("recover: got %v, want a refusal that names --restore-ca:\n%s%s", err, out, said)
	}
	checkUnchanged()
	b.expect(0, "recover --yes --restore-ca")
	checkRestored()
	b.checkRecovered()
}

// TestEtcdDataDir: an operator changes etcd's --data-dir but not its volume, so etcd starts empty inside its
// container. The repair restores the manifest, and the untouched data is served again.
func TestEtcdDataDir(t *testing.T) {
	b := protectedSingleNode(t)
	checkRestored := b.rememberFiles("cp-1", etcdManifest)
	b.shell("cp-1", "touch /var/lib/etcd/member/marker")
	b.wrongFix(`sed -i 's#--data-dir=/var/lib/etcd$#&-from-backup#' ` + etcdManifest)
	b.expect(0, "recover --yes")
	checkRestored()
	b.shell("cp-1", "ls /var/lib/etcd/member/marker") // a rebuild would have replaced the directory
	b.checkRecovered()
}

// protectedSingleNode returns a protected cluster with one control plane node, a workload and a closed ledger.
func protectedSingleNode(t *testing.T) *bench {
	t.Helper()
	labtest.Only(t, "kubeadm")
	b := singleControlPlane(t)
	b.workload()
	b.ledger = newLedger(b)
	b.protectAndRecord("cp-1")
	b.ledger.close()
	return b
}

// wrongFix runs a script on the control plane node, restarts all its containers, and waits until the API
// server is ready with what the script has left.
func (b *bench) wrongFix(script string) {
	b.Helper()
	b.shell("cp-1", outageFunctions+script+"\nreboot")
	b.until("the API server", func() error {
		_, err := b.on("cp-1", "kubectl --kubeconfig /etc/kubernetes/admin.conf --request-timeout=10s get --raw /readyz")
		return err
	})
}
