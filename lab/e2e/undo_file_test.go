package e2e

import (
	"regexp"
	"testing"

	"github.com/salvor-project/salvor/lab/labtest"
)

// TestUndoFile edits two files of a working node. `salvor undo` puts one back by its ID.
// Then etcd gets a certificate that its CA has not signed, and `salvor recover` repairs that.
func TestUndoFile(t *testing.T) {
	labtest.Only(t, "kubeadm")
	b := singleControlPlane(t)
	b.protectAndRecord("cp-1")
	const config, runtime = "/var/lib/kubelet/config.yaml", "/etc/containerd/config.toml"
	checkRestored := b.rememberFiles("cp-1", config)
	b.shell("cp-1", "echo 'maxPods: 50' >>"+config+"; echo '# a note' >>"+runtime)
	checkEdited, checkOtherKept := b.rememberFiles("cp-1", config), b.rememberFiles("cp-1", runtime)
	list := b.run("salvor", "cluster", "changes")
	id := regexp.MustCompile(`(file-\w+) .*` + config).FindStringSubmatch(list)
	if id == nil {
		t.Fatalf("the list has no ID for %s:\n%s", config, list)
	}
	b.expect(0, "undo --dry-run "+id[1], "maxPods")
	checkEdited()
	b.expect(0, "undo --yes --verbose=false "+id[1], "Done and verified")
	checkRestored()
	checkOtherKept()
	b.expect(1, "undo --yes "+id[1], "no change "+id[1]+" was found")

	const certificate = "/etc/kubernetes/pki/etcd/server.crt"
	checkRestored = b.rememberFiles("cp-1", certificate)
	b.shell("cp-1", outageFunctions+"openssl req -x509 -key /etc/kubernetes/pki/etcd/server.key -subj /CN=cp-1 -addext basicConstraints=CA:false -out "+certificate+"; reboot")
	b.awaitRepair(nil, "unknown authority")
	b.expect(0, "recover --yes --verbose=false", "Done and verified")
	checkRestored()
}
