package execute

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"io/fs"
	"math/big"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/install"
	"github.com/salvor-project/salvor/internal/engine/run/internal/permit"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/kube/kubeconfig"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/test/apiserver"
)

// expired is a host with a CA and two certificates that expired yesterday. One has a separate key
// file. The other has both in one file behind a symbolic link, like a kubelet's.
type expired struct {
	*testing.T
	dir string
	cfg cluster.Config
	do  action.RenewCertificates
}

func (x expired) at(name string) string { return filepath.Join(x.dir, name) }

func (x expired) write(name string, mode fs.FileMode, der ...any) {
	x.Helper()
	var out []byte
	for _, d := range der {
		switch d := d.(type) {
		case []byte:
			out = append(out, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: d})...)
		case *ecdsa.PrivateKey:
			b, err := x509.MarshalECPrivateKey(d)
			if err != nil {
				x.Fatal(err)
			}
			out = append(out, pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: b})...)
		}
	}
	if err := errors.Join(os.MkdirAll(filepath.Dir(x.at(name)), 0o755), os.WriteFile(x.at(name), out, mode), os.Chmod(x.at(name), mode)); err != nil {
		x.Fatal(err)
	}
}

func newExpired(t *testing.T) expired {
	t.Helper()
	x := expired{T: t, dir: t.TempDir()}
	now := time.Now()
	issue := func(name string, to time.Time, parent *x509.Certificate, by *ecdsa.PrivateKey) ([]byte, *ecdsa.PrivateKey) {
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		c := &x509.Certificate{SerialNumber: big.NewInt(now.UnixNano()), Subject: pkix.Name{CommonName: name}, NotBefore: now.AddDate(-1, 0, -2), NotAfter: to,
			IsCA: parent == nil, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}}
		if parent == nil {
			c.KeyUsage, c.ExtKeyUsage, parent, by = x509.KeyUsageCertSign, nil, c, key
		}
		der, err := x509.CreateCertificate(rand.Reader, c, parent, key.Public(), by)
		if err != nil {
			t.Fatal(err)
		}
		return der, key
	}
	ca, caKey := issue("etcd-ca", now.AddDate(5, 0, 0), nil, nil)
	authority, err := x509.ParseCertificate(ca)
	if err != nil {
		t.Fatal(err)
	}
	server, serverKey := issue("m1", now.AddDate(0, 0, -1), authority, caKey)
	client, clientKey := issue("client", now.AddDate(0, 0, -1), authority, caKey)
	x.write("pki/ca.crt", 0o644, ca)
	x.write("pki/ca.key", 0o600, caKey)
	x.write("pki/server.crt", 0o644, server)
	x.write("pki/server.key", 0o640, serverKey)
	x.write("client-2026.pem", 0o600, client, clientKey)
	if err := os.Symlink("client-2026.pem", x.at("client.pem")); err != nil {
		t.Fatal(err)
	}
	x.cfg = cluster.Config{Hosts: []cluster.Host{{Name: "h"}}, Client: cluster.TLS{CA: x.at("pki/ca.crt"), Cert: x.at("client.pem"), Key: x.at("client.pem")},
		Members: []cluster.Member{{Name: "m1", Host: "h", Run: cluster.Supervisor{Process: &cluster.Process{
			Command: []string{"/bin/etcd", "--cert-file=" + x.at("pki/server.crt"), "--key-file=" + x.at("pki/server.key"), "--trusted-ca-file=" + x.at("pki/ca.crt")}}}}}}
	d := x.decide()
	if len(d.Tasks) != 1 || len(d.Tasks[0].Files) != 2 || len(d.Refusals) > 0 {
		t.Fatalf("got %+v, want one task with two files", d)
	}
	x.do = action.RenewCertificates{Files: d.Tasks[0].Files, StagingDir: x.at("case/made"), Aside: x.at("aside")}
	return x
}

func (x expired) decide() certs.Decision {
	l := certs.Read(x.Context(), x.cfg, "h", "")
	return certs.Decide([]certs.HostReport{{Host: "h", List: &l}}, 24*time.Hour)
}

func (x expired) read(name string) string {
	x.Helper()
	b, err := os.ReadFile(x.at(name))
	if err != nil {
		x.Fatal(err)
	}
	return string(b)
}

func (x expired) state(a action.Action, want action.State) {
	x.Helper()
	if got, _, err := mustExecutor(x, a).done(x.Context(), Env{}); got != want {
		x.Errorf("Done(%s) = %s (%v), want %s", a.Kind(), got, err, want)
	}
}

func (x expired) run(a action.Action) {
	x.Helper()
	if _, err := Do(x.Context(), permit.Grant(), Env{}, a, nil); err != nil {
		x.Fatal(err)
	}
}

// checkRenewed checks the host's files after a renewal.
func (x expired) checkRenewed() {
	x.Helper()
	x.state(x.do, action.Yes)
	for _, p := range [][2]string{{"pki/server.crt", "pki/server.key"}, {"client.pem", "client.pem"}} {
		pair, err := tls.LoadX509KeyPair(x.at(p[0]), x.at(p[1]))
		if err != nil {
			x.Fatal(err)
		}
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM([]byte(x.read("pki/ca.crt")))
		if _, err := pair.Leaf.Verify(x509.VerifyOptions{Roots: roots}); err != nil {
			x.Errorf("%s: %v", p[0], err)
		}
	}
	for name, want := range map[string]fs.FileMode{"pki/server.crt": 0o644, "pki/server.key": 0o640, "client-2026.pem": 0o600} {
		if info, err := os.Lstat(x.at(name)); err != nil || info.Mode() != want {
			x.Errorf("%s: %v, %v, want mode %s", name, info.Mode(), err, want)
		}
	}
	if to, err := os.Readlink(x.at("client.pem")); err != nil || to != "client-2026.pem" {
		x.Errorf("the link points to %q, %v; want client-2026.pem", to, err)
	}
	err := filepath.WalkDir(x.at("case"), func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && filepath.Base(path) != "files.json" {
			x.Errorf("%s is left behind, with a key", path)
		}
		return err
	})
	if err != nil {
		x.Error(err)
	}
	if d := x.decide(); len(d.Tasks) > 0 {
		x.Errorf("still to be renewed: %+v", d.Tasks)
	}
}

// The test runs the renewal twice, and then undoes it.
func TestRenewCertificates(t *testing.T) {
	t.Parallel()
	x := newExpired(t)
	old := map[string]string{}
	for _, name := range []string{"pki/server.crt", "pki/server.key", "client-2026.pem"} {
		old[name] = x.read(name)
	}
	x.state(x.do, action.No)
	x.run(x.do)
	x.checkRenewed()
	now := x.read("pki/server.crt")
	x.run(x.do)
	if x.read("pki/server.crt") != now {
		t.Error("the second run renewed the certificate again")
	}
	for name, want := range old {
		if x.read(filepath.Join("aside", x.at(name))) != want {
			t.Errorf("the old %s is not kept", name)
		}
	}
	back := action.Undo(x.do)
	if len(back) != 1 {
		t.Fatalf("Undo returned %v, want one action", back)
	}
	x.state(back[0], action.No)
	x.run(back[0])
	x.state(back[0], action.Yes)
	for name, want := range old {
		if x.read(name) != want {
			t.Errorf("%s was not restored", name)
		}
	}
}

// The renewal continues with the pair that it generated, and the saved key is the old one.
func TestRenewalKilledBetweenAKeyAndItsCertificate(t *testing.T) {
	t.Parallel()
	x := newExpired(t)
	cert, key := x.read("pki/server.crt"), x.read("pki/server.key")
	if err := (renewCertificates{x.do}).generate(func(transport.Progress) {}); err != nil {
		t.Fatal(err)
	}
	files, err := readList(x.do.StagingDir)
	if err != nil {
		t.Fatal(err)
	}
	at := func(name string) int {
		return slices.IndexFunc(files, func(f hostfiles.Entry) bool { return f.Path == x.at(name) })
	}
	if k, c := at("pki/server.key"), at("pki/server.crt"); k < 0 || c < k {
		t.Fatalf("the key has index %d and its certificate %d, want the key first", k, c)
	}
	for i, f := range files {
		if f.Path == x.at("pki/server.key") {
			if _, err := install.Put(files[i:i+1], x.do.StagingDir, x.do.Aside, func(int) {}); err != nil {
				t.Fatal(err)
			}
		}
	}
	if x.read("pki/server.key") == key || x.read("pki/server.crt") != cert {
		t.Fatal("want a new key with the old certificate")
	}
	x.state(x.do, action.No)
	x.run(x.do)
	x.checkRenewed()
	if x.read(filepath.Join("aside", x.at("pki/server.key"))) != key {
		t.Error("the old key is not kept")
	}
}

// A certificate that was replaced since the plan was made is not overwritten.
func TestRenewalRefusesChangedCertificate(t *testing.T) {
	t.Parallel()
	x := newExpired(t)
	other := newExpired(t)
	x.write("pki/server.crt", 0o644)
	if err := os.WriteFile(x.at("pki/server.crt"), []byte(other.read("pki/server.crt")), 0o644); err != nil {
		t.Fatal(err)
	}
	x.state(x.do, action.Unsure)
	if _, err := Do(t.Context(), permit.Grant(), Env{}, x.do, nil); !errors.Is(err, certs.ErrChanged) {
		t.Errorf("got %v, want ErrChanged", err)
	}
	if x.read("pki/server.crt") != other.read("pki/server.crt") {
		t.Error("the certificate was replaced")
	}
}

// The CA file was replaced after the plan was made.
func TestRenewalRefusesDifferentCA(t *testing.T) {
	t.Parallel()
	x, other := newExpired(t), newExpired(t)
	old := x.read("pki/server.crt")
	for i := range x.do.Files {
		x.do.Files[i].Signer, x.do.Files[i].SignerKey = other.at("pki/ca.crt"), other.at("pki/ca.key")
	}
	if _, err := Do(t.Context(), permit.Grant(), Env{}, x.do, nil); err == nil || x.read("pki/server.crt") != old {
		t.Errorf("got %v, want an error and no renewal by another CA", err)
	}
}

// A worker without the CA key has its certificates issued on another host.
func TestCertificatesIssuedOnAnotherHost(t *testing.T) {
	t.Parallel()
	x := newExpired(t)
	for i, f := range x.do.Files {
		block, _ := pem.Decode([]byte(x.read(strings.TrimPrefix(f.Path, x.dir+"/"))))
		x.do.Files[i].Old = block.Bytes
	}
	issue := action.IssueCertificates{For: "w", Files: x.do.Files, To: x.at("issued")}
	x.state(issue, action.No)
	x.run(issue)
	x.state(issue, action.Yes)
	for i := range x.do.Files {
		x.do.Files[i].SignerKey = "/nowhere" // as on the worker
	}
	x.do.Issued = issue.To
	x.run(x.do)
	x.checkRenewed()
	if there, err := exists(issue.To); err != nil || there {
		t.Errorf("the issued keys are left behind (%v)", err)
	}
}

// The test renews certificates that kubeadm has generated, and checks the result with kubeadm.
func TestIntegrationKubeadmAgrees(t *testing.T) {
	t.Parallel()
	v := apiserver.Selected(t)
	program := v.Program(t, "kubeadm")
	version, validity, admins := "v1beta4", "certificateValidityPeriod: 1h", "kubeadm:cluster-admins"
	if v == apiserver.V1_23 { // its certificates always last a year
		version, validity, admins = "v1beta3", "", "system:masters"
	}
	dir := t.TempDir()
	config := filepath.Join(dir, "kubeadm.yaml")
	if err := os.WriteFile(config, []byte(`apiVersion: kubeadm.k8s.io/`+version+`
kind: ClusterConfiguration
kubernetesVersion: v`+v.Release()+`
certificatesDir: `+dir+`/pki
`+validity+`
---
apiVersion: kubeadm.k8s.io/`+version+`
kind: InitConfiguration
localAPIEndpoint: {advertiseAddress: 192.0.2.1}
nodeRegistration: {name: cp-1, criSocket: "unix:///nowhere"}
`), 0o600); err != nil {
		t.Fatal(err)
	}
	kubeadm := func(args ...string) string {
		t.Helper()
		out, err := exec.CommandContext(t.Context(), program, append(args, "--config", config)...).CombinedOutput()
		if err != nil {
			t.Fatalf("kubeadm %v: %v: %s", args, err, out)
		}
		return string(out)
	}
	kubeadm("init", "phase", "certs", "all")
	kubeadm("init", "phase", "kubeconfig", "all", "--kubeconfig-dir", dir)
	flags := []string{"etcd", "--cert-file=" + dir + "/pki/etcd/server.crt", "--trusted-ca-file=" + dir + "/pki/etcd/ca.crt", "--client-cert-file=" + dir + "/pki/apiserver-etcd-client.crt",
		"--client-key-file=" + dir + "/pki/apiserver-etcd-client.key", "--key-file=" + dir + "/pki/etcd/server.key"}
	cfg := cluster.Config{Members: []cluster.Member{{Name: "m", Host: "h", Run: cluster.Supervisor{Process: &cluster.Process{Command: flags}}}}}
	list := certs.Read(t.Context(), cfg, "h", "")
	d := certs.Decide([]certs.HostReport{{Host: "h", List: &list}}, 366*24*time.Hour)
	if len(d.Tasks) != 1 || len(d.Refusals)+len(d.Skipped) > 0 || len(d.Tasks[0].Files) != 7 {
		t.Fatalf("got %+v, want one task with seven files", d)
	}
	admin, err := os.ReadFile(dir + "/admin.conf")
	if err != nil {
		t.Fatal(err)
	}
	sum := sha256.Sum256(admin)
	files := append(d.Tasks[0].Files, certs.Renewal{Path: dir + "/admin.conf", Digest: hex.EncodeToString(sum[:]), Signer: dir + "/pki/ca.crt", SignerKey: dir + "/pki/ca.key"})
	if _, err := Do(t.Context(), permit.Grant(), Env{}, action.RenewCertificates{Files: files, StagingDir: dir + "/made", Aside: dir + "/aside"}, nil); err != nil {
		t.Fatal(err)
	}
	if now, err := os.ReadFile(dir + "/admin.conf"); err != nil || len(strings.Split(string(now), "\n")) != len(strings.Split(string(admin), "\n")) {
		t.Errorf("admin.conf has a different number of lines: %v", err)
	} else if a, err := kubeconfig.Read("admin.conf", now); err != nil {
		t.Error(err)
	} else if c, err := pki.Parse(a.Client, "admin.conf", "client"); err != nil || c[0].Subject != "CN=kubernetes-admin,O="+admins || time.Until(c[0].NotAfter) < 364*24*time.Hour {
		t.Errorf("admin.conf holds %+v, %v", c, err)
	}
	said := kubeadm("certs", "check-expiration")
	if n := len(regexp.MustCompile(`(?m)^(apiserver|etcd-|front-proxy-client).* 364d .* no`).FindAllString(said, -1)); n != 7 {
		t.Errorf("kubeadm sees %d certificates with a year left, want 7:\n%s", n, said)
	}
}
