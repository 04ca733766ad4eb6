package cli

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/agentdeploy"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
	"github.com/salvor-project/salvor/test/apiserver"
	"github.com/salvor-project/salvor/test/child"
	"github.com/salvor-project/salvor/test/s3server"
	"github.com/salvor-project/salvor/test/systemd"
)

// operator runs salvor as a separate process, in a home directory that has only a kubeconfig with a
// credential plugin. The plugin needs HOME and writes to a cache, as those of the providers do.
type operator struct {
	apiFixture
	uid uint32
}

const (
	operatorBinary = "/mnt/salvor"
	agentAddress   = "http://127.0.0.1:9379"
	agentObject    = "/apis/apps/v1/namespaces/salvor/deployments/salvor-agent"
)

func runScript(t testing.TB, script string, args ...string) {
	t.Helper()
	if out, err := exec.Command("sh", append([]string{"-ec", script, "sh"}, args...)...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
}

func newOperator(t testing.TB, server apiserver.Server, name string, uid uint32) operator {
	o := operator{apiFixture{etcdFixture{TB: t, dir: "/home/" + name}, server.Client(t), server.Etcd, server}, uid}
	runScript(t, `mkdir -p "$2/.kube"; cd "$2"; cp "$1"/* .; sed -i "s|$1|$2|" kubeconfig
sed -i '1i touch "$HOME/.kube/cache" || exit' plugin; chown -R "$3" .`, filepath.Dir(server.PluginKubeconfig(t)), o.dir, fmt.Sprint(uid))
	return o
}

func (o operator) command(line string) *exec.Cmd {
	cmd := exec.Command(operatorBinary, strings.Fields(line)...)
	cmd.Env = []string{faultsEnv + "={}", "HOME=" + o.dir, "PATH=/usr/bin:/bin", "AWS_EC2_METADATA_DISABLED=true",
		"AWS_SHARED_CREDENTIALS_FILE=/mnt/aws-credentials", "AWS_ACCESS_KEY_ID=" + s3server.AccessKey, "AWS_SECRET_ACCESS_KEY=" + s3server.SecretKey}
	cmd.Dir, cmd.SysProcAttr = o.dir, &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: o.uid, Gid: o.uid}}
	return cmd
}

// start starts a command. The result waits for it, and checks its exit code and output.
func (o operator) start(line string) func(code int, want ...string) {
	cmd, out := o.command(line), new(child.Output)
	cmd.Stdout, cmd.Stderr = out, out
	check(o.TB, cmd.Start())
	return func(code int, want ...string) {
		o.Helper()
		_ = cmd.Wait()
		o.Logf("$ salvor %s\n%s", line, out)
		if got := cmd.ProcessState.ExitCode(); got != code {
			o.Errorf("got exit code %d, want %d", got, code)
		}
		for _, w := range want {
			if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), w) {
				o.Errorf("got the output above, want %q in it", w)
			}
		}
	}
}

func (o operator) run(code int, line string, want ...string) {
	o.Helper()
	o.start(line)(code, want...)
}

func (o operator) lastCase() string {
	all, _ := filepath.Glob(o.at(".local/state/salvor/cases/2*"))
	if len(all) == 0 {
		o.Fatal("got no case, want one")
	}
	return all[len(all)-1]
}

// TestIntegrationProtectManaged sets up one cluster with each kind of agent. It has its own systemd,
// network and mounts, so the agents use their real paths and ports.
func TestIntegrationProtectManaged(t *testing.T) {
	apiserver.Program(t)
	if !systemd.Inside(t) {
		return
	}
	server, podCA := startWithServiceName(t)
	server.Controllers(t, "deployment,replicaset")
	managedFixture{apiFixture: apiFixture{etcdFixture{TB: t}, server.Client(t), server.Etcd, server}}.cloudNode("a", "True", "us-west-2a", "i-0")
	store := s3server.Start(t)
	self, err := os.Executable()
	check(t, err)
	runScript(t, `mkdir "$2/bucket" /run/etc /run/work; exec 3<"$1"
mount -t overlay none -o lowerdir=/etc,upperdir=/run/etc,workdir=/run/work /etc
for dir in /etc/systemd/system /opt /mnt /home /var/lib; do mount -t tmpfs none $dir; done
mkdir /var/lib/salvor; cat <&3 >/mnt/salvor; chmod 755 /mnt/salvor
printf '[salvor]\naws_access_key_id=%s\naws_secret_access_key=%s\n' "$3" "$4" >/mnt/aws-credentials; chmod 644 /mnt/aws-credentials`, self, store.Root, s3server.AccessKey, s3server.SecretKey)
	endpoint := "endpoint=http://" + store.Endpoint + "&pathStyle=true"
	webhook := func(t *testing.T) string {
		hook, alerts := recordAlerts(t)
		t.Cleanup(func() {
			if !strings.Contains(alerts.String(), `"test`) {
				t.Errorf("got the alerts %s, want a test alert", alerts)
			}
		})
		return hook
	}
	flagsFor := func(t *testing.T, prefix string) string {
		return fmt.Sprintf(" --yes --kubeconfig kubeconfig --target s3://bucket/%s?profile=salvor&%s --webhook %s", prefix, endpoint, webhook(t))
	}
	t.Run("guide", func(t *testing.T) { newOperator(t, server, "kim", 1004).followsManualGuide() })
	t.Run("invalid", func(t *testing.T) { newOperator(t, server, "ann", 1000).rejectsInvalidSetups() })
	t.Run("manual", func(t *testing.T) { newOperator(t, server, "bob", 1001).protectsManually(flagsFor(t, "manual")) })
	t.Run("systemd", func(t *testing.T) { newOperator(t, server, "root", 0).protectsWithUnit(flagsFor(t, "unit")) })
	t.Run("deployment", func(t *testing.T) {
		newOperator(t, server, "eva", 1002).protectsWithDeployment(endpoint, webhook(t), podCA)
	})
}

func (o operator) rejectsInvalidSetups() {
	const start = "protect --yes --target /mnt/unused --kubeconfig kubeconfig "
	o.run(exit.Usage, start+"--context=", "must not be empty")
	o.run(exit.Usage, start+"--sudo", "cannot be combined")
	o.run(exit.Usage, start+"--agent pod", "use deployment, systemd or manual")
	o.run(exit.Usage, start+"--agent deployment", "needs an image")
	o.run(exit.Usage, start+"--image salvor", "cannot write to this machine")
	o.run(exit.Error, start+"--agent systemd", "needs root")
	o.run(exit.Error, start+"--context test", `context "test" does not exist`)
	o.run(exit.Error, start+"--target s3://bucket/prod?endpoint=http://127.0.0.1:1", "named for the agents")
	o.run(exit.OK, start+"--dry-run", "only on this machine")
	runScript(o.TB, `test ! -e /mnt/unused; test ! -e "$1/salvor.yaml"; test ! -e "$1/salvor-keys"`, o.dir)

	o.run(exit.OK, "init --kubeconfig kubeconfig", "Wrote salvor.yaml")
	o.run(exit.OK, "init --new-cluster", o.field("/api/v1/namespaces/kube-system", "metadata uid"))
	runScript(o.TB, `sed -i 's|server: .*|server: https://127.0.0.1:1|; s|UID: .*|UID: other|' "$1"`, o.at("salvor.yaml"))
	o.run(exit.Error, start, "describes a different cluster")
}

func (o operator) protectsManually(options string) {
	const settings = "/api/v1/namespaces/shop/configmaps/settings"
	o.post("[{/api/v1/namespaces: {metadata: {name: shop}}}, {/api/v1/namespaces/shop/configmaps: {metadata: {name: settings}, data: {mode: old}}}]")
	agent := "setup agent --config " + o.at("salvor-keys/agent/salvor.yaml")
	o.run(exit.OK, "protect --target /mnt/backup"+options, "salvor "+agent, "Keep a copy of salvor-keys/recovery.key")
	o.run(exit.OK, "protect --yes", "nothing to do")
	o.run(exit.Error, "protect --yes --image salvor", "already has an agent (manual)")
	runUntilCleanup(o.TB, o.command(agent))
	waitForMatch(o.TB, pageAt(agentAddress+"/readyz"), "^ok")
	key := o.agentKey(o.at("salvor-keys/agent"))
	o.run(exit.OK, "protect --remove --yes", "Stop the `salvor setup agent` process", "only your recovery key")
	runScript(o.TB, `! grep -rF "$1" "$2"`, key, o.dir)

	// The sheet's last command must work on a machine that has only the key.
	sheet, err := os.ReadFile(o.at("salvor-recovery.txt"))
	check(o.TB, err)
	line := string(sheet[bytes.LastIndex(sheet, []byte("undelete")):])
	line = strings.NewReplacer("NAMESPACE", "shop", "KEY", o.at("salvor-keys/recovery.key"), "FILE", "kubeconfig", `\`, "", "'", "").Replace(line)
	o.send(http.MethodDelete, settings, nil)
	newOperator(o.TB, o.server, "spare", o.uid).run(exit.OK, line+" --yes")
	o.wantField(settings, "data mode", "old")
}

// agentKey returns the secret line of the key with which the agent decrypts backups.
func (o operator) agentKey(dir string) string {
	lines := strings.Fields(string(readBytes(o.TB.(*testing.T), filepath.Join(dir, agentsetup.KeyName))))
	return lines[len(lines)-1]
}

func (o operator) protectsWithUnit(options string) {
	// The plugin works for the operator, but not in the unit, until agent.env has its variable.
	runScript(o.TB, `sed -i '1i test "$AWS_ACCESS_KEY_ID" || exit' "$1"`, o.at("plugin"))
	o.run(exit.Stopped, "protect"+options, "a systemd unit", "getting credentials", "/etc/salvor/agent.env")
	o.run(exit.Findings, "status", "✗ Agent")
	runScript(o.TB, `echo AWS_ACCESS_KEY_ID=dummy >/etc/salvor/agent.env; systemctl restart salvor-agent`)
	o.run(exit.OK, "resume "+o.lastCase())
	o.run(exit.OK, "protect --yes", "up to date", "Keep a copy")
	o.run(exit.OK, "protect --yes --schedule @daily", "Cluster prod is protected")

	other := newOperator(o.TB, o.server, "other", 0)
	check(o.TB, os.WriteFile(other.at("salvor.yaml"), []byte("{cluster: test, managed: {server: 'https://127.0.0.1:1', kubeconfig: /mnt/none}}"), 0o600))
	other.run(exit.Error, "protect --remove --yes --agent systemd", "belongs to another cluster")

	key := o.agentKey(cluster.AgentDir)
	runScript(o.TB, `sed -i 's/^backup:$/&\n  unproven: true/' "$1"`, o.at("salvor.yaml"))
	o.run(exit.OK, "protect --yes")
	runScript(o.TB, `! grep -rF "$1" /etc/salvor /var/lib/salvor "$2"`, key, o.dir)
	o.run(exit.Error, "rollback --yes "+o.lastCase(), "deleted the agents' key")

	o.run(exit.OK, "protect --remove --yes")
	runScript(o.TB, `test ! -e /etc/salvor/agent/agent.key; ! systemctl is-active salvor-agent`)
	o.run(exit.OK, "status", "Agent unknown: not found on this machine")
}

func (o operator) protectsWithDeployment(endpoint, webhook string, podCA []byte) {
	o.post("[{/api/v1/namespaces: {metadata: {name: salvor, labels: {pod-security.kubernetes.io/enforce: restricted}}}}, {/api/v1/namespaces/salvor/secrets: {metadata: {name: salvor-agent}}}]")
	const image = "registry.example/salvor:v1"
	o.run(exit.Error, "protect --yes --kubeconfig kubeconfig --image "+image+" --target s3://bucket/prod?profile=salvor&"+endpoint, "was not created by")
	o.send(http.MethodDelete, "/api/v1/namespaces/salvor/secrets/salvor-agent", nil)

	o.followsDeploymentGuide(endpoint, webhook, func() { o.runPod(o.awaitPod(image), podCA) })
	o.run(exit.OK, "status", "Agent its pod is ready")
	waitForMatch(o.TB, pageAt(agentAddress+"/metrics"), "salvor_agent_healthy 1")
	o.wantReadOnlyAgent()
	runScript(o.TB, `cd "$1"; test -d .local/state/salvor/cases; ! grep -rE "T0KEN|AGE-SECRET|$2|$(base64 salvor-keys/webhook | cut -c-40 | tr + .)" .local/state/salvor/cases salvor.yaml salvor-recovery.txt`, o.dir, s3server.SecretKey)
	o.run(exit.OK, "protect --yes", "up to date")
	o.run(exit.OK, "cleanup --yes "+o.lastCase())
	runScript(o.TB, `test -z "$(find "$1" -path '*/fetched/*' -type f)"`, o.dir)

	before := o.field(agentObject, "spec")
	newOperator(o.TB, o.server, "colleague", 1003).run(exit.OK, "protect --yes --kubeconfig kubeconfig", "Test your private key")
	o.wantField(agentObject, "spec", before)

	o.deployMissingImage()
	o.run(exit.Findings, "status", "Agent its pod is not ready")
	o.run(exit.OK, "rollback --yes "+o.lastCase())
	o.awaitPod(image)
	runScript(o.TB, `grep "$1" "$2"`, image, o.at("salvor.yaml"))

	o.run(exit.OK, "protect --remove --yes")
	for _, object := range (agentdeploy.Deployment{}).Objects()[1:] {
		o.wantField(object.Path, "metadata name", absent)
	}
	o.run(exit.OK, "protect --remove --yes", "nothing to do")
	o.run(exit.Findings, "status", "Agent its Deployment does not exist")
	o.keepsExistingAccount()
}

// keepsExistingAccount removes an agent whose ServiceAccount the operator has created.
func (o operator) keepsExistingAccount() {
	const accounts = "/api/v1/namespaces/salvor/serviceaccounts"
	o.send(http.MethodDelete, "/apis/apps/v1/namespaces/salvor/replicasets", nil) // no garbage collector runs
	o.send(http.MethodDelete, "/api/v1/namespaces/salvor/pods", nil)
	o.post("[{" + accounts + ": {metadata: {name: salvor-agent}}}]")
	o.deployMissingImage()
	o.run(exit.OK, "protect --remove --yes")
	o.wantField(agentObject, "metadata name", absent)
	o.wantField(accounts+"/salvor-agent", "metadata name", "salvor-agent")
}

func (o operator) deployMissingImage() {
	finish := o.start("protect --yes --image typo")
	o.setPodStatus(o.awaitPod("typo"), fields{"initContainerStatuses": []fields{{"name": "keys", "state": fields{"waiting": fields{"reason": "ImagePullBackOff"}}}}})
	finish(exit.Stopped, "ImagePullBackOff")
}

func (o operator) wantReadOnlyAgent() {
	agent := o.api.WithToken(o.accountToken("salvor", "salvor-agent"))
	for request, want := range map[string]bool{"list/secrets/": true, "create/pods/": false, "delete/secrets/": false, "get/pods/exec": false, "get/nodes/proxy": false} {
		var review fields
		part := strings.Split(request, "/")
		_, err := agent.Do(o.Context(), http.MethodPost, "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
			fields{"spec": fields{"resourceAttributes": fields{"verb": part[0], "resource": part[1], "subresource": part[2]}}}, &review)
		if got := edit.Get(review, "status", "allowed"); err != nil || got != want {
			o.Errorf("the agent may %s: got %v, %v; want %v", request, got, err, want)
		}
	}
}
