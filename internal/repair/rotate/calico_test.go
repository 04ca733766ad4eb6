package rotate

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/kube/kubeconfig"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// signingKey returns a new service account key, and a token that it has signed.
func signingKey() (keyPEM []byte, token string) {
	key, encode := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)), base64.RawURLEncoding.EncodeToString
	signed := encode([]byte(`{"alg":"ES256"}`)) + "." + encode([]byte(`{}`))
	sum := sha256.Sum256([]byte(signed))
	r, s, err := ecdsa.Sign(rand.Reader, key, sum[:])
	signature := append(must(r, err).FillBytes(make([]byte, 32)), s.FillBytes(make([]byte, 32))...)
	return pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: must(x509.MarshalECPrivateKey(key))}), signed + "." + encode(signature)
}

func withPod(controller, node string, created time.Time) *inventory.Inventory {
	in := inventory.New()
	in.Pods = []inventory.Pod{{Controller: "DaemonSet/" + controller, Node: node}}
	in.Pods[0].Namespace, in.Pods[0].Created = "calico-system", created
	return in
}

func TestCalicoMustHaveANewToken(t *testing.T) {
	const hour = time.Hour
	key, newToken := signingKey()
	_, oldToken := signingKey()
	now := time.Now()
	cfg := cluster.Config{Kubernetes: cluster.ControlPlane{Nodes: []cluster.Node{{Host: "cp-1"}, {Host: "cp-2"}, {Host: "worker"}}}}
	for name, c := range map[string]struct {
		controller, node, token string
		// uptime is that of the API server that has started last. It is 0 if it is unknown.
		podAge, uptime time.Duration
		deleting       bool
		refusal        string
	}{
		"an old pod that has renewed its token": {"calico-node", "worker", newToken, 9 * hour, 2 * hour, false, ""},
		"a new pod with an old token":           {"calico-node", "worker", oldToken, hour, 2 * hour, false, "on worker has a token from an old key"},
		"an old token after a day":              {"canal", "worker", oldToken, 99 * hour, 25 * hour, false, "from an old key"},
		"an old pod that is being replaced":     {"calico-node", "worker", oldToken, 9 * hour, 2 * hour, true, ""},
		"an unreadable token":                   {"calico-node", "worker", "garbage", 9 * hour, 2 * hour, false, "was not read"},
		"an old pod on an unlisted node":        {"calico-node", "other", newToken, 3 * hour, 2 * hour, false, "on other was not read"},
		"a new pod on an unlisted node":         {"calico-node", "other", "", hour, 2 * hour, false, ""},
		"an unlisted node after a day":          {"canal", "other", "", 99 * hour, 25 * hour, false, ""},
		"an unknown start of an API server":     {"calico-node", "other", "", hour, 0, false, "was not read"},
		"another plugin":                        {"cilium", "worker", oldToken, 9 * hour, 2 * hour, false, ""},
	} {
		for _, modified := range []time.Time{now, now.AddDate(-1, 0, 0)} { // the key's file may have been touched or copied
			files := []bundle.File{{Path: "/sa.key", Data: key, Modified: modified}}
			all := []*HostFiles{{Host: "cp-1", At: now, SAKey: "/sa.key", Files: files, APIServerSince: now.Add(-50 * hour)},
				{Host: "cp-2", At: now, SAKey: "/sa.key", Files: files}, {Host: "worker", At: now, CalicoToken: c.token}}
			if c.uptime > 0 {
				all[1].APIServerSince = now.Add(-c.uptime)
			}
			in := withPod(c.controller, c.node, now.Add(-c.podAge))
			in.Pods[0].Deleting = c.deleting
			err := CheckCalico(in, cfg, all, now)
			got := fmt.Sprint(err)
			explains := strings.Contains(got, c.refusal) && strings.Contains(got, "-n calico-system rollout restart daemonset/"+c.controller)
			if (err != nil) != (c.refusal != "") || err != nil && !explains {
				t.Errorf("%s: got %v, want %q", name, err, c.refusal)
			}
		}
	}
}

func TestPrepareWarnsOnlyOfCalico(t *testing.T) {
	for controller, want := range map[string]int{"calico-node": 1, "canal": 1, "cilium": 0} {
		if got := CalicoWarnings(withPod(controller, "worker", time.Now())); len(got) != want {
			t.Errorf("%s: got %v, want %d warnings", controller, got, want)
		}
	}
}

func TestTokenIsReadFromCalicosKubeconfig(t *testing.T) {
	path := filepath.Join(t.TempDir(), "calico-kubeconfig")
	if got, err := kubeconfig.Token(path); err == nil {
		t.Errorf("without a file: got %q, want an error", got)
	}
	// Some versions of Calico put an IPv4 address in brackets. client-go then leaves the token out of a client configuration.
	const text = `apiVersion: v1
kind: Config
current-context: c
contexts: [{name: c, context: {cluster: local, user: calico}}]
clusters: [{name: local, cluster: {server: "https://[10.96.0.1]:443"}}]
users: [{name: calico, user: {token: a.b.c}}]`
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := kubeconfig.Token(path); got != "a.b.c" {
		t.Errorf("got %q, %v; want the token", got, err)
	}
}
