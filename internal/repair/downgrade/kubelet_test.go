package downgrade

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"

	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
)

// upgradedTo134 returns a node that kubeadm has upgraded, and its kubelet's earlier files.
func upgradedTo134(t *testing.T) (n *testNode, before map[string][]byte) {
	n, before = newTestNode(t), map[string][]byte{}
	archive, err := txtar.ParseFile("testdata/upgrade-to-1.34.txtar")
	n.must(err)
	for _, f := range archive.Files {
		if path := "/var/lib/kubelet/" + filepath.Base(f.Name); filepath.Dir(f.Name) == "before" {
			before[path] = f.Data
		} else {
			n.write(path, string(f.Data))
		}
	}
	n.write(node.KubeadmTemp+"kubeadm-kubelet-config277087058/config.yaml", string(before[kubeletConfig]))
	return n, before
}

// revertKubelet writes the files that a downgrade to 1.33 proposes.
func (n *testNode) revertKubelet(installed string, backup map[string][]byte) hostfiles.Downgrade {
	d := &draft{host: n.host, setup: Setup{Version: "1.33.4", Taken: n.taken}, earlier: backup}
	d.revertKubelet(installed)
	for _, f := range d.Files {
		n.write(f.Path, string(f.Data))
	}
	return d.Downgrade
}

func TestDowngradeFrom134GivesTheFilesOf133(t *testing.T) {
	for _, installed := range []string{"1.33.4", "1.34.3"} {
		for _, inBackup := range []bool{true, false} {
			n, before := upgradedTo134(t)
			p := n.revertKubelet(installed, map[bool]map[string][]byte{true: before}[inBackup])
			for path, want := range before {
				if got := n.host.File(path).Data; string(got) != string(want) || len(p.Warnings) > 0 {
					t.Errorf("kubelet %s, in the backup: %v: got %s with the warnings %v, want %s", installed, inBackup, got, p.Warnings, want)
				}
			}
		}
	}
}

func TestDowngradeKeepsTheRuntimeEndpoint(t *testing.T) {
	for name, change := range map[string]func(*testNode, map[string][]byte){
		"the newer flags stay": func(_ *testNode, backup map[string][]byte) {
			backup[distro.KubeadmFlags] = replaced(backup[distro.KubeadmFlags], `ARGS="`, "$0--dropped=true ")
		},
		"there are no flags": func(n *testNode, backup map[string][]byte) {
			delete(backup, distro.KubeadmFlags)
			n.must(os.Remove(n.host.Path(distro.KubeadmFlags)))
		},
	} {
		n, backup := upgradedTo134(t)
		change(n, backup)
		n.revertKubelet("1.34.3", backup)
		if got := node.ReadKubelet(n.host.Root, "cp-1", "").Runtime; got != "unix:///var/run/crio/crio.sock" {
			t.Errorf("%s: the kubelet would use %q, want CRI-O", name, got)
		}
	}
}

func TestDowngradeKeepsAllowingCgroupV1(t *testing.T) {
	n, backup := upgradedTo134(t)
	n.edit(kubeletConfig, `\z`, "failCgroupV1: false\nmaxPods: 200\n")
	n.revertKubelet("1.35.0", backup)
	if got := string(n.host.File(kubeletConfig).Data); !strings.HasSuffix(got, "\nfailCgroupV1: false\n") || strings.Contains(got, "maxPods") {
		t.Errorf("got %s, want the earlier file with failCgroupV1", got)
	}
}
