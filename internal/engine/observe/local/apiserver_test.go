package local

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/test/apiserver"
	"github.com/salvor-project/salvor/test/captured"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/wait"
)

// controlPlane is one host with a real etcd and a real kube-apiserver.
type controlPlane struct {
	fakeHost
	program, token string
	port, etcdPort int
	otherHosts     []fakeHost
	// peer is etcd's peer URL.
	peer  string
	procs map[string]*exec.Cmd
}

func newControlPlane(t *testing.T) *controlPlane {
	t.Helper()
	c := &controlPlane{program: apiserver.Program(t), token: "test-token", fakeHost: newFakeHost(t, newCA(t)), port: ports.Free(t), etcdPort: ports.Free(t), peer: "http://localhost:2380", procs: map[string]*exec.Cmd{}}
	c.probeAPI = true
	c.cfg.Members = nil
	c.write("/etc/kubernetes/tokens.csv", []byte(c.token+`,admin,1,"system:masters"`+"\n"+schedulerToken+",system:kube-scheduler,2\n"))
	t.Cleanup(func() {
		for n := range c.procs {
			c.kill(n)
		}
	})
	for _, name := range []string{"admin", "controller-manager", "scheduler"} {
		c.kubeconfig(name, fmt.Sprintf("https://127.0.0.1:%d", c.port), c.issue(name, time.Now().Add(-time.Hour), time.Now().Add(year)))
	}
	c.etcd()
	return c
}

func (c *controlPlane) run(name, log, program string, args ...string) {
	c.t.Helper()
	c.write(log, nil)
	f, err := os.OpenFile(filepath.Join(c.root, log), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = f.Close() })
	cmd := exec.Command(program, args...)
	out := &criLog{f: f}
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	c.procs[name] = cmd
}

// criLog writes lines in the container runtime's format: time, stream, tag and text
// (k8s.io/cri-client pkg/logs).
type criLog struct {
	f    *os.File
	rest []byte
}

func (l *criLog) Write(b []byte) (int, error) {
	l.rest = append(l.rest, b...)
	for {
		line, rest, ok := bytes.Cut(l.rest, []byte("\n"))
		if !ok {
			return len(b), nil
		}
		if _, err := fmt.Fprintf(l.f, "%s stderr F %s\n", time.Now().UTC().Format(time.RFC3339Nano), line); err != nil {
			return 0, err
		}
		l.rest = rest
	}
}

func (c *controlPlane) kill(name string) {
	if p := c.procs[name]; p != nil {
		_ = p.Process.Kill()
		_ = p.Wait()
		delete(c.procs, name)
	}
}

func (c *controlPlane) etcd() {
	url := "http://127.0.0.1:" + strconv.Itoa(c.etcdPort)
	c.run("etcd", "/var/log/etcd.log", etcds.Path(c.t, etcds.V3_7), "--data-dir="+filepath.Join(c.root, "var/lib/etcd"), "--listen-client-urls="+url, "--advertise-client-urls="+url,
		"--listen-peer-urls=http://127.0.0.1:"+strconv.Itoa(ports.Free(c.t)))
}

// serve starts the API server and writes the manifest that describes it.
func (c *controlPlane) serve(flags ...string) {
	c.t.Helper()
	c.kill("kube-apiserver")
	c.manifest("kube-apiserver", "kube-apiserver", append([]string{"--secure-port=" + strconv.Itoa(c.port)}, flags...)...)
	c.run("kube-apiserver", "/var/log/pods/kube-system_kube-apiserver-cp-1_0/kube-apiserver/0.log", c.program, c.flags(c.port, flags...)...)
}

// flags returns the flags of an API server that uses the host's etcd.
func (c *controlPlane) flags(port int, more ...string) []string {
	at := func(p string) string { return filepath.Join(c.root, "etc/kubernetes", p) }
	args := []string{"--etcd-servers=http://127.0.0.1:" + strconv.Itoa(c.etcdPort), "--secure-port=" + strconv.Itoa(port), "--bind-address=127.0.0.1", "--advertise-address=10.0.0.11",
		"--service-cluster-ip-range=10.96.0.0/16", "--service-account-issuer=https://kubernetes.default.svc", "--service-account-key-file=" + at("pki/sa.pub"),
		"--service-account-signing-key-file=" + at("pki/sa.key"), "--authorization-mode=RBAC", "--token-auth-file=" + at("tokens.csv"), "--endpoint-reconciler-type=none",
		"--tls-cert-file=" + at("pki/apiserver.crt"), "--tls-private-key-file=" + at("pki/apiserver.key")}
	for _, f := range more {
		args = append(args, strings.ReplaceAll(f, "=/etc/kubernetes", "="+at("")))
	}
	return args
}

func (c *controlPlane) api() cluster.APIServer {
	for _, a := range c.observeNode(context.Background()).APIServers {
		if a.Direct {
			return a
		}
	}
	return cluster.APIServer{}
}

// waitForAPI waits until the observed API server satisfies ok.
func (c *controlPlane) waitForAPI(what string, ok func(cluster.APIServer) bool) cluster.APIServer {
	c.t.Helper()
	var a cluster.APIServer
	for range wait.Attempts() {
		if a = c.api(); ok(a) {
			return a
		}
	}
	log, _ := os.ReadFile(filepath.Join(c.root, "var/log/pods/kube-system_kube-apiserver-cp-1_0/kube-apiserver/0.log"))
	c.t.Fatalf("waiting for %s: %+v\n%s", what, a, log[max(0, len(log)-2000):])
	return a
}

func isReady(a cluster.APIServer) bool { return a.Ready.OK && a.Ready.Value.OK }

func (c *controlPlane) post(path, body string) error { return c.ask(http.MethodPost, path, body) }

func (c *controlPlane) ask(method, path, body string) error {
	_, err := c.request(method, path, body)
	return err
}

// mustRequest sends a request that must succeed, and returns the response body.
func (c *controlPlane) mustRequest(method, path, body string) []byte {
	c.t.Helper()
	b, err := c.request(method, path, body)
	if err != nil {
		c.t.Fatal(err)
	}
	return b
}

func (c *controlPlane) request(method, path, body string) ([]byte, error) {
	client := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	req, err := http.NewRequest(method, fmt.Sprintf("https://127.0.0.1:%d%s", c.port, path), bytes.NewBufferString(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+c.token)
	req.Header.Set("Content-Type", "application/json")
	res, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	said, err := io.ReadAll(res.Body)
	if err == nil && res.StatusCode >= 300 {
		err = fmt.Errorf("%s: %s", res.Status, said)
	}
	return said, err
}

// checkLeases simulates a controller manager that holds its lease and then stops renewing it.
func (c *controlPlane) checkLeases() {
	c.t.Helper()
	// The API server does not trust the CA of the kubeconfigs, so their requests are anonymous.
	reader := `"roleRef":{"apiGroup":"rbac.authorization.k8s.io","kind":"ClusterRole","name":"cluster-admin"},"subjects":[{"kind":"User","name":"system:anonymous","apiGroup":"rbac.authorization.k8s.io"}]}`
	const bindings = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings"
	if err := c.post(bindings, `{"apiVersion":"rbac.authorization.k8s.io/v1","kind":"ClusterRoleBinding","metadata":{"name":"reader"},`+reader); err != nil {
		c.t.Fatal(err)
	}
	if o := c.observeNode(context.Background()).Objects.Value; !o.Leases.OK || len(o.Leases.Value) != 0 || o.LeasesAt.IsZero() {
		c.t.Errorf("before any lease exists: got %+v at %s, want an empty list", o.Leases, o.LeasesAt)
	}
	lease := func(renewed time.Time) string {
		return `{"apiVersion":"coordination.k8s.io/v1","kind":"Lease","metadata":{"name":"kube-controller-manager","namespace":"kube-system"},"spec":{"holderIdentity":"cp-1_x","leaseDurationSeconds":15,"renewTime":"` +
			renewed.UTC().Format("2006-01-02T15:04:05.000000Z") + `"}}`
	}
	const path = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"
	if o := c.observeNode(context.Background()).Objects.Value; o.Missing.OK || o.Missing.Why != "" {
		c.t.Errorf("host not set up by kubeadm: Missing = %+v, want it unchecked", o.Missing)
	}
	c.write("/var/lib/kubelet/kubeadm-flags.env", nil)
	config := func(name string) string {
		return `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"` + name + `"}}`
	}
	if err := c.post("/api/v1/namespaces/kube-system/configmaps", config("kubelet-config")); err != nil {
		c.t.Fatal(err)
	}
	if n := c.observeNode(context.Background()).Objects.Value.Missing; n.Value.Count != 3 || n.Value.First[1] != "kube-system/configmaps/kubeadm-config" {
		c.t.Errorf("missing: %+v", n)
	}
	if f := diagnosed(c.fakeHost)[rules.EssentialsMissing]; len(f.Evidence) != 3 {
		c.t.Errorf("missing: %+v", f)
	}
	c.capture(rules.EssentialsMissing, rules.EssentialsMissing)
	c.checkKubeadmForce()
	if err := os.Remove(filepath.Join(c.root, "var/lib/kubelet/kubeadm-flags.env")); err != nil {
		c.t.Fatal(err)
	}
	c.checkForgottenQuarantine()
	if err := c.post(path, lease(time.Now())); err != nil {
		c.t.Fatal(err)
	}
	o := c.observeNode(context.Background()).Objects.Value
	if l := o.Leases.Value; len(l) != 1 || l[0].Holder != "cp-1_x" || o.LeasesAt.Sub(l[0].Renewed).Abs() > time.Minute {
		c.t.Errorf("held: %+v at %s", o.Leases, o.LeasesAt)
	}
	if f, ok := diagnosed(c.fakeHost)[rules.LeaseUnrenewed]; ok {
		c.t.Errorf("a lease that was just renewed is reported as unrenewed: %v", f.Evidence)
	}
	if err := c.ask(http.MethodDelete, path+"/kube-controller-manager", ""); err != nil {
		c.t.Fatal(err)
	}
	if err := c.post(path, lease(time.Now().Add(-time.Hour))); err != nil {
		c.t.Fatal(err)
	}
	if f, ok := diagnosed(c.fakeHost)[rules.LeaseUnrenewed]; !ok || f.Subject != "kube-controller-manager" {
		c.t.Error("an expired lease was not reported")
	}
	for _, p := range []string{path + "/kube-controller-manager", bindings + "/reader"} {
		if err := c.ask(http.MethodDelete, p, ""); err != nil {
			c.t.Fatal(err)
		}
	}
}

// TestIntegrationRealAPIServer breaks a real API server in several ways, and checks that each cause is
// identified: a flag, etcd, the encryption key and the certificate.
func TestIntegrationRealAPIServer(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("takes half a minute")
	}
	c := newControlPlane(t)
	const encryption = "--encryption-provider-config=/etc/kubernetes/enc/encryption.yaml"
	c.serve(encryption)
	a := c.waitForAPI("an API server that is ready", isReady)
	if a.Layer != cluster.LayerHTTP || a.Ready.Value.Passed < 20 || !a.Certificate.OK || !strings.HasPrefix(a.Version, "v1.") {
		t.Errorf("healthy: %+v", a)
	}
	found := diagnosed(c.fakeHost)
	for _, not := range []rules.Code{rules.APIDown, rules.APINotReady, rules.APIHangs, rules.APIServesOldCert, rules.APIBadFlag} {
		if f, ok := found[not]; ok {
			t.Errorf("a healthy API server has the finding %s: %v", not, f.Evidence)
		}
	}
	c.checkLeases()
	c.capture("", "")
	c.write("/backups/.part", nil) // a backup that was never finished
	c.captureAs(captured.Fixture{Code: rules.BackupNone, Cause: rules.BackupNone, Also: []rules.Code{rules.BackupSameDisk}, Facts: c.clusterFacts(filepath.Join(c.root, "backups"))})
	c.checkDeletions()
	if err := c.post("/api/v1/namespaces/default/secrets", `{"apiVersion":"v1","kind":"Secret","metadata":{"name":"sealed"},"data":{"a":"Yg=="}}`); err != nil {
		t.Fatal(err)
	}
	c.checkHangAndDown()
	// Without the encryption key, it never becomes ready, and its log shows why.
	c.serve()
	c.waitForAPI("an API server that cannot decrypt", func(a cluster.APIServer) bool {
		_, said := diagnosed(c.fakeHost)[rules.APICannotDecrypt]
		return said && a.Ready.OK && !a.Ready.Value.OK
	})
	c.captureAs(captured.Fixture{Code: rules.APICannotDecrypt, Cause: rules.APICannotDecrypt, Also: []rules.Code{rules.APINotReady}, Facts: c.clusterFacts("")})
	if f := diagnosed(c.fakeHost)[rules.APINotReady]; len(f.CausedBy) == 0 {
		t.Errorf("not ready without its cause: %+v", f)
	}
	// A bad flag makes it exit immediately, and etcd must not be blamed.
	c.serve("--insecure-port=0")
	c.waitForAPI("an API server with a bad flag", func(a cluster.APIServer) bool {
		return a.Layer == cluster.LayerNone && diagnosed(c.fakeHost)[rules.APIBadFlag].Code != ""
	})
	c.capture(rules.APIBadFlag, rules.APIBadFlag)
	found = diagnosed(c.fakeHost)
	if f := found[rules.APIDown]; len(f.CausedBy) == 0 || found[rules.APIEtcdUnreachable].Code != "" {
		t.Errorf("down: %+v", f)
	}
	// An expired certificate is reported.
	c.serve(encryption)
	c.waitForAPI("an API server that is ready again", isReady)
	q := c.issue("ended", time.Now().Add(-2*time.Hour), time.Now().Add(-time.Hour))
	c.write("/etc/kubernetes/pki/apiserver.crt", q.Cert)
	c.write("/etc/kubernetes/pki/apiserver.key", q.Key)
	if found = diagnosed(c.fakeHost); found[rules.APICertExpired].Code == "" {
		t.Errorf("an expired certificate was not reported: %v", found)
	}
	c.capture(rules.APICertExpired, rules.APICertExpired)
	q = c.issue("kube-apiserver", time.Now().Add(-time.Hour), time.Now().Add(year))
	c.write("/etc/kubernetes/pki/apiserver.crt", q.Cert)
	c.write("/etc/kubernetes/pki/apiserver.key", q.Key)
	c.checkWrongBackend()
	c.checkBrokenFiles()
	// etcd dies while the API server is running.
	c.kill("etcd")
	a = c.waitForAPI("an API server without etcd", func(a cluster.APIServer) bool {
		return a.Ready.OK && !a.Ready.Value.OK || a.Layer == cluster.LayerNone
	})
	if a.Ready.OK && !strings.Contains(strings.Join(a.Ready.Value.Failed, " "), "etcd") {
		t.Errorf("the failed checks do not name etcd: %+v", a.Ready.Value)
	}
	c.capture(rules.APIEtcdUnreachable, rules.MemberStopped)
}
