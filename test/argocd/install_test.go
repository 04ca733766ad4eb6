package argocd

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/tell"
	"github.com/salvor-project/salvor/test/apiserver"
	"github.com/salvor-project/salvor/test/command"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/integration"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/wait"
)

const (
	manifestsVariable = "SALVOR_TEST_ARGOCD_MANIFESTS"
	// Debian's redis-server is a link to this program. The package with the link would also start a service.
	redisProgram = "redis-check-rdb"
)

// fetchPrograms installs and builds all that the test runs, and returns the test's environment.
func fetchPrograms(t *testing.T) []string {
	b, err := build.New(tell.New(io.Discard))
	must(t, err)
	must(t, b.Install(t.Context(), []build.Package{{Name: "redis-tools", Program: redisProgram}, {Name: "git", Program: "git"}}))
	integration.Program(t, "argocd")
	integration.Program(t, "kubectl")
	apiserver.Program(t)
	etcds.Path(t, etcds.V3_7)
	etcds.Program(t, etcds.V3_7, "etcdctl")
	var module struct{ Dir string }
	must(t, json.Unmarshal([]byte(run(t, "go", "-C", filepath.Join(b.Tree, "lab/modules/argocd"), "mod", "download", "-json", "github.com/argoproj/argo-cd/v3")), &module))
	return []string{"SALVOR_BINARY=" + command.Salvor(t), manifestsVariable + "=" + filepath.Join(module.Dir, "manifests/core-install.yaml")}
}

// installArgo creates Argo CD's own manifests, and runs Redis, the repo server and the application
// controller, which authenticates as its ServiceAccount. tracking is how it marks its objects.
func (c *cluster) installArgo(tracking string) {
	t := c.t
	c.kubectl("create namespace argocd")
	// The CRD of ApplicationSets is so large that it would slow down every start of the API server.
	c.kubectl("-n argocd create --validate=false -l app.kubernetes.io/name!=applicationsets.argoproj.io -f " + os.Getenv(manifestsVariable))
	wait.For(t, "Argo CD's CRDs", func() bool {
		return len(strings.Fields(c.kubectl("api-resources --api-group=argoproj.io -o name"))) == 2
	})
	c.apply("argocd.yaml", "$TRACKING", tracking)
	kubeconfig, token := c.Kubeconfig+".argocd", c.kubectl("-n argocd create token argocd-application-controller")
	write(t, kubeconfig, strings.Replace(read(t, c.Kubeconfig), apiserver.AdminToken, token, 1))

	port, argocd := ports.Several(t, 4), integration.Program(t, "argocd")
	must(t, os.Symlink(integration.Installed(t, redisProgram), c.at("redis-server")))
	c.serve("redis", fmt.Sprintf("%s --bind 127.0.0.1 --port %d --dir %s", c.at("redis-server"), port[0], c.dir))
	c.serve("repo-server", fmt.Sprintf("%s --redis=127.0.0.1:%d --address=127.0.0.1 --port=%d --metrics-address=127.0.0.1 --metrics-port=%d --disable-tls --revision-cache-expiration=2s", argocd, port[0], port[1], port[2]),
		"ARGOCD_BINARY_NAME=argocd-repo-server", "ARGOCD_GPG_ENABLED=false", "ARGOCD_ASK_PASS_SOCK="+c.at("askpass"), "ARGOCD_PLUGINSOCKFILEPATH="+c.dir)
	c.serve("controller", fmt.Sprintf("%s --redis=127.0.0.1:%d --repo-server=127.0.0.1:%d --metrics-port=%d --repo-server-plaintext --namespace=argocd --app-resync=4 --app-resync-jitter=0 --self-heal-backoff-cap-seconds=2", argocd, port[0], port[1], port[3]),
		"ARGOCD_BINARY_NAME=argocd-application-controller", "ARGOCD_GPG_ENABLED=false", "ARGOCD_FAKE_IN_CLUSTER=true", "KUBECONFIG="+kubeconfig)
}

// addCluster lets this cluster's Argo CD reach target at url with the token of an account in
// kube-system, as `argocd cluster add` does. The destination has the account's name.
func (c *cluster) addCluster(target *cluster, url, account string) {
	target.apply("manager.yaml", "$ACCOUNT", account)
	ca := read(c.t, filepath.Join(filepath.Dir(target.Kubeconfig), "ca.crt"))
	c.apply("cluster-secret.yaml", "$ACCOUNT", account, "$SERVER", url, "$CA", base64.StdEncoding.EncodeToString([]byte(ca)),
		"$TOKEN", target.kubectl("-n kube-system create token "+account))
}
