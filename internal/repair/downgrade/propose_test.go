package downgrade

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/txtar"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/staticpod"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/repair/setup"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

const (
	manifestDir  = "/etc/kubernetes/manifests/"
	apiManifest  = manifestDir + "kube-apiserver.yaml"
	etcdManifest = manifestDir + "etcd.yaml"
)

// testNode is a directory with kubeadm's files, and a backup of them from an hour ago.
type testNode struct {
	*testing.T
	host   setup.Host
	backup bundle.Host
	others []bundle.Host
	taken  time.Time
}

func newTestNode(t *testing.T) *testNode {
	t.Helper()
	files, err := txtar.ParseFile("../remedy/testdata/kubeadm.txtar")
	if err != nil {
		t.Fatal(err)
	}
	pod := func(name string) cluster.Component { return cluster.Component{StaticPod: manifestDir + name + ".yaml"} }
	cfg := cluster.Config{Hosts: []cluster.Host{{Name: "cp-1"}},
		Members: []cluster.Member{{Name: "cp-1", Host: "cp-1", DataDir: "/var/lib/etcd", PeerURLs: []string{"https://10.0.0.1:2380"}, Run: cluster.Supervisor{StaticPod: etcdManifest}}}}
	cfg.Kubernetes.Nodes = []cluster.Node{{Host: "cp-1", API: "https://10.0.0.1:6443", APIServer: pod("kube-apiserver"),
		ControllerManager: pod("kube-controller-manager"), Scheduler: pod("kube-scheduler")}}
	n := &testNode{T: t, host: setup.Host{Config: cfg, Name: "cp-1", Root: t.TempDir()}, backup: bundle.Host{Name: "cp-1"}, taken: time.Now().Add(-time.Hour).Truncate(time.Second)}
	for _, f := range files.Files {
		n.write("/"+f.Name, string(f.Data))
		n.backup.Files = append(n.backup.Files, bundle.File{Path: "/" + f.Name, Data: f.Data})
		if pod, err := staticpod.Read(f.Data); err == nil {
			for _, name := range pod.Main().FileFlags() {
				n.write(name, "a certificate")
			}
		}
	}
	return n
}

func (n *testNode) must(err error) {
	if n.Helper(); err != nil {
		n.Fatal(err)
	}
}

func (n *testNode) write(name, content string) {
	n.must(os.MkdirAll(filepath.Dir(n.host.Path(name)), 0o700))
	n.must(os.WriteFile(n.host.Path(name), []byte(content), 0o600))
}

func replaced(data []byte, pattern, with string) []byte {
	return regexp.MustCompile(pattern).ReplaceAll(data, []byte(with))
}

func (n *testNode) edit(name, pattern, with string) {
	n.write(name, string(replaced(n.host.File(name).Data, pattern, with)))
}

func (n *testNode) backedUp(name string) *bundle.File {
	return &n.backup.Files[slices.IndexFunc(n.backup.Files, func(f bundle.File) bool { return f.Path == name })]
}

func (n *testNode) editBackup(name, pattern, with string) {
	n.backedUp(name).Data = replaced(n.backedUp(name).Data, pattern, with)
}

func (n *testNode) upgrade() { n.edit(apiManifest, `(image: .*):.*`, "$1:v1.99.0") }

func (n *testNode) addToBackup(host string, etcd []byte) {
	n.others = append(n.others, bundle.Host{Name: host, Files: []bundle.File{{Path: etcdManifest, Data: etcd}}})
}

func (n *testNode) setup() (Setup, error) {
	return SetupOf(n.host.Config, bundle.Bundle{Hosts: append(n.others, n.backup)}, n.taken)
}

func (n *testNode) propose() (hostfiles.Downgrade, error) {
	s, err := n.setup()
	if err != nil {
		return hostfiles.Downgrade{}, err
	}
	return Propose(n.Context(), n.host, s)
}

// want checks which files a proposal writes.
func (n *testNode) want(paths ...string) hostfiles.Downgrade {
	n.Helper()
	p, err := n.propose()
	var got []string
	for _, f := range p.Files {
		got = append(got, f.Path)
	}
	if err != nil || !slices.Equal(got, paths) {
		n.Fatalf("got %v, %v; want %v", got, err, paths)
	}
	return p
}

func TestOnlyAnUpgradedNodeGoesBack(t *testing.T) {
	n := newTestNode(t)
	n.edit(kubeletConfig, `$`, "maxPods: 200\n")
	n.want()

	n.upgrade()
	n.write("/etc/kubernetes/pki/apiserver.crt", "renewed")
	p := n.want(apiManifest, kubeletConfig)
	if !bytes.Equal(p.Files[0].Data, n.backedUp(apiManifest).Data) || !slices.Equal(p.Restart, []string{"kube-apiserver", "kubelet"}) {
		t.Errorf("got %s and restarts of %v, want the backup's manifest", p.Files[0].Data, p.Restart)
	}
	n.must(os.Remove(n.host.Path(etcdManifest))) // kubeadm was killed between two renames
	n.want(etcdManifest, apiManifest, kubeletConfig)
}

func TestUpgradeBeganBeforeLaterEdits(t *testing.T) {
	n := newTestNode(t)
	n.upgrade()
	run := func(at time.Time) {
		dir := n.host.Path(node.KubeadmTemp + "kubeadm-backup-manifests-" + at.Format("2006-01-02-15-04-05"))
		n.must(errors.Join(os.MkdirAll(dir, 0o700), os.Chtimes(dir, at, at.Add(time.Minute))))
	}
	want := func(at time.Time) {
		t.Helper()
		if got := n.want(apiManifest).Began; !got.Equal(at) {
			t.Errorf("got %s, want %s", got, at)
		}
	}
	run(n.taken.Add(-24 * time.Hour)) // an upgrade before the backup
	want(modified(n.host.Path(apiManifest)))
	run(n.taken.Add(20 * time.Minute))
	run(n.taken.Add(10 * time.Minute))
	want(n.taken.Add(10 * time.Minute))
	n.must(os.Chtimes(n.host.Path(apiManifest), n.taken, n.taken.Add(-time.Hour))) // copied with its time
	want(n.taken)
}

func TestNewerEncryptionIsKept(t *testing.T) {
	const config = "/etc/encryption/keys.yaml"
	n := newTestNode(t)
	n.upgrade()
	n.write(config, "keys")
	n.edit(apiManifest, `- kube-apiserver\n`, "$0    - --encryption-provider-config="+config+"\n")
	manifest, err := staticpod.WithFile(n.host.File(apiManifest).Data, "keys", config)
	n.must(err)
	n.write(apiManifest, string(manifest))

	got := n.want(apiManifest).Files[0].Data
	pod, err := staticpod.Read(got)
	n.must(err)
	if onHost, _ := pod.Main().OnHost(flagsOf(got)["encryption-provider-config"]); onHost != config || pod.Main().Image != staticpod.Image(n.backedUp(apiManifest).Data) {
		t.Errorf("want the earlier image with the current keys, got:\n%s", got)
	}
}

func TestUnfitBackupIsRefused(t *testing.T) {
	for says, change := range map[string]func(*testNode){
		"during an upgrade":    func(n *testNode) { n.editBackup(apiManifest, `(image: .*):.*`, "$1:v1.98.0") },
		"(etcd 3.5.15, 3.6.1)": func(n *testNode) { n.addToBackup("cp-2", replaced(n.backedUp(etcdManifest).Data, `3.5.15`, "3.6.1")) },
		"is not a version":     func(n *testNode) { n.editBackup(etcdManifest, `(image: .*):.*`, "$1:latest") },
		"the backup lacks":     func(n *testNode) { n.backedUp(apiManifest).Path = "/elsewhere" },
		"no longer exists":     func(n *testNode) { n.must(os.Remove(n.host.Path("/etc/kubernetes/pki/sa.pub"))) },
		"no longer the node's": func(n *testNode) {
			n.editBackup(apiManifest, `--advertise-address=.*`, "--advertise-address=192.0.2.1")
		},
		"force-new-cluster":        func(n *testNode) { n.editBackup(etcdManifest, `- etcd\n`, "$0    - --force-new-cluster\n") },
		"defines the same pod":     func(n *testNode) { n.write(apiManifest+".bak", string(n.backedUp(apiManifest).Data)) },
		"manifests of the control": func(n *testNode) { n.backup.Files = nil },
	} {
		n := newTestNode(t)
		n.host.Config.Members = append(n.host.Config.Members, cluster.Member{Name: "cp-2", Host: "cp-2", Run: cluster.Supervisor{StaticPod: etcdManifest}})
		n.upgrade()
		change(n)
		if _, err := n.propose(); !strings.Contains(fmt.Sprint(err), says) {
			t.Errorf("got %v, want %q", err, says)
		}
	}
}

func TestNewerKubeletGetsNoDroppedFlag(t *testing.T) {
	n := newTestNode(t)
	n.editBackup(distro.KubeadmFlags, `ARGS="`, "$0--network-plugin=cni ")
	n.editBackup(kubeletConfig, `$`, "maxPods: 200\n")
	s, err := n.setup()
	n.must(err)
	for version, files := range map[string]int{s.Version: 2, "1.99.0": 1} {
		d := &draft{host: n.host, setup: s, earlier: s.Files["cp-1"]}
		if d.revertKubelet(version); len(d.Files) != files || len(d.Warnings) != 2-files {
			t.Errorf("kubelet %s: got %v with the warnings %v, want %d files", version, d.Edits, d.Warnings, files)
		}
	}
}

func TestWorkerUsesKubeadmsCopy(t *testing.T) {
	n := newTestNode(t)
	n.host.Name = "worker"
	n.want()
	n.write(node.KubeadmTemp+"kubeadm-kubelet-config123/config.yaml", "earlier")
	if got := n.want(kubeletConfig).Files[0].Data; string(got) != "earlier" {
		t.Errorf("got %q, want kubeadm's copy", got)
	}
}

func TestBackupThatIsNotWhole(t *testing.T) {
	for etcd, says := range map[string]string{"3.5.15": "<nil>", "3.5.16": "different versions", "": "lacks"} {
		n := newTestNode(t)
		n.host.Config.Members = append(n.host.Config.Members, cluster.Member{Name: "cp-2", Host: "cp-2", Run: cluster.Supervisor{StaticPod: etcdManifest}})
		if etcd != "" {
			n.addToBackup("cp-2", replaced(n.backedUp(etcdManifest).Data, `3.5.15`, etcd))
		}
		s, err := n.setup()
		n.must(err)
		if err := s.CheckWhole(n.host.Config, []string{"cp-1", "cp-2"}); !strings.Contains(fmt.Sprint(err), says) {
			t.Errorf("etcd %q: got %v, want %q", etcd, err, says)
		}
	}
}
