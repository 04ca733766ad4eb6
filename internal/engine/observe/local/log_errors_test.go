package local

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/test/captured"
	"github.com/salvor-project/salvor/test/wait"
)

// schedulerToken is the token that the real kube-scheduler uses.
const schedulerToken = "scheduler-token"

// provokeLogErrors makes the API server and a scheduler log errors about their clients.
func (c *controlPlane) provokeLogErrors() {
	c.t.Helper()
	// Repeatedly present a token with an invalid signature.
	token := c.tokenOf("default", "default")
	head, _, _ := strings.Cut(token, ".")
	for range 12 {
		_ = c.statusOf("/api/v1/pods", head+"."+strings.Split(token, ".")[1]+"."+strings.Repeat("A", 342))
	}
	// Create a pod that a webhook blocks, and an object that etcd rejects.
	if err := c.post("/api/v1/namespaces/default/pods", `{"kind":"Pod","apiVersion":"v1","metadata":{"name":"barred"},"spec":{"containers":[{"name":"c","image":"i"}]}}`); err == nil {
		c.t.Error("a webhook without a backend admitted a pod")
	}
	large := `{"kind":"Application","apiVersion":"argoproj.io/v1alpha1","metadata":{"name":"large"},"spec":{"text":"` + strings.Repeat("x", 1800<<10) + `"}}`
	if err := c.post("/apis/argoproj.io/v1alpha1/namespaces/default/applications", large); err == nil || !strings.Contains(err.Error(), "too large") {
		c.t.Errorf("create an object of 1.8 MiB: got %v, want it rejected as too large", err)
	}
	// Use the front proxy certificate of another host, whose CA has the same name.
	stranger := newNamedCA(c.t, "front-proxy-ca")
	p, err := stranger.Issue(pki.Request{Use: pki.Client, CommonName: "front-proxy-client", NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(year)})
	if err != nil {
		c.t.Fatal(err)
	}
	_ = c.statusOf("/api/v1/pods", "", p)
	// Run a scheduler that loses its role and then its lease, one that retries, and one with an
	// unknown token.
	c.scheduler("0.log", schedulerToken)
	c.waitForLog("0.log", "Successfully acquired lease", 1)
	const rbac = "/apis/rbac.authorization.k8s.io/v1"
	for _, role := range []string{"/clusterroles/system:kube-scheduler", "/namespaces/kube-system/roles/system::leader-locking-kube-scheduler"} {
		if err := c.ask(http.MethodDelete, rbac+role, ""); err != nil {
			c.t.Fatal(err)
		}
	}
	c.waitForLog("0.log", "Leaderelection lost", 1)
	c.kill("kube-scheduler")
	c.scheduler("1.log", schedulerToken)
	c.waitForLog("1.log", `RBAC: clusterrole.rbac.authorization.k8s.io \"system:kube-scheduler\" not found`, 4)
	c.captureAs(captured.Fixture{Code: rules.TokenRejected, Cause: rules.TokenRejected, Also: []rules.Code{rules.RequestTooLarge, rules.WebhookDeadlock,
		rules.FrontProxyRejected, rules.RBACMissing, rules.LeaseLost}, Facts: c.clusterFacts("")})
	c.kill("kube-scheduler")
	c.scheduler("2.log", "nobody's")
	c.waitForLog("2.log", ": Unauthorized", 4)
	c.kill("kube-scheduler")
	c.captureAs(captured.Fixture{Code: rules.ClientsUnauthorized, Cause: rules.TokenRejected, Facts: c.clusterFacts("")})
}

// frontProxy gives the host a separate CA for its front proxy.
func (c *controlPlane) frontProxy() {
	c.t.Helper()
	ca := newNamedCA(c.t, "front-proxy-ca")
	p, err := ca.Issue(pki.Request{Use: pki.Client, CommonName: "front-proxy-client", NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(year)})
	if err != nil {
		c.t.Fatal(err)
	}
	for name, b := range map[string][]byte{"ca.crt": ca.Certificate(), "client.crt": p.Cert, "client.key": p.Key} {
		c.write("/etc/kubernetes/pki/front-proxy-"+name, b)
	}
}

const schedulerLogs = "/var/log/pods/kube-system_kube-scheduler-cp-1_0/kube-scheduler/"

// scheduler starts a real kube-scheduler with a short lease.
func (c *controlPlane) scheduler(log, token string) {
	c.t.Helper()
	c.write("/tmp/scheduler.conf", []byte(c.tokenConfig(token)))
	conf := filepath.Join(c.root, "tmp/scheduler.conf")
	c.run("kube-scheduler", schedulerLogs+log, filepath.Join(filepath.Dir(c.program), "kube-scheduler"), "--kubeconfig="+conf, "--secure-port=0",
		"--leader-elect-lease-duration=3s", "--leader-elect-renew-deadline=2s", "--leader-elect-retry-period=500ms")
}

// tokenConfig returns a kubeconfig with a token.
func (c *controlPlane) tokenConfig(token string) string {
	return fmt.Sprintf("apiVersion: v1\nkind: Config\ncurrent-context: c\ncontexts:\n- name: c\n  context: {cluster: k, user: u}\nclusters:\n- name: k\n  cluster: {server: \"https://127.0.0.1:%d\", certificate-authority: %s}\nusers:\n- name: u\n  user: {token: %s}\n",
		c.port, filepath.Join(c.root, "etc/kubernetes/pki/ca.crt"), token)
}

// waitForLog waits until text appears the given number of times in a scheduler log.
func (c *controlPlane) waitForLog(log, text string, times int) {
	c.t.Helper()
	var b []byte
	for range wait.Attempts() {
		var err error
		if b, err = os.ReadFile(filepath.Join(c.root, schedulerLogs+log)); err != nil {
			c.t.Fatal(err)
		}
		if strings.Count(string(b), text) >= times {
			return
		}
	}
	c.t.Fatalf("the scheduler did not log %q: %s", text, b[max(0, len(b)-2000):])
}

// tokenOf returns a token that the API server has issued for a service account.
func (c *controlPlane) tokenOf(namespace, account string) string {
	c.t.Helper()
	var got struct {
		Status struct {
			Token string `json:"token"`
		} `json:"status"`
	}
	b := c.mustRequest(http.MethodPost, "/api/v1/namespaces/"+namespace+"/serviceaccounts/"+account+"/token", `{"kind":"TokenRequest","apiVersion":"authentication.k8s.io/v1","spec":{}}`)
	if err := json.Unmarshal(b, &got); err != nil || got.Status.Token == "" {
		c.t.Fatalf("no token: %v %s", err, b)
	}
	return got.Status.Token
}

// statusOf returns the HTTP status of a GET request with the given credentials.
func (c *controlPlane) statusOf(path, token string, own ...pki.Pair) int {
	c.t.Helper()
	about := &tls.Config{InsecureSkipVerify: true}
	for _, p := range own {
		pair, err := tls.X509KeyPair(p.Cert, p.Key)
		if err != nil {
			c.t.Fatal(err)
		}
		about.Certificates = append(about.Certificates, pair)
	}
	client := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{TLSClientConfig: about}}
	req, err := http.NewRequest(http.MethodGet, fmt.Sprintf("https://127.0.0.1:%d%s", c.port, path), nil)
	if err != nil {
		c.t.Fatal(err)
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	res, err := client.Do(req)
	if err != nil {
		c.t.Fatal(err)
	}
	defer res.Body.Close()
	_, _ = io.Copy(io.Discard, res.Body)
	return res.StatusCode
}
