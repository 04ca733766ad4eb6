package execute

import (
	"errors"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/kube/kubeconfig"
	"github.com/salvor-project/salvor/lab/sign"
	"github.com/salvor-project/salvor/test/apiserver"
)

func TestIntegrationAPIWithoutAKubeconfig(t *testing.T) {
	dir := t.TempDir()
	issuer := cluster.Issuer{Cert: dir + "/ca.pem", Key: dir + "/ca-key.pem", ServerCA: dir + "/server-ca.pem"}
	ca, err := sign.New("clients")
	if err != nil {
		t.Fatal(err)
	}
	cert, key, err := ca.PEM()
	if err := errors.Join(err, pki.Pair{Cert: cert, Key: key}.Write(issuer.Cert, issuer.Key)); err != nil {
		t.Fatal(err)
	}
	server := apiserver.Start(t, "--client-ca-file="+issuer.Cert, "--anonymous-auth=false")
	trusted, err := kubeconfig.TrustedCAs(cluster.Node{Kubeconfig: server.Kubeconfig})
	if err := errors.Join(err, pki.WriteFile(issuer.ServerCA, trusted)); err != nil {
		t.Fatal(err)
	}
	for issuer, wantWrite := range map[cluster.Issuer]bool{issuer: true, {}: false} {
		env := Env{Host: "h"}
		env.Config.Kubernetes.Nodes = []cluster.Node{{Host: "h", API: server.URL, Issuer: issuer}}
		got, err := awaitAPI{action.AwaitAPI{Canary: "c"}}.do(t.Context(), env, nil)
		if ready, _ := got.(APIReady); err != nil || ready.Written.IsZero() == wantWrite {
			t.Errorf("with %+v: got %+v, %v; want a test write: %v", issuer, got, err, wantWrite)
		}
	}
}
