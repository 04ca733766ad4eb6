package certs

import (
	"crypto/tls"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/node"
)

// The certificate is renewed on disk, but the component has not reloaded it.
func TestPortWithStaleCertificate(t *testing.T) {
	now := time.Now()
	m := newTestHost(t, now.Add(-300*day), now.Add(10*day))
	file := filepath.Join(m.root, "srv/pki/apiserver.crt")
	pair, err := tls.LoadX509KeyPair(file, strings.TrimSuffix(file, ".crt")+".key")
	if err != nil {
		t.Fatal(err)
	}
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{pair}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() { _ = c.(*tls.Conn).Handshake(); _ = c.Close() }()
		}
	}()
	_, port, err := net.SplitHostPort(l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	look := func() List {
		r := &reader{root: m.root, list: List{At: time.Now()}}
		p := node.Program{Name: programAPIServer, Flags: map[string]string{"secure-port": port, "tls-cert-file": "/srv/pki/apiserver.crt"}}
		r.addProgramFiles(p)
		r.probePorts(t.Context(), []node.Program{p, {Name: programScheduler, Flags: map[string]string{"secure-port": "0"}}})
		return r.list
	}
	if l := look(); len(l.Ports) != 1 || l.Ports[0].Outdated || l.Ports[0].File != "/srv/pki/apiserver.crt" || len(l.ProgramsToRestart()) > 0 {
		t.Errorf("before the renewal: got ports %+v, want one that is up to date", l.Ports)
	}
	m.pair("kubernetes", "srv/pki/apiserver", "kube-apiserver", true, now, now.Add(300*day))
	if l := look(); len(l.ProgramsToRestart()) > 0 {
		t.Errorf("just renewed: got ports %+v, want no restart yet", l.Ports)
	}
	if err := os.Chtimes(file, now.Add(-time.Hour), now.Add(-time.Hour)); err != nil {
		t.Fatal(err)
	}
	if l := look(); !slices.Equal(l.ProgramsToRestart(), []string{"kube-apiserver"}) {
		t.Errorf("renewed an hour ago: got ports %+v, want a restart of kube-apiserver", l.Ports)
	}
}

// The TLS endpoints of a component are derived from its flags.
func TestTLSEndpoints(t *testing.T) {
	for want, p := range map[string]node.Program{
		"https://127.0.0.1:2379=s https://10.0.0.1:2379=s https://127.0.0.1:2380=p": {Name: "etcd", Flags: map[string]string{"cert-file": "s", "peer-cert-file": "p",
			"listen-client-urls": "https://127.0.0.1:2379, https://10.0.0.1:2379,http://127.0.0.1:2381", "listen-peer-urls": "https://0.0.0.0:2380"}},
		"https://127.0.0.1:6443=a": {Name: "kube-apiserver", Flags: map[string]string{"tls-cert-file": "a", "bind-address": "::"}},
		"https://[fd00::1]:10257=": {Name: "kube-controller-manager", Flags: map[string]string{"bind-address": "fd00::1"}},
		"https://10.0.0.1:10251=k": {Name: "kubelet", Flags: map[string]string{"port": "10251", "address": "10.0.0.1", "tls-cert-file": "k"}},
		"":                         {Name: "kube-scheduler", Flags: map[string]string{"secure-port": "0"}},
	} {
		var got []string
		for _, d := range tlsEndpoints(p) {
			got = append(got, d.url+"="+d.file)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %q, want %q", p.Name, got, want)
		}
	}
}

// As with Kubespray, etcd's settings are in an environment file and paths are symbolic links.
func TestReadSystemdUnits(t *testing.T) {
	now := time.Now()
	m := &testHost{T: t, root: t.TempDir(), cas: map[string]*testCA{}}
	m.ca("etcd-ca", "etc/ssl/etcd/ssl/ca.pem", "etc/ssl/etcd/ssl/ca-key.pem", now.Add(-day), now.Add(5000*day))
	cert, key := m.leaf("etcd-ca", "etcd-member-n1", nil, true, now.Add(-day), now.Add(50*day))
	m.write("etc/ssl/etcd/ssl/member-n1.pem", cert)
	m.write("etc/ssl/etcd/ssl/member-n1-key.pem", key)
	m.write("etc/etcd.env", []byte("ETCD_CERT_FILE=/etc/ssl/etcd/ssl/member-n1.pem\nETCD_KEY_FILE=/etc/ssl/etcd/ssl/member-n1-key.pem\nETCD_TRUSTED_CA_FILE=/etc/ssl/etcd/ssl/ca.pem\nETCD_INITIAL_CLUSTER=n1=https://10.0.0.1:2380\n"))
	m.write("etc/systemd/system/etcd.service", []byte("[Service]\nEnvironmentFile=/etc/etcd.env\nExecStart=/usr/local/bin/etcd\n"))
	m.write("etc/systemd/system/kube-apiserver.service", []byte("[Service]\nWorkingDirectory=/srv\nEnvironment=ARGS=--etcd-cafile=/srv/ssl/etcd-ca.pem\nExecStart=/usr/bin/kube-apiserver $ARGS \\\n  --etcd-certfile=ssl/node.pem --etcd-keyfile=ssl/node-key.pem\n"))
	if err := os.MkdirAll(filepath.Join(m.root, "srv/ssl"), 0o755); err != nil {
		t.Fatal(err)
	}
	for name, to := range map[string]string{"node.pem": "member-n1.pem", "node-key.pem": "member-n1-key.pem", "etcd-ca.pem": "ca.pem"} {
		if err := os.Symlink("/etc/ssl/etcd/ssl/"+to, filepath.Join(m.root, "srv/ssl", name)); err != nil {
			t.Fatal(err)
		}
	}
	l := Read(t.Context(), cluster.Config{Members: []cluster.Member{{Name: "n1", Host: "n1", Run: cluster.Supervisor{Systemd: "etcd.service"}}}}, "n1", m.root)
	if len(l.Certificates) != 2 || len(l.Unread) > 0 {
		t.Fatalf("got %+v", l)
	}
	c := l.at(t, "/etc/ssl/etcd/ssl/member-n1.pem")
	if len(c.Users) != 2 || c.Key != "/etc/ssl/etcd/ssl/member-n1-key.pem" || c.Signer != "/etc/ssl/etcd/ssl/ca.pem" {
		t.Errorf("member certificate: got %+v, want two users, its key and its signer", c)
	}
	if ca := l.at(t, "/etc/ssl/etcd/ssl/ca.pem"); ca.Key != "/etc/ssl/etcd/ssl/ca-key.pem" || len(ca.Users) != 2 {
		t.Errorf("CA: got %+v, want two users and its key", ca)
	}
}
