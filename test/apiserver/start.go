package apiserver

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/test/child"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/wait"
)

// Server is a real kube-apiserver with its own etcd. No other control plane component runs.
type Server struct {
	// URL is the API server's address. Kubeconfig is the path of an admin kubeconfig.
	URL, Kubeconfig string
	// Etcd is etcd's client URL, and Data is its data dir.
	Etcd, Data string
	// EtcdCommand is the command line that etcd was started with, and EtcdPeer is its peer URL.
	EtcdCommand []string
	EtcdPeer    string
	// Flags are the API server's command-line flags.
	Flags   []string
	Version Version
	// Stop kills the API server, but not its etcd.
	Stop func()
}

// Start runs an API server of the selected version, with optional extra flags, until the test ends.
func Start(t testing.TB, flags ...string) Server {
	t.Helper()
	return StartOn(t, filepath.Join(t.TempDir(), "etcd"), flags...)
}

// StartOn is like Start, but uses the given data dir, which may already exist.
func StartOn(t testing.TB, data string, flags ...string) Server {
	t.Helper()
	return Selected(t).Start(t, data, func(Server) {}, flags...)
}

// Start runs this version on a data dir, and calls fill to create objects. If the version is Upgraded
// and the data dir does not exist yet, fill gets Kubernetes 1.23, which is upgraded afterwards.
func (v Version) Start(t testing.TB, data string, fill func(Server), flags ...string) Server {
	t.Helper()
	first := v
	if _, err := os.Stat(data); v == Upgraded && err != nil {
		first = V1_23
	}
	program, dir := first.Program(t, "kube-apiserver"), t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	port := ports.Free(t)
	s := Server{URL: fmt.Sprintf("https://127.0.0.1:%d", port), Kubeconfig: at("admin.conf"),
		Etcd: fmt.Sprintf("http://127.0.0.1:%d", ports.Free(t)), Data: data, Version: first}
	ca := writeKeys(t, at)
	write(t, at("tokens.csv"), []byte("secret-of-the-test,admin,1,\"system:masters\"\ncontrollers,system:kube-controller-manager,2,\"system:masters\"\n"))
	write(t, s.Kubeconfig, fmt.Appendf(nil, `apiVersion: v1
kind: Config
current-context: test
contexts: [{name: test, context: {cluster: test, user: admin}}]
clusters: [{name: test, cluster: {server: %q, certificate-authority: ca.crt}}]
users: [{name: admin, user: {token: secret-of-the-test}}]
`, s.URL))
	write(t, at("ca.crt"), ca)
	s.EtcdPeer = fmt.Sprintf("http://127.0.0.1:%d", ports.Free(t))
	s.EtcdCommand = []string{etcds.Path(t, v.etcd()), "--data-dir=" + s.Data, "--listen-client-urls=" + s.Etcd, "--advertise-client-urls=" + s.Etcd,
		"--listen-peer-urls=" + s.EtcdPeer, "--unsafe-no-fsync"}
	run(t, at("etcd.log"), s.EtcdCommand[0], s.EtcdCommand[1:]...)
	s.Flags = append([]string{"--etcd-servers=" + s.Etcd, fmt.Sprintf("--secure-port=%d", port), "--bind-address=127.0.0.1", "--advertise-address=10.0.0.11",
		"--service-cluster-ip-range=10.96.0.0/16", "--service-account-issuer=https://kubernetes.default.svc", "--service-account-key-file=" + at("sa.pub"),
		"--service-account-signing-key-file=" + at("sa.key"), "--authorization-mode=RBAC", "--token-auth-file=" + at("tokens.csv"), "--endpoint-reconciler-type=none",
		"--tls-cert-file=" + at("server.crt"), "--tls-private-key-file=" + at("server.key"),
		// Without a controller manager, namespaces have no default ServiceAccount.
		"--disable-admission-plugins=ServiceAccount"}, flags...)
	log := at("apiserver.log")
	s.Stop = run(t, log, program, s.Flags...)
	s.await(t, log)
	fill(s)
	if first != v {
		s.Stop()
		s.Version = v
		s.Stop = run(t, log, v.Program(t, "kube-apiserver"), s.Flags...)
		s.await(t, log)
	}
	return s
}

// Client returns a client with admin permissions.
func (s Server) Client(t testing.TB) *client.Client {
	t.Helper()
	c, err := client.Open(s.Kubeconfig, s.URL)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func (s Server) await(t testing.TB, log string) {
	t.Helper()
	c := s.Client(t)
	for last := range wait.Attempts() {
		err := c.Ready(t.Context())
		if err == nil { // old versions create it only after they are ready
			_, err = c.Raw(t.Context(), "/api/v1/namespaces/default", "application/json")
		}
		if err == nil {
			return
		}
		if last {
			said, _ := os.ReadFile(log)
			t.Fatalf("the API server is not ready: %v\n%s", err, said[max(0, len(said)-3000):])
		}
	}
}

// writeKeys writes the serving certificate and the ServiceAccount key pair, and returns the CA
// certificate.
func writeKeys(t testing.TB, at func(string) string) []byte {
	t.Helper()
	now := time.Now()
	ca, err := pki.NewAuthority("test", now)
	if err != nil {
		t.Fatal(err)
	}
	pair, err := ca.Issue(pki.Request{Use: pki.Server, CommonName: "kube-apiserver", Hosts: []string{"127.0.0.1"}, NotBefore: now.Add(-time.Hour), NotAfter: now.Add(24 * time.Hour)})
	if err != nil {
		t.Fatal(err)
	}
	if err := pair.Write(at("server.crt"), at("server.key")); err != nil {
		t.Fatal(err)
	}
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	public, err := x509.MarshalPKIXPublicKey(&key.PublicKey)
	if err != nil {
		t.Fatal(err)
	}
	write(t, at("sa.key"), pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}))
	write(t, at("sa.pub"), pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public}))
	return ca.Certificate()
}

func write(t testing.TB, path string, b []byte) {
	t.Helper()
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
}

// run starts a process that is killed when the test ends, the test binary dies or stop is called.
func run(t testing.TB, log, program string, args ...string) (stop func()) {
	t.Helper()
	f, err := os.Create(log)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(program, args...)
	cmd.Env = append(os.Environ(), "GOGC=300") // trades memory for a faster start
	cmd.Stdout, cmd.Stderr = f, f
	if err := child.Start(t, cmd); err != nil {
		t.Fatalf("%s: %v", strings.Join(cmd.Args[:1], " "), err)
	}
	stop = sync.OnceFunc(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		_ = f.Close()
	})
	t.Cleanup(stop)
	return stop
}
