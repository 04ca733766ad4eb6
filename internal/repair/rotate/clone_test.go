package rotate

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/test/apiserver"
)

func TestIntegrationClone(t *testing.T) {
	apiserver.Each(t, testClone, apiserver.V1_23, apiserver.V1_36)
}

func testClone(t *testing.T, v apiserver.Version) {
	const p, etcd = kubeadmPKI, "/etc/kubernetes/manifests/etcd.yaml"
	source, now := testHosts(t, v)[0], time.Now()
	c := Clone{From: Node{"a", "a", "10.77.0.200"}, To: Node{"c", "c", "10.77.0.20"}, Now: now,
		Manifests: []string{etcd, "/etc/kubernetes/manifests/kube-apiserver.yaml"}, Member: cluster.Member{Name: "c", PeerURLs: []string{"https://10.77.0.20:2380"}}}
	c.Member.Run.StaticPod = etcd
	files := slices.Concat(must(c.Files(source.Files))...)
	clone := &HostFiles{Files: files}

	for _, shared := range []string{"ca.crt", "ca.key", "etcd/ca.key", "front-proxy-ca.key", "sa.key", "sa.pub"} {
		if got := clone.file(p + shared).Data; len(got) == 0 || !bytes.Equal(got, source.file(p+shared).Data) {
			t.Errorf("%s differs from the source node's", shared)
		}
	}
	for name, ca := range map[string]string{"apiserver": "ca.crt", "etcd/peer": "etcd/ca.crt", "etcd/server": "etcd/ca.crt"} {
		cert, key := clone.file(p+name+".crt").Data, clone.file(p+name+".key").Data
		if err := accepts(source.file(p+ca).Data, cert, key, now); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if err := must(pki.ParsePEM(cert))[0].VerifyHostname(c.To.Address); err != nil || bytes.Equal(key, source.file(p+name+".key").Data) {
			t.Errorf("%s has the other node's key, or lacks the node's address: %v", name, err)
		}
	}
	if got := must(pki.ParsePEM(clone.file(kubeletCert).Data))[0].Subject.CommonName; got != "system:node:c" {
		t.Errorf("the kubelet's certificate is for %s", got)
	}
	for _, flag := range []string{"--name=c\n", "--listen-peer-urls=https://10.77.0.20:2380", "--initial-cluster=c=https://10.77.0.20:2380\n", "--initial-cluster-state=existing"} {
		if !strings.Contains(string(clone.file(etcd).Data), flag) {
			t.Errorf("etcd's manifest lacks %q", flag)
		}
	}

	withoutCAKey := slices.DeleteFunc(slices.Clone(source.Files), func(f bundle.File) bool { return f.Path == p+"etcd/ca.key" })
	if _, err := c.Files(withoutCAKey); err == nil || !strings.Contains(err.Error(), "key of the CA") {
		t.Errorf("without etcd's CA key: got %v, want an error that names it", err)
	}
}
