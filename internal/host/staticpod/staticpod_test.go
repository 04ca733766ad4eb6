package staticpod

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const kubeadm = `# kubeadm wrote this
apiVersion: v1
kind: Pod
metadata:
  name: etcd
  namespace: kube-system
spec:
  containers:
  - command:
    - etcd
    - --data-dir=/var/lib/etcd/data
    - --cert-file=/etc/kubernetes/pki/etcd/server.crt # the server's
    image: registry.k8s.io/etcd:3.5.21-0
    name: etcd
    volumeMounts:
    - mountPath: /var/lib/etcd
      name: data
  volumes:
  - hostPath:
      path: /srv/etcd
      type: DirectoryOrCreate
    name: data
`

// TestRead checks that Read accepts exactly the manifests that a kubelet would start.
func TestRead(t *testing.T) {
	const pod = "apiVersion: v1\nkind: Pod\nmetadata: {name: etcd}\nspec: {containers: [{command: [etcd]}]}\n"
	for text, want := range map[string]string{
		kubeadm: "kube-system/etcd etcd --data-dir=/var/lib/etcd/data --cert-file=/etc/kubernetes/pki/etcd/server.crt",
		pod:     "default/etcd etcd",
		`{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "etcd"}, "spec": {"containers": [{"args": ["--v", "2"]}]}}`: "default/etcd --v 2",
		"---\n" + pod + "---\n":  "default/etcd etcd",
		pod + "---\nkind: Pod\n": "default/etcd etcd", // a kubelet reads the first document
		strings.Replace(pod, "[etcd]", "[etcd, --name=$(NAME), $(NONE)], args: [-x], env: [{name: NAME, value: a}, {name: IP, valueFrom: {fieldRef: {}}}]", 1): "default/etcd etcd --name=a $(NONE) -x",
		strings.Replace(pod, "[etcd]", "[old], command: [etcd]", 1): "default/etcd etcd", // the last one counts
		"":                                     "the file is empty",
		"# \n":                                 "want a v1 Pod",
		"{":                                    "did not find",
		strings.Replace(pod, "Pod", "List", 1): "want a v1 Pod",
		strings.Replace(pod, "apiVersion: v1\n", "", 1):      "want a v1 Pod",
		strings.Replace(pod, "{name: etcd}", "{}", 1):        "no name",
		strings.Replace(pod, "[{command: [etcd]}]", "[]", 1): "no container",
	} {
		got := ""
		p, err := Read([]byte(text))
		if err != nil {
			got = err.Error()
		} else {
			got = p.Namespace + "/" + p.Name + " " + strings.Join(p.Main().Argv(), " ")
		}
		if got != want && (err == nil || !strings.Contains(got, want)) {
			t.Errorf("%.200q:\n%s, want %s", text, got, want)
		}
	}
}

// TestOnHost checks that the deepest mount determines a path, and that a mount that is not a hostPath
// hides everything below it.
func TestOnHost(t *testing.T) {
	p, err := Read([]byte(`apiVersion: v1
kind: Pod
metadata: {name: etcd}
spec:
  containers:
  - command: [etcd, --cert-file=/pki/a.crt, --log-file=/x, --kubeconfig=/pki/conf, --data-dir=/data, --etcd-cafile=relative]
    volumeMounts:
    - {name: root, mountPath: /data/}
    - {name: sub, mountPath: /data/sub, subPath: of/it}
    - {name: memory, mountPath: /data/tmp}
  volumes:
  - {name: root, hostPath: {path: /srv/etcd/}}
  - {name: sub, hostPath: {path: /mnt}}
  - {name: memory, emptyDir: {}}
`))
	if err != nil {
		t.Fatal(err)
	}
	for inside, want := range map[string]string{
		"/data": "/srv/etcd", "/data/member": "/srv/etcd/member", "/data/../data/x": "/srv/etcd/x", "/data/sub/wal": "/mnt/of/it/wal",
		"/data2": "", "/data/tmp/x": "", "/": "",
	} {
		on, ok := p.Main().OnHost(inside)
		if ok != (want != "") || ok && on != want || !ok && on != filepath.Clean(inside) {
			t.Errorf("%s is %s on the host (%v), want %q", inside, on, ok, want)
		}
	}
	if got := p.Main().FileFlags(); !slices.Equal(got, []string{"/pki/a.crt", "/pki/conf"}) {
		t.Errorf("files %q", got)
	}
}

// TestWithFlagsChangesOnlyFlags checks that a diff of the two manifests shows only the changed flags.
func TestWithFlagsChangesOnlyFlags(t *testing.T) {
	drop := func(flag string) bool { return flag == "data-dir" }
	out, same, err := WithFlags([]byte(kubeadm), drop, []string{"--name=a"})
	if err != nil || same {
		t.Fatal(same, err)
	}
	want := strings.Replace(kubeadm, "    - --data-dir=/var/lib/etcd/data\n", "", 1)
	want = strings.Replace(want, "    image:", "    - --name=a\n    image:", 1)
	if diff := cmp.Diff(want, string(out)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if out, same, err := WithFlags(out, drop, nil); err != nil || !same || string(out) != want {
		t.Errorf("nothing to remove: same %v, %v", same, err)
	}
}

func TestReadFileRejectsNonManifests(t *testing.T) {
	dir := t.TempDir()
	large := filepath.Join(dir, "large")
	if err := os.WriteFile(large, make([]byte, maxSize+1), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{dir, large, filepath.Join(dir, "none")} {
		if _, err := ReadFile(path); err == nil {
			t.Errorf("ReadFile(%s) succeeded, want an error", path)
		}
	}
}

// TestWithFlagsEditsLastDuplicateKey covers a duplicate key, of which the kubelet uses the last.
func TestWithFlagsEditsLastDuplicateKey(t *testing.T) {
	twice := strings.Replace(kubeadm, "  - command:\n", "  - command: [old]\n    command:\n", 1)
	next, _, err := WithFlags([]byte(twice), func(flag string) bool { return flag == "cert-file" }, []string{"--name=b"})
	if err != nil {
		t.Fatal(err)
	}
	p, err := Read(next)
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(p.Main().Argv(), " "); got != "etcd --data-dir=/var/lib/etcd/data --name=b" {
		t.Errorf("etcd would be started as %q:\n%s", got, next)
	}
}

// TestWithFlagsKeepsLaterDocuments checks that documents that the kubelet ignores are preserved.
func TestWithFlagsKeepsLaterDocuments(t *testing.T) {
	const (
		first  = "apiVersion: v1\nkind: Pod\nmetadata: {name: etcd}\nspec:\n  containers:\n  - command: [etcd, --force-new-cluster]\n"
		second = "--- # as it was\nkind: ConfigMap\n"
	)
	for _, text := range []string{first + second, "# etcd\n---\n" + first + second} {
		out, _, err := WithFlags([]byte(text), func(string) bool { return true }, nil)
		p, rerr := Read(out)
		if err != nil || rerr != nil || len(p.Main().Argv()) != 1 || !strings.HasSuffix(string(out), second) || strings.Count(string(out), "kind:") != 2 {
			t.Errorf("%v, %v:\n%s", err, rerr, out)
		}
	}
}
