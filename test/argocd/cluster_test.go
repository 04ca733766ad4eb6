package argocd

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/test/apiserver"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/integration"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/systemd"
	"github.com/salvor-project/salvor/test/wait"
)

// cluster is an API server, and a directory for the files and logs that belong to it.
type cluster struct {
	apiserver.Server
	t         *testing.T
	name, dir string
	api       *client.Client
}

func newCluster(t *testing.T, name string, s apiserver.Server) *cluster {
	return &cluster{Server: s, t: t, name: name, dir: t.TempDir(), api: s.Client(t)}
}

// startHub starts a cluster whose API server has another process name, because a restore waits until
// no kube-apiserver runs on the host.
func startHub(t *testing.T) *cluster {
	c := newCluster(t, "hub", apiserver.Start(t))
	c.Stop()
	must(t, os.Symlink(apiserver.Program(t), c.at("hub-api")))
	c.serve("apiserver", c.at("hub-api")+" "+strings.Join(c.Flags, " "))
	wait.Until(t, "the hub", func() error { return c.api.Ready(t.Context()) })
	return c
}

// startRestorable starts a cluster with the keys and flags of model. It runs under systemd, so that
// Salvor can stop and start it.
func startRestorable(t *testing.T, model apiserver.Server) *cluster {
	s, port := model, ports.Several(t, 3)
	s.URL, s.Etcd = fmt.Sprint("https://127.0.0.1:", port[0]), fmt.Sprint("http://127.0.0.1:", port[1])
	s.Kubeconfig += ".prod"
	write(t, s.Kubeconfig, strings.ReplaceAll(read(t, model.Kubeconfig), model.URL, s.URL))
	c, peer := newCluster(t, "prod", s), fmt.Sprint("http://127.0.0.1:", port[2])
	c.serve("etcd", fmt.Sprintf("%s --name=default --data-dir=%s --listen-client-urls=%[3]s --advertise-client-urls=%[3]s --listen-peer-urls=%[4]s --initial-advertise-peer-urls=%[4]s --initial-cluster=default=%[4]s",
		etcds.Path(t, etcds.V3_7), c.at("etcd"), c.Etcd, peer))
	c.serve("apiserver", fmt.Sprintf("%s %s --secure-port=%d --audit-policy-file=%s --audit-log-path=%s", apiserver.Program(t),
		strings.ReplaceAll(strings.Join(model.Flags, " "), model.Etcd, c.Etcd), port[0], c.render("audit.yaml"), c.at("audit.jsonl")))
	wait.Until(t, "the API server", func() error { return c.api.Ready(t.Context()) })
	c.render("salvor.yaml", "$ETCD", c.Etcd, "$PEER", peer, "$KUBECONFIG", c.Kubeconfig)

	// A restore restarts the kubelet, and waits for its Node and for the API server's endpoint.
	// The API rejects an endpoint on loopback, so that is written to etcd.
	c.serve("kubelet", "/bin/sleep infinity")
	c.apply("node.yaml")
	c.etcdctl("put", "/registry/endpointslices/default/kubernetes", read(t, c.render("endpoint.json", "$PORT", fmt.Sprint(port[0]))))
	return c
}

func (c *cluster) at(name string) string { return filepath.Join(c.dir, name) }

// serve runs a command as the unit CLUSTER-NAME. Like a pod, it is restarted if it exits.
func (c *cluster) serve(name, command string, env ...string) {
	unit, log := c.name+"-"+name, c.at(name+".log")
	systemd.Service(c.t, unit, "ExecStart="+command, "Restart=always", "RestartSec=2", "TimeoutStopSec=2", "StandardOutput=append:"+log,
		"Environment=HOME="+c.dir+" TMPDIR="+c.dir+" "+strings.Join(env, " "), "[Unit]", "StartLimitIntervalSec=0")
	run(c.t, "systemctl", "start", unit)
	c.t.Cleanup(func() {
		if text := read(c.t, log); c.t.Failed() {
			c.t.Logf("the end of the log of %s:\n%s", unit, text[max(0, len(text)-2000):])
		}
		run(c.t, "systemctl", "stop", unit)
	})
}

// render copies a file from testdata, replaces pairs of strings in it, and returns the copy's path.
func (c *cluster) render(name string, pairs ...string) string {
	write(c.t, c.at(name), strings.NewReplacer(append(pairs, "$DIR", c.dir, "$URL", c.URL)...).Replace(read(c.t, "testdata/"+name)))
	return c.at(name)
}

func (c *cluster) apply(name string, pairs ...string) {
	c.kubectl("apply --validate=false -f " + c.render(name, pairs...))
}

func (c *cluster) kubectl(line string) string {
	c.t.Helper()
	return run(c.t, integration.Program(c.t, "kubectl"), append(strings.Fields(line), "--kubeconfig="+c.Kubeconfig, "--cache-dir="+c.at("cache"))...)
}

func (c *cluster) etcdctl(args ...string) {
	run(c.t, etcds.Program(c.t, etcds.V3_7, "etcdctl"), append(args, "--endpoints="+c.Etcd)...)
}

// run returns the standard output of a program that must succeed.
func run(t *testing.T, program string, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.Command(program, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, out, &stderr)
	}
	return strings.TrimSpace(string(out))
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	return string(text)
}

func write(t *testing.T, path, text string) {
	t.Helper()
	must(t, os.WriteFile(path, []byte(text), 0o600))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
