package remedy

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

const (
	apiManifest   = "/etc/kubernetes/manifests/kube-apiserver.yaml"
	etcdManifest  = "/etc/kubernetes/manifests/etcd.yaml"
	kubeletConfig = "/var/lib/kubelet/config.yaml"
	runtimeConfig = "/etc/containerd/config.toml"
	keysFile      = "/etc/kubernetes/pki/enc.yaml"
)

func manifestOf(name, version, dir string, flags ...string) string {
	return fmt.Sprintf(`apiVersion: v1
kind: Pod
metadata:
  name: %[1]s
  namespace: kube-system
spec:
  containers:
  - command:
    - %[1]s
    - %[4]s
    image: example.invalid/%[1]s:%[2]s
    volumeMounts:
    - mountPath: %[3]s
      name: files
  volumes:
  - hostPath:
      path: %[3]s
    name: files
`, name, version, dir, strings.Join(flags, "\n    - "))
}

// testNode is a kubeadm node in a directory.
type testNode struct {
	*testing.T
	setup.Host
	data stored
}

func newNode(t *testing.T) *testNode {
	n := &testNode{T: t, Host: setup.Host{Root: t.TempDir(), Name: "cp-1"}, data: stored{encrypted: map[string]storedObject{}}}
	n.Config.Members = []cluster.Member{{Name: "cp-1", Host: "cp-1", DataDir: "/var/lib/etcd", Run: cluster.Supervisor{StaticPod: etcdManifest}}}
	n.Config.Kubernetes.Nodes = []cluster.Node{{Host: "cp-1", API: "https://10.0.0.1:6443", APIServer: cluster.Component{StaticPod: apiManifest}}}
	n.write(apiManifest, manifestOf("kube-apiserver", "v1.31.4", "/etc/kubernetes/pki", "--advertise-address=10.0.0.1", "--etcd-servers=https://127.0.0.1:2379",
		"--tls-cert-file=/etc/kubernetes/pki/apiserver.crt", "--tls-private-key-file=/etc/kubernetes/pki/apiserver.key"))
	n.write(etcdManifest, manifestOf("etcd", "3.5.21", "/var/lib/etcd", "--data-dir=/var/lib/etcd", "--name=cp-1"))
	n.write("/etc/systemd/system/kubelet.service", "[Service]\nEnvironmentFile=-"+distro.KubeadmFlags+"\nExecStart=/usr/bin/kubelet --config="+kubeletConfig+" $KUBELET_KUBEADM_ARGS\n")
	n.write(distro.KubeadmFlags, `KUBELET_KUBEADM_ARGS="--node-ip=10.0.0.1"`+"\n")
	n.data.kubeletConfig = "kind: KubeletConfiguration\nmaxPods: 110\nport: 10250\nresolvConf: /etc/resolv.conf\n"
	n.write(kubeletConfig, n.data.kubeletConfig)
	n.write(runtimeConfig, "disabled_plugins = []\n")
	n.write("/etc/resolv.conf", "nameserver 10.0.0.53\n")
	return n
}

func (n *testNode) must(err error) {
	if n.Helper(); err != nil {
		n.Fatal(err)
	}
}

func (n *testNode) read(name string) string { return string(n.File(name).Data) }

func (n *testNode) write(name, text string) {
	n.must(errors.Join(os.MkdirAll(filepath.Dir(n.Path(name)), 0o700), os.WriteFile(n.Path(name), []byte(text), 0o600)))
}

func (n *testNode) edit(name, old, text string) {
	n.write(name, strings.Replace(n.read(name), old, text, 1))
}

func (n *testNode) addFlag(flag string) {
	n.edit(apiManifest, "    image:", "    - "+flag+"\n    image:")
}

func (n *testNode) protect() {
	programs := n.Programs("containerd")
	for i := range programs {
		programs[i].Since = time.Now().Add(time.Hour)
	}
	n.must(n.Update(n.Context(), programs, time.Now()))
}

// mirror stores the API server's manifest as the ready mirror pod of a node.
func (n *testNode) mirror(on, address string) {
	var pod edit.Object
	n.must(yaml.Unmarshal([]byte(strings.ReplaceAll(n.read(apiManifest), "10.0.0.1", address)), &pod))
	edit.Map(pod, "metadata")["name"], edit.Map(pod, "spec")["nodeName"], edit.Map(pod, "spec")["dnsPolicy"] = "kube-apiserver-"+on, on, "ClusterFirst"
	pod["status"] = edit.Object{"hostIP": address, "conditions": []any{edit.Object{"type": "ContainersReady", "status": "True"}}}
	n.data.mirrors = append(n.data.mirrors, pod)
}

// repair applies the remedy for a program that exits with a message, or that runs in vain if that is empty.
func (n *testNode) repair(program, message string) cluster.Remedy {
	all := n.Programs("containerd")
	p := all[slices.IndexFunc(all, func(p cluster.Program) bool { return p.Name == program })]
	if p.Fatal, p.Errors = message != "", []string{message}; message == "" {
		p.Since = time.Now().Add(time.Minute)
	}
	r, files := propose(n.Context(), n.Host, cluster.Trouble{Link: p.Link, At: time.Now().Add(time.Hour), Suspects: []cluster.Program{p}}, func(string) (stored, error) { return n.data, nil })
	for _, f := range files {
		if n.write(f.Name, string(f.Data)); f.Absent {
			n.must(os.Remove(n.Path(f.Name)))
		}
	}
	return r
}

// Each edit is undone exactly, with or without a record, and an unrelated edit is kept.
func TestEditsAreUndone(t *testing.T) {
	for _, c := range []struct{ program, file, old, new, message string }{
		{"kube-apiserver", apiManifest, "    image:", "    - --feature-gates=RemoveSelfLink=false\n    image:", "unrecognized feature gate: RemoveSelfLink"},
		{"kube-apiserver", apiManifest, "    image:", "    - --insecure-port=0\n    image:", "unknown flag: --insecure-port"},
		{"etcd", etcdManifest, "    image:", "    - --enable-v2=true\n    image:", "flag provided but not defined: -enable-v2"},
		{"kubelet", distro.KubeadmFlags, `="`, `="--network-plugin=cni `, "failed to parse kubelet flag: unknown flag: --network-plugin"},
		{"kubelet", kubeletConfig, "/etc/resolv.conf", "/run/systemd/resolve/resolv.conf", "open /run/systemd/resolve/resolv.conf: no such file or directory"},
		{"kubelet", kubeletConfig, "port:", "\tport:", "failed to load kubelet config file, path: " + kubeletConfig + ", yaml: line 3"},
		{"containerd", runtimeConfig, "[]", `["cri"]`, ""},
	} {
		for _, protected := range []bool{true, false} {
			n := newNode(t)
			if protected {
				n.protect()
			}
			want := n.read(c.file)
			n.edit(c.file, c.old, c.new)
			n.write("/etc/systemd/system/kubelet.service.d/proxy.conf", "[Service]\nEnvironment=NO_PROXY=localhost\n")
			if r := n.repair(c.program, c.message); len(r.Edits) != 1 || n.read(c.file) != want || !slices.Equal(r.Restart, []string{c.program}) {
				t.Errorf("%q, protected %t: got %v, %v and\n%s\nwant one edit that gives\n%s", c.new, protected, r.Steps, r.Manual, n.read(c.file), want)
			}
		}
	}
}

func TestManifestWithoutARecord(t *testing.T) {
	for name, c := range map[string]struct {
		on, address, message string
		damage               func(*testNode)
	}{
		"own pod":        {"cp-1", "10.0.0.1", "dial tcp 127.0.0.1:2399: connection refused", func(n *testNode) { n.edit(apiManifest, ":2379", ":2399") }},
		"unlike a peer":  {"cp-2", "10.0.0.2", "dial tcp 127.0.0.1:2399: connection refused", func(n *testNode) { n.edit(apiManifest, ":2379", ":2399") }},
		"wrong hostPath": {"cp-1", "10.0.0.1", "open /etc/kubernetes/pki/apiserver.crt: no such file or directory", func(n *testNode) { n.edit(apiManifest, " path: /etc/kubernetes/pki", " path: /etc/pki") }},
		"deleted":        {"cp-2", "10.0.0.2", "", func(n *testNode) { n.must(os.Remove(n.Path(apiManifest))) }},
	} {
		n := newNode(t)
		n.mirror(c.on, c.address)
		c.damage(n)
		r := n.repair("kube-apiserver", c.message)
		for _, want := range []string{"name: kube-apiserver\n", ":2379\n", "=10.0.0.1\n", " path: /etc/kubernetes/pki\n"} {
			if !strings.Contains(n.read(apiManifest), want) {
				t.Errorf("%s: after %v, the manifest lacks %q:\n%s", name, r.Steps, want, n.read(apiManifest))
			}
		}
	}
}

// A mirror pod may be outdated, as it is after a restore of older data.
func TestUnnamedDifferenceIsLeftToTheOperator(t *testing.T) {
	n := newNode(t)
	n.mirror("cp-1", "10.0.0.1")
	n.edit(apiManifest, ":2379", ":2399")
	if r := n.repair("kube-apiserver", "context deadline exceeded"); len(r.Steps) > 0 || !strings.Contains(fmt.Sprint(r.Manual), "last ran in etcd-servers") {
		t.Errorf("got %v and %v, want only advice that names the flag", r.Steps, r.Manual)
	}
}

func TestStrayManifestIsMovedOut(t *testing.T) {
	n := newNode(t)
	n.write(apiManifest+".bak", n.read(apiManifest))
	if r := n.repair("kube-apiserver", ""); len(r.Edits) != 1 || !n.File(apiManifest+".bak").Absent {
		t.Errorf("got %v, want only the copy moved", r.Steps)
	}
}

func TestMisspelledVitalFlagIsLeftToTheOperator(t *testing.T) {
	n := newNode(t)
	n.addFlag("--authorisation-mode=RBAC")
	r := n.repair("kube-apiserver", "unknown flag: --authorisation-mode")
	if want := "vi +14 " + apiManifest; len(r.Steps) > 0 || !strings.Contains(fmt.Sprint(r.Manual), want) {
		t.Errorf("got %v and %v, want only the advice %q", r.Steps, r.Manual, want)
	}
}

func TestWithoutFlag(t *testing.T) {
	for text, want := range map[string]string{
		`A="--cni-dir=x --cni=a --v=2"`:         `A="--cni-dir=x --v=2"`,
		`A="--v=2 --cni"`:                       `A="--v=2 "`,
		"kubelet-arg+:\n- cni=a":                "kubelet-arg+: []\n",
		"a-arg:\n- cni=a\n# b\nb-arg:\n- v=2":   "a-arg: []\n# b\nb-arg:\n- v=2",
		"a-arg:\n- cni=a\nb-arg:\n- cni=a":      "a-arg: []\nb-arg: []\n",
		`A=--cni a --v=2`:                       `A=--v=2`,
		"kubelet \\\n  --cni=\"a\" \\\n  --v=2": "kubelet \\\n  \\\n  --v=2",
		"kubelet-arg:\n  - \"cni=a\"\n  - v=2":  "kubelet-arg:\n  - v=2",
	} {
		if got := withoutFlag(text, "cni"); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestRejectedCheckpointIsMovedAside(t *testing.T) {
	const checkpoint = "/var/lib/kubelet/cpu_manager_state"
	n := newNode(t)
	n.write(checkpoint, "{}")
	if r := n.repair("kubelet", `please drain this node and delete the CPU manager checkpoint file "`+checkpoint+`" before restarting`); !n.File(checkpoint).Absent {
		t.Errorf("got %v, want the checkpoint moved", r.Steps)
	}
}

func TestCertificatesAreReissued(t *testing.T) {
	const dir = "/etc/kubernetes/pki/"
	n := newNode(t)
	n.writeCA(dir+"ca.crt", time.Now())
	model, err := pki.ParsePEM(n.File(dir + "ca.crt").Data)
	n.must(err)
	ca, err := certs.NewCA(model[0], time.Now())
	n.must(err)
	n.write(dir+"ca.crt", string(ca.Cert))
	n.write(dir+"ca.key", string(ca.Key))
	n.addFlag("--service-cluster-ip-range=10.96.0.0/12")
	for _, message := range []string{"open " + dir + "apiserver.crt: no such file", "tls: private key does not match public key"} {
		n.write(dir+"apiserver.key", string(ca.Key))
		r := n.repair("kube-apiserver", message)
		certificate := n.File(dir + "apiserver.crt").Data
		issued, _ := pki.Issued(certificate, ca.Cert)
		fits, _ := pki.KeyMatches(certificate, n.File(dir+"apiserver.key").Data)
		if all, _ := pki.ParsePEM(certificate); !issued || !fits || errors.Join(all[0].VerifyHostname("10.96.0.1"), all[0].VerifyHostname("10.0.0.1")) != nil {
			t.Errorf("%s: after %v, issued by the CA: %t, fits its key: %t; want both, for the node and the Service", message, r.Steps, issued, fits)
		}
	}
}
