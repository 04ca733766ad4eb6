package certs

import (
	"bytes"
	"crypto/sha1"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/distro"
)

const (
	k3sTLS = "/data/server/tls/"
	k3sCA  = "k3s-server-ca@1767312000"
)

// newServer returns a k3s server whose leaf certificates expire at the given time.
func newServer(t *testing.T, to time.Time) *testHost {
	m, from := &testHost{T: t, root: t.TempDir(), cas: map[string]*testCA{}}, time.Now().AddDate(-2, 0, 0)
	m.write("/etc/systemd/system/k3s.service", []byte("[Service]\nExecStart=/usr/local/bin/k3s server -d /data\n"))
	m.ca(k3sCA, k3sTLS+"server-ca.crt", k3sTLS+"server-ca.key", from, from.AddDate(10, 0, 0))
	m.ca("kubernetes", k3sTLS+"client-ca.crt", k3sTLS+"client-ca.key", from, from.AddDate(10, 0, 0))
	m.ca("other", "/other.crt", "", from, from.AddDate(10, 0, 0))
	m.pair(k3sCA, k3sTLS+"serving-kube-apiserver", "api", true, from, to)
	m.pair("kubernetes", "/data/agent/client-kubelet", "system:node:cp-1", false, from, to)
	m.kubeconfig("/etc/rancher/k3s/k3s.yaml", "system:admin", nil, from, to)
	m.kubeconfig("/root/.kube/config", "system:admin", nil, from, to)
	m.write(k3sTLS+"dynamic-cert.json", m.secret(k3sCA, to))
	return m
}

func (m *testHost) secret(ca string, to time.Time) []byte {
	cert, key := m.leaf(ca, "k3s", nil, true, time.Now().AddDate(-2, 0, 0), to)
	return fmt.Appendf(nil, `{"metadata": {"annotations": {"name": "cp-1", "print": "old"}}, "data": {"tls.crt": %q, "tls.key": %q}}`, base64Of(cert), base64Of(key))
}

func (m *testHost) serverReport() []HostReport {
	cfg := cluster.Config{Kubernetes: cluster.ControlPlane{Nodes: []cluster.Node{{Host: "cp-1", Distribution: cluster.K3s, Kubelet: "k3s"}}}}
	list := Read(m.Context(), cfg, "cp-1", m.root)
	return []HostReport{{Host: "cp-1", List: &list}}
}

func TestDecideForK3s(t *testing.T) {
	past, future := time.Now().Add(-time.Hour), time.Now().AddDate(0, 6, 0)
	const all = "sign config, k3s.yaml [], client-kubelet.crt [], dynamic-cert.json [dynamic-cert.json], serving-kube-apiserver.crt [serving-kube-apiserver.crt serving-kube-apiserver.key]"
	for name, c := range map[string]struct {
		expires time.Time
		within  time.Duration
		change  func(*testHost)
		want    string
	}{
		"valid":                      {expires: future},
		"expired":                    {expires: past, want: all},
		"due before k3s would renew": {expires: future, within: year, want: all},
		"Secret from another CA": {expires: future, want: "dynamic-cert.json [dynamic-cert.json]",
			change: func(m *testHost) { m.write(k3sTLS+"dynamic-cert.json", m.secret("other", future)) }},
		"emptied file": {expires: future, want: "serving-kube-apiserver.crt [serving-kube-apiserver.crt]",
			change: func(m *testHost) { m.write(k3sTLS + "serving-kube-apiserver.crt") }},
		"expired CA": {expires: past, want: "ca-expired", change: func(m *testHost) {
			m.ca("etcd", k3sTLS+"etcd/server-ca.crt", k3sTLS+"etcd/server-ca.key", past.Add(-year), past)
			m.pair("etcd", k3sTLS+"etcd/client", "etcd-client", false, past.Add(-year), past)
		}},
	} {
		m := newServer(t, c.expires)
		if c.change != nil {
			c.change(m)
		}
		reports := m.serverReport()
		d := Decide(reports, c.within)
		var got []string
		for _, r := range slices.Concat(d.Refusals, d.Skipped) {
			got = append(got, string(r.Reason))
		}
		for _, task := range append(d.Tasks, ForUnseen(reports, map[string]string{"w": "w"})...) {
			for _, f := range task.Files {
				got = append(got, "sign "+filepath.Base(f.Path))
			}
			for _, r := range task.Reissue {
				got = append(got, filepath.Base(r.Source)+" "+strings.ReplaceAll(fmt.Sprint(r.FilesInTheWay()), k3sTLS, ""))
			}
		}
		want := strings.Split(c.want, ", ")
		slices.Sort(got)
		if slices.Sort(want); strings.Join(got, ", ") != strings.Join(want, ", ") {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

// k3s names its CAs like the throwaway CAs of kubelets.
func TestK3sCertificatesHaveSigners(t *testing.T) {
	list := newServer(t, time.Now()).serverReport()[0].List
	c := list.at(t, k3sTLS+"dynamic-cert.json")
	if c.SelfSigned || c.Untrusted || c.Signer != k3sTLS+"server-ca.crt" {
		t.Errorf("got %+v, want a certificate signed by server-ca.crt", c)
	}
	list.Ports = []Port{{URL: "https://cp-1", Certificate: c.Certificate}}
	if got := list.StillUsing([]string{c.SHA256}); !slices.Equal(got, []string{c.Source, "https://cp-1"}) {
		t.Errorf("StillUsing = %q, want the file and the port", got)
	}
}

func TestRenewSecret(t *testing.T) {
	now := time.Now()
	m := newServer(t, now)
	shared := distro.SharedCertificate{CA: m.root + k3sTLS + "server-ca.crt", CAKey: m.root + k3sTLS + "server-ca.key", Fingerprint: "print"}
	valid := m.secret(k3sCA, now.Add(time.Hour))
	due, _ := secretChain(valid)
	for name, secret := range map[string][]byte{"expired": m.secret(k3sCA, now.Add(-time.Hour)), "other CA": m.secret("other", now.Add(year)), "due": valid} {
		renewed, err := RenewSecret(shared, secret, digest(due[0].Raw), nil, now)
		if err != nil || renewed == nil {
			t.Fatalf("%s: not renewed: %v", name, err)
		}
		data := renewed["data"].(map[string][]byte)
		pair, err := tls.X509KeyPair(data["tls.crt"], data["tls.key"])
		if err != nil || pair.Leaf.VerifyHostname("10.0.0.1") != nil || pair.Leaf.CheckSignatureFrom(m.cas[k3sCA].cert) != nil {
			t.Errorf("%s: the new certificate lacks its key, its names or the CA's signature: %v", name, err)
		}
		if got := fmt.Sprint(renewed["metadata"]); !strings.Contains(got, "name:cp-1 print:SHA1=") {
			t.Errorf("%s: got %s, want the old annotations with a new fingerprint", name, got)
		}
		stored, _ := json.Marshal(renewed)
		if again, err := RenewSecret(shared, stored, digest(due[0].Raw), nil, now); again != nil || err != nil {
			t.Errorf("%s: renewed twice: %v", name, err)
		}
	}
}

func TestRenewSecretAddsNewAddressesIfStatic(t *testing.T) {
	now := time.Now()
	m := newServer(t, now)
	shared := distro.SharedCertificate{CA: m.root + k3sTLS + "server-ca.crt", CAKey: m.root + k3sTLS + "server-ca.key", Fingerprint: "print", Static: "static"}
	moves := cluster.Moves{{From: "10.0.0.1", To: "10.0.1.1"}, {From: "10.0.0.99", To: "10.0.1.99"}}
	expires := now.Add(2 * year).Truncate(time.Second)
	dynamic := m.secret(k3sCA, expires)
	if renewed, err := RenewSecret(shared, dynamic, "", moves, now); renewed != nil || err != nil {
		t.Errorf("changed a Secret that the servers update themselves: %v", err)
	}
	static := bytes.Replace(dynamic, []byte(`"name": "cp-1"`), []byte(`"static": "true"`), 1)
	renewed, err := RenewSecret(shared, static, "", moves, now)
	if err != nil || renewed == nil {
		t.Fatalf("not renewed: %v", err)
	}
	data := renewed["data"].(map[string][]byte)
	pair, err := tls.X509KeyPair(data["tls.crt"], data["tls.key"])
	if err != nil {
		t.Fatal(err)
	}
	if pair.Leaf.NotAfter.Before(expires) {
		t.Errorf("it expires at %s, before the old one at %s", pair.Leaf.NotAfter, expires)
	}
	for address, want := range map[string]bool{"10.0.0.1": true, "10.0.1.1": true, "10.0.1.99": false} {
		if got := pair.Leaf.VerifyHostname(address) == nil; got != want {
			t.Errorf("valid for %s: %t, want %t", address, got, want)
		}
	}
	if got, want := fmt.Sprint(renewed["metadata"]), fmt.Sprintf("print:SHA1=%X static:true", sha1.Sum(pair.Leaf.Raw)); !strings.Contains(got, want) {
		t.Errorf("got %s, want the annotations %s", got, want)
	}
	stored, _ := json.Marshal(renewed)
	if again, err := RenewSecret(shared, stored, "", moves, now); again != nil || err != nil {
		t.Errorf("renewed twice: %v", err)
	}
}

func FuzzSecretChain(f *testing.F) {
	f.Add([]byte(`{"data": {"tls.crt": "eA=="}}`))
	f.Fuzz(func(t *testing.T, secret []byte) {
		if chain, err := secretChain(secret); err == nil && len(chain) == 0 {
			t.Error("got neither a certificate nor an error")
		}
	})
}
