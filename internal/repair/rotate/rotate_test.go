package rotate

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/test/apiserver"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

const (
	admin       = "/etc/kubernetes/admin.conf"
	kubeletCert = "/var/lib/kubelet/pki/kubelet-client-first.pem"
)

// machines are two control planes as a real kubeadm makes them, each with its own CAs, and a
// worker of the second.
func machines(t *testing.T) []*Machine {
	t.Setenv("PATH", filepath.Dir(apiserver.Program(t))+":"+os.Getenv("PATH"))
	var all []*Machine
	for i, name := range []string{"a", "b"} {
		cfg := cluster.Config{Kubernetes: cluster.ControlPlane{Nodes: []cluster.Node{{Host: name, API: fmt.Sprintf("https://10.77.0.%d:6443", 200+i), CRI: t.TempDir() + "/none",
			APIServer: cluster.Component{StaticPod: "/etc/kubernetes/manifests/kube-apiserver.yaml"}}}}}
		m, err := Generate(t.Context(), cfg, name, `apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v1.36.0
encryptionAlgorithm: ECDSA-P256
apiServer: {extraArgs: [{name: encryption-provider-config, value: /lost/keys.yaml}]}`)
		if err != nil {
			t.Fatal(err)
		}
		m.Manifest, m.changed = "/etc/kubernetes/manifests/kube-controller-manager.yaml", nil
		all = append(all, m)
	}
	return append(all, &Machine{Host: "w", Files: []bundle.File{*all[1].file(all[1].CA), *all[1].file(kubeletCert)}})
}

// disks are the files of all machines.
type disks map[string]map[string][]byte

func disksOf(all []*Machine) disks {
	d := disks{}
	for _, m := range all {
		d[m.Host] = map[string][]byte{}
		d.write(m.Host, m.Files)
	}
	return d
}

func (d disks) write(name string, files []bundle.File) {
	for _, f := range files {
		d[name][f.Path] = f.Data
	}
}

func accepts(cas, cert, key []byte, now time.Time) error {
	o := x509.VerifyOptions{Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}, CurrentTime: now}
	o.Roots.AppendCertsFromPEM(cas)
	o.Intermediates.AppendCertsFromPEM(cert)
	pair, err := tls.X509KeyPair(cert, key)
	if err == nil {
		_, err = pair.Leaf.Verify(o)
	}
	return err
}

func inKubeconfig(text []byte, field string) []byte {
	return must(base64.StdEncoding.AppendDecode(nil, regexp.MustCompile(field + `-data: (\S+)`).FindSubmatch(text)[1]))
}

// talk demands that all accept each other.
func (d disks) talk(t *testing.T, now time.Time) {
	t.Helper()
	const p = kubeadmPKI
	for _, server := range []map[string][]byte{d["a"], d["b"]} {
		signs := regexp.MustCompile(`--cluster-signing-\w+-file=(\S+)`).FindAllStringSubmatch(string(server["/etc/kubernetes/manifests/kube-controller-manager.yaml"]), -1)
		if n := len(authorities(server[signs[0][1]])); n != 1 {
			t.Errorf("the controller manager has %d CAs to sign with", n)
		}
		for i, err := range []error{
			accepts(server[p+"ca.crt"], server[signs[0][1]], server[signs[1][1]], now),
			accepts(server[p+"ca.crt"], d["w"][kubeletCert], d["w"][kubeletCert], now),
			accepts(server[p+"ca.crt"], inKubeconfig(d["b"][admin], "client-certificate"), inKubeconfig(d["b"][admin], "client-key"), now),
			accepts(inKubeconfig(d["a"][admin], "authority"), server[p+"apiserver.crt"], server[p+"apiserver.key"], now),
			accepts(d["w"][p+"ca.crt"], server[p+"apiserver-kubelet-client.crt"], server[p+"apiserver-kubelet-client.key"], now),
			accepts(server[p+"etcd/ca.crt"], d["a"][p+"etcd/peer.crt"], d["a"][p+"etcd/peer.key"], now),
		} {
			if err != nil {
				t.Errorf("pair %d: %v", i, err)
			}
		}
		for _, signer := range []string{"a", "b"} {
			if !bytes.Contains(server[p+"sa.pub"], must(certs.PublicKey(d[signer][p+"sa.key"]))) {
				t.Errorf("tokens of %s are refused", signer)
			}
		}
	}
	if len(d["w"]) != 2 {
		t.Errorf("the worker has got more files: %v", slices.Collect(maps.Keys(d["w"])))
	}
}

func TestIntegrationKeysChange(t *testing.T) {
	all, now := machines(t), time.Now()
	d := disksOf(all)
	d["a"], d["b"] = map[string][]byte{}, map[string][]byte{}
	replace := func(bare ...string) Change {
		t.Helper()
		c := must(Replace(all, bare, now))
		for name, files := range c.Stages[0] {
			d.write(name, files)
		}
		d.talk(t, now)
		return c
	}
	if c := replace("a", "b"); !strings.Contains(fmt.Sprint(c.Warnings), "put back: /lost/keys.yaml") {
		t.Errorf("it warns of %v", c.Warnings)
	}
	if _, err := Replace(all, nil, now); err == nil {
		t.Error("sound CAs are replaced")
	}

	old := disksOf(all)
	for i, half := range []func([]*Machine, time.Time) (Change, error){PrepareCA, CompleteCA, PrepareSAKey, CompleteSAKey} {
		for _, s := range must(half(all, now)).Stages {
			for name, files := range s { // in any order
				d.write(name, files)
				d.talk(t, now)
			}
		}
		if _, err := half(all, now); err == nil {
			t.Errorf("half %d can be done twice", i)
		}
	}
	a := d["a"]
	if accepts(a[kubeadmPKI+"ca.crt"], old["w"][kubeletCert], old["w"][kubeletCert], now) == nil || bytes.Contains(a[kubeadmPKI+"sa.pub"], old["a"][kubeadmPKI+"sa.pub"]) {
		t.Error("the old keys still count")
	}
	if err := accepts(old["w"][kubeadmPKI+"ca.crt"], a[kubeadmPKI+"apiserver.crt"], a[kubeadmPKI+"apiserver.key"], now); err != nil {
		t.Errorf("who knows the old CA only: %v", err)
	}

	for _, m := range all {
		m.Files = slices.DeleteFunc(m.Files, func(f bundle.File) bool {
			return strings.HasSuffix(f.Path, "/pki/ca.key") || strings.Contains(f.Path, "ca-next")
		})
	}
	if c := replace(); len(c.Warnings) != 1 {
		t.Errorf("one key is lost: %v", c.Warnings)
	}
	now = now.AddDate(11, 0, 0)
	c := replace()
	if len(c.Warnings) != 3 {
		t.Errorf("all have expired: %v", c.Warnings)
	}
	objectsFollow(t, certs.PEM(c.Old[0].Raw), c.Bundle, a[kubeadmPKI+"etcd/ca.crt"])
}

func objectsFollow(t *testing.T, old, today, other []byte) {
	in := inventory.New()
	for key, o := range map[string]string{
		"configmaps/kube-system/kube-root-ca.crt": fmt.Sprintf(`"apiVersion":"v1","kind":"ConfigMap","data":{"ca.crt":%q}`, slices.Concat(old, other)),
		"configmaps/kube-public/cluster-info":     fmt.Sprintf(`"apiVersion":"v1","kind":"ConfigMap","data":{"kubeconfig":"certificate-authority-data: %s"}`, base64.StdEncoding.EncodeToString(old)),
		"mutatingwebhookconfigurations/two": fmt.Sprintf(`"apiVersion":"admissionregistration.k8s.io/v1","kind":"MutatingWebhookConfiguration","webhooks":[
			{"name":"own","clientConfig":{"caBundle":%s}},{"name":"ours","clientConfig":{"caBundle":%s}}]`, must(json.Marshal(other)), must(json.Marshal(old))),
	} {
		in.Add(kube.Root+key, []byte(`{"metadata":{"name":"x"},`+o+"}"))
	}
	if len(Outdated(in, today)) != 2 || Outdated(in, slices.Concat(today, old)) != nil || Outdated(in, nil) != nil {
		t.Error("data is outdated when the machines have none of its CAs, and only then")
	}
	want := map[string]any{"kube-root-ca.crt": string(slices.Concat(today, other)), "two": base64.StdEncoding.EncodeToString(slices.Concat(old, today)),
		"cluster-info": "certificate-authority-data: " + base64.StdEncoding.EncodeToString(today)}
	for _, e := range Edits(in, authorities(old), today, true) {
		if len(e.Fields) == 1 && e.Fields[0].To == want[e.Object.Name] {
			delete(want, e.Object.Name)
		}
	}
	if len(want) > 0 || len(Edits(in, authorities(old), today, false)) != 2 {
		t.Errorf("not as wanted: %v", want)
	}
}
