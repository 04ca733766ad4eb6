package execute

import (
	"crypto/tls"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/test/child"
	"github.com/salvor-project/salvor/test/wait"
)

// The endpoint leads only to the first of two servers. A note in the result shows that the time ran out.
func TestFloatingAddressIsNotAwaited(t *testing.T) {
	m := testHost{T: t}
	ca, err := pki.NewAuthority("ca", time.Now())
	m.must(err)
	pair, err := ca.Issue(pki.Request{Use: pki.Server, Hosts: []string{"127.0.0.1"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)})
	m.must(err)
	certificate, err := tls.X509KeyPair(pair.Cert, pair.Key)
	m.must(err)
	holder := m.serve(answering(http.StatusOK), (*httptest.Server).StartTLS)
	other := m.serve(answering(http.StatusOK), func(s *httptest.Server) {
		s.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
		s.StartTLS()
	})
	authority := base64.StdEncoding.EncodeToString(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: holder.Certificate().Raw}))
	kubeconfig := nodetest.Write(t, filepath.Join(t.TempDir(), "conf"), fmt.Sprintf(`current-context: x
contexts: [{name: x, context: {cluster: c, user: u}}]
clusters: [{name: c, cluster: {server: %q, certificate-authority-data: %s}}]
users: [{name: u, user: {token: none}}]
`, holder.URL, authority))
	env := Env{Host: "h", Config: cluster.Config{Kubernetes: cluster.ControlPlane{Nodes: []cluster.Node{{Host: "h", API: holder.URL, Kubeconfig: kubeconfig}}}}}
	_, port, _ := strings.Cut(holder.Listener.Addr().String(), ":")
	for name, x := range map[string]struct {
		settings, url, bind string
		floating            bool
	}{
		"kube-vip":               {"address=127.0.0.1", holder.URL, "0.0.0.0", true},
		"it balances":            {"address=127.0.0.1 lb_enable=true", holder.URL, "0.0.0.0", false},
		"another address":        {"address=127.0.0.2", holder.URL, "0.0.0.0", false},
		"proxy on another port":  {"address=127.0.0.1", m.relay(holder.URL), "0.0.0.0", false},
		"proxy on the same port": {"address=127.0.0.1", holder.URL, "127.0.0.3", false},
	} {
		t.Run(name, func(t *testing.T) {
			runIdle(t, "kube-vip", strings.Fields(x.settings))
			runIdle(t, "kube-apiserver", nil, "--secure-port="+port, "--bind-address="+x.bind)
			got, err := env.checkBalancer(t.Context(), action.AwaitBalancer{URL: x.url, APIServers: []string{holder.URL, other.URL}}, -time.Second)
			if err != nil || got.Seen != 1 || got.Of != 2 || got.Floating != x.floating || (got.Note == "") != x.floating {
				t.Errorf("got %+v, %v; want 1 of 2, and floating without a note: %v", got, err, x.floating)
			}
		})
	}
}

// runIdle runs a process with the given name, environment and flags until the test ends.
func runIdle(t *testing.T, name string, env []string, flags ...string) {
	argv := append(nodetest.Program(t, name), flags...)
	cmd, stdout, _ := child.Command(t, argv[0], argv[1:]...)
	cmd.Env = env
	if err := child.Start(t, cmd); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	wait.For(t, name+" to start", func() bool { return stdout.String() != "" })
}
