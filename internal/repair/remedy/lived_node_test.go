package remedy

import (
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/txtar"
	"go.yaml.in/yaml/v3"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/startup"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

const (
	pkiDir            = "/etc/kubernetes/pki/"
	schedulerManifest = "/etc/kubernetes/manifests/kube-scheduler.yaml"
	managerManifest   = "/etc/kubernetes/manifests/kube-controller-manager.yaml"
	schedulerConfig   = "/etc/kubernetes/scheduler.conf"
	authentication    = pkiDir + "authentication.yaml"
	day               = 24 * time.Hour
)

// livedNode is a control plane node with all the files that its installer writes, and a history.
type livedNode struct {
	*testNode
	// config and flags are the kubelet's two files.
	config, flags string
	protected     bool
	// admission is true if the API server changes the images and pull policies of mirror pods.
	admission bool
	// validity is that of the next certificates. Each renewal lasts longer than the one before.
	validity time.Duration
	// minor is the version of Kubernetes, and kubelets the number of times that the kubelet was installed.
	minor, kubelets int
}

func newLivedNode(t *testing.T, installer string, protected bool) *livedNode {
	n := &livedNode{testNode: newNode(t), config: kubeletConfig, flags: distro.KubeadmFlags, protected: protected, validity: 40 * day, minor: 31}
	n.extract("kubeadm")
	if installer == "kubespray" {
		n.extract(installer)
		n.config, n.flags = "/etc/kubernetes/kubelet-config.yaml", "/etc/kubernetes/kubelet.env"
	}
	node := &n.Config.Kubernetes.Nodes[0]
	node.ControllerManager.StaticPod, node.Scheduler.StaticPod = managerManifest, schedulerManifest
	n.data.kubeletConfig = n.read(kubeletConfig)
	n.addFlag("--authentication-config=" + authentication)
	n.trust("first")
	n.generatePKI()
	n.installKubelet()
	n.work(n.programNames()...)
	return n
}

func (n *livedNode) extract(name string) {
	archive, err := txtar.ParseFile(filepath.Join("testdata", name+".txtar"))
	n.must(err)
	for _, f := range archive.Files {
		n.write("/"+f.Name, string(f.Data))
	}
}

func (n *livedNode) trust(issuer string) {
	n.write(authentication, "apiVersion: apiserver.config.k8s.io/v1beta1\nkind: AuthenticationConfiguration\njwt:\n- issuer:\n    url: https://"+issuer+".example.invalid\n")
}

// installKubelet installs a program that reports another version than the one before.
func (n *livedNode) installKubelet() {
	path, err := exec.LookPath([]string{"true", "cat", "env", "ls"}[n.kubelets%4])
	n.must(err)
	program, err := os.ReadFile(path)
	n.must(err)
	for before := n.File("/usr/bin/kubelet").Changed; n.File("/usr/bin/kubelet").Changed.Equal(before); { // the file system's clock is coarse
		n.write("/usr/bin/kubelet", string(program))
		n.must(os.Chmod(n.Path("/usr/bin/kubelet"), 0o700))
	}
	n.kubelets++
}

// generatePKI does what `kubeadm init phase certs all` and `kubeconfig all` do on a node without a PKI.
func (n *livedNode) generatePKI() {
	for _, name := range []string{"ca", "etcd/ca", "front-proxy-ca", "sa"} {
		model, err := pki.NewAuthority("kubernetes", time.Now())
		n.must(err)
		ca, err := certs.NewCA(setup.Item{Data: model.Certificate()}.Certificate(), time.Now().Add(-400*day))
		n.must(err)
		n.write(pkiDir+name+".crt", string(ca.Cert))
		n.write(pkiDir+name+".key", string(ca.Key))
	}
	n.write(pkiDir+"sa.pub", string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: n.File(pkiDir + "sa.crt").Certificate().RawSubjectPublicKeyInfo})))
	n.remove(pkiDir + "sa.crt")
	n.renew()
	n.writeKubeconfig("/etc/kubernetes/kubelet.conf")
}

// renew does what `kubeadm certs renew all` does.
func (n *livedNode) renew() {
	n.validity += 30 * day
	for _, c := range distro.OfNode(cluster.Node{}).Layout("", cluster.Node{}).Certificates {
		if c.Authority != "" {
			pair := n.issue(pkiDir+c.Authority, c.Role)
			n.write(pkiDir+c.File, string(pair.Cert))
			n.write(pkiDir+c.Key, string(pair.Key))
		}
	}
	for _, name := range []string{"admin", "controller-manager", "scheduler"} {
		n.writeKubeconfig("/etc/kubernetes/" + name + ".conf")
	}
}

func (n *livedNode) issue(ca, name string) pki.Pair {
	signer, err := certs.NewSigner(n.File(ca).Data, n.File(keyOf(ca)).Data)
	n.must(err)
	model, err := signer.Issue(pkix.Name{CommonName: name}, []string{"cp-1", "lb"}, time.Now())
	n.must(err)
	pair, err := signer.Successor(setup.Item{Data: model.Cert}.Certificate(), time.Now().Add(-300*day), 300*day+n.validity)
	n.must(err)
	return pair
}

func (n *livedNode) writeKubeconfig(name string) {
	pair, encode := n.issue(pkiDir+"ca.crt", filepath.Base(name)), base64.StdEncoding.EncodeToString
	n.write(name, fmt.Sprintf(`apiVersion: v1
clusters:
- cluster:
    certificate-authority-data: %s
    server: https://lb:6443
  name: kubernetes
contexts:
- context: {cluster: kubernetes, user: user}
  name: default
current-context: default
kind: Config
users:
- name: user
  user:
    client-certificate-data: %s
    client-key-data: %s
`, encode(n.File(pkiDir+"ca.crt").Data), encode(pair.Cert), encode(pair.Key)))
}

// upgrade does what `kubeadm upgrade` and the new kubelet's package do.
func (n *livedNode) upgrade() {
	for _, name := range []string{apiManifest, managerManifest, schedulerManifest} {
		n.write(fmt.Sprintf("/etc/kubernetes/tmp/kubeadm-backup-manifests-%d/%s", n.minor, filepath.Base(name)), n.read(name))
		n.edit(name, fmt.Sprintf(":v1.%d.", n.minor), fmt.Sprintf(":v1.%d.", n.minor+1))
	}
	n.minor++
	n.renew()
	n.installKubelet()
}

func (n *livedNode) programNames() (names []string) {
	for _, p := range n.Programs("containerd") {
		names = append(names, p.Name)
	}
	return names
}

// work lets the node work for an hour after the named programs have been restarted.
func (n *livedNode) work(restarted ...string) {
	n.reportPods()
	programs := n.Programs("containerd")
	for i, p := range programs {
		if programs[i].Since = time.Now().Add(-day); p.Name == cluster.Kubectl || slices.Contains(restarted, p.Name) {
			programs[i].Since = time.Now()
		}
	}
	if n.protected {
		n.must(n.Update(n.Context(), programs, time.Now().Add(time.Hour)))
	}
}

// reportPods stores the mirror pods of the manifests.
func (n *livedNode) reportPods() {
	n.data.mirrors = nil
	for _, name := range []string{etcdManifest, apiManifest, managerManifest, schedulerManifest} {
		text, program := n.read(name), strings.TrimSuffix(filepath.Base(name), ".yaml")
		image := imageOf(text)
		if n.admission {
			text = strings.NewReplacer("IfNotPresent", "Always", "image: ", "image: localhost:7439/").Replace(text)
		}
		var pod edit.Object
		n.must(yaml.Unmarshal([]byte(text), &pod))
		edit.Map(pod, "metadata")["name"], edit.Map(pod, "spec")["nodeName"], edit.Map(pod, "spec")["dnsPolicy"] = program+"-cp-1", "cp-1", "ClusterFirst"
		pod["status"] = edit.Object{"hostIP": "10.0.0.1", "conditions": []any{edit.Object{"type": "ContainersReady", "status": "True"}},
			"containerStatuses": []any{edit.Object{"name": program, "image": image}}}
		n.data.mirrors = append(n.data.mirrors, pod)
	}
}

func imageOf(manifest string) string {
	_, rest, _ := strings.Cut(manifest, "\n    image: ")
	image, _, _ := strings.Cut(rest, "\n")
	return image
}

// failure is a program that exits with a message. Without one, it is not running and says nothing.
type failure struct{ program, message string }

// trouble returns what the observation reports if programs fail, the first being the broken link.
func (n *livedNode) trouble(failures ...failure) cluster.Trouble {
	t := cluster.Trouble{At: time.Now().Add(time.Hour)}
	t.UnsafeStart = startup.NextWithManifest(n.Config.Members[0], n.File(etcdManifest).Data).Harm("cp-1")
	if !t.UnsafeStart.IsZero() && !slices.ContainsFunc(failures, func(f failure) bool { return f.program == "etcd" }) {
		failures = append(failures, failure{program: "etcd"})
	}
	record, _ := n.Load()
	for _, v := range n.ReplacedCAs(record) {
		t.ReplacedCAs = append(t.ReplacedCAs, v.Now.Name)
	}
	all := n.Programs("containerd")
	for _, f := range failures {
		p := all[slices.Index(n.programNames(), f.program)]
		if p.Fatal = f.message != ""; p.Fatal {
			p.Errors = []string{f.message}
		}
		t.Suspects = append(t.Suspects, p)
	}
	t.Link = t.Suspects[0].Link
	return t
}

// apply runs the remedy for a trouble, as a case does.
func (n *livedNode) apply(t cluster.Trouble) cluster.Remedy {
	r, files := propose(n.Context(), n.Host, t, func(string) (stored, error) { return n.data, nil })
	adopt := n.WatchOwnChanges()
	for _, f := range files {
		if n.write(f.Name, string(f.Data)); f.Absent {
			n.must(os.Remove(n.Path(f.Name)))
		} else {
			n.must(os.Chmod(n.Path(f.Name), f.Mode))
		}
	}
	n.must(adopt())
	return r
}

func (n *livedNode) recover(failures ...failure) cluster.Remedy {
	return n.apply(n.trouble(failures...))
}

func (n *livedNode) remove(name string) { n.must(os.Remove(n.Path(name))) }

// files returns all of the node's configuration.
func (n *livedNode) files() map[string]setup.Item {
	all := map[string]setup.Item{}
	walk := func(path string, entry os.DirEntry, err error) error {
		if name := strings.TrimPrefix(path, n.Root); err == nil && !entry.IsDir() {
			all[name] = n.File(name)
		}
		return err
	}
	n.must(errors.Join(filepath.WalkDir(n.Path("/etc"), walk), filepath.WalkDir(n.Path("/var/lib/kubelet"), walk)))
	return all
}

// changedSince returns the names of the files that differ from an earlier result of files.
func (n *livedNode) changedSince(before map[string]setup.Item) (names []string) {
	now := n.files()
	for name, file := range now {
		if old, existed := before[name]; !existed || old.Digest() != file.Digest() {
			names = append(names, name)
		}
	}
	for name := range before {
		if _, exists := now[name]; !exists {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
