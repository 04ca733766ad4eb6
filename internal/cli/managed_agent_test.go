package cli

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/workflow/fleet"
	"github.com/salvor-project/salvor/internal/workflow/protect"
	"github.com/salvor-project/salvor/internal/workflow/status"
	"github.com/salvor-project/salvor/test/apiserver"
	"github.com/salvor-project/salvor/test/child"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/wait"
)

// recordAlerts starts a webhook, and returns its URL and the requests' bodies.
func recordAlerts(t testing.TB) (string, *child.Output) {
	bodies := new(child.Output)
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		b, _ := io.ReadAll(r.Body)
		fmt.Fprintf(bodies, "%s\n", b)
	}))
	t.Cleanup(hook.Close)
	return hook.URL + "/T0KEN", bodies
}

// waitForMatch waits until a growing text matches a regular expression.
func waitForMatch(t testing.TB, text func() string, pattern string) {
	t.Helper()
	for last := range wait.Attempts() {
		if got := text(); regexp.MustCompile(pattern).MatchString(got) {
			return
		} else if last {
			t.Fatalf("got no match for %s in:\n%s", pattern, got)
		}
	}
}

func pageAt(address string) func() string {
	return func() string { return fmt.Sprint(get(address)) }
}

// runUntilCleanup starts a process, and returns its log.
func runUntilCleanup(t testing.TB, cmd *exec.Cmd) *child.Output {
	log := new(child.Output)
	cmd.Stderr = log
	check(t, child.Start(t, cmd))
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		t.Logf("%q: %v\n%s", cmd.Args, cmd.Wait(), log)
	})
	return log
}

func (s apiFixture) accountToken(namespace, name string) string {
	var issued fields
	_, err := s.api.Do(s.Context(), http.MethodPost, "/api/v1/namespaces/"+namespace+"/serviceaccounts/"+name+"/token", fields{}, &issued)
	check(s.TB, err)
	return edit.Text(issued, "status", "token")
}

func TestIntegrationManagedAgentAndGuard(t *testing.T) {
	t.Parallel()
	s := newManagedFixture(t)
	s.post(`
- /api/v1/namespaces/default/serviceaccounts: {metadata: {name: viewer}}
- /apis/rbac.authorization.k8s.io/v1/clusterrolebindings:
    metadata: {name: viewer}
    roleRef: {kind: ClusterRole, name: "system:aggregate-to-view"}
    subjects: [{kind: ServiceAccount, namespace: default, name: viewer}]
`)
	hook, alerts := recordAlerts(t)
	check(t, os.WriteFile(s.at("hook"), []byte(hook), 0o600))
	cfg, err := config.Load(s.at("salvor.yaml"))
	check(t, err)
	cfg.Backup = &cluster.Backup{Schedule: "0 0 1 1 *", Listen: fmt.Sprint("127.0.0.1:", ports.Free(t)), WebhookFile: s.at("hook")}
	cfg.Vault.Tiers = []cluster.VaultTier{{Name: "short", For: cluster.Span(time.Second)}}
	// Each token is in another kubeconfig, so the agent reloads and takes a backup.
	useToken := func(token string) {
		m := *cfg.Managed
		m.Kubeconfig = s.server.PluginKubeconfig(t)
		check(t, os.WriteFile(filepath.Join(filepath.Dir(m.Kubeconfig), "token"), []byte(token), 0o600))
		check(t, config.Update(s.at("salvor.yaml"), cfg.WithManaged(m)))
	}
	wantGuard := func(succeeds bool, want string) {
		t.Helper()
		cmd := exec.Command("/proc/self/exe", "guard", "-c", s.at("salvor.yaml"), "--", "expr", "123456789", "+", "1")
		cmd.Env = append(os.Environ(), faultsEnv+"={}")
		if out, err := cmd.CombinedOutput(); (err == nil) != succeeds || bytes.Contains(out, []byte("123456790\n")) != succeeds || !bytes.Contains(out, []byte(want)) {
			t.Errorf("guard: got %v and %s, want success = %v and %q", err, out, succeeds, want)
		}
	}
	address := "http://" + cfg.Backup.Listen

	useToken(s.accountToken("default", "viewer"))
	wantGuard(false, "is incomplete")
	log := runUntilCleanup(t, exec.Command("/proc/self/exe", "agent", "-c", s.at("salvor.yaml")))
	waitForMatch(t, alerts.String, `"failure".*is incomplete.*managed.exclude`)
	waitForMatch(t, pageAt(address+"/metrics"), `salvor_agent_healthy 0`)
	waitForMatch(t, pageAt(address+"/readyz"), `^\d+ consecutive failures?, most recently at \S+\n`)
	if _, err := protect.AgentReadiness(cfg, s.at("salvor.yaml")); err == nil || !strings.Contains(err.Error(), "is incomplete") {
		t.Errorf("got %v, want the cause from the agent's state file", err)
	}
	if strings.Contains(alerts.String(), `"recovery"`) {
		t.Fatalf("got a recovery after an incomplete backup, want none: %s", alerts)
	}

	useToken(apiserver.AdminToken)
	waitForMatch(t, alerts.String, `"recovery"`)
	waitForMatch(t, pageAt(address+"/readyz"), `^ok`)
	waitForMatch(t, pageAt(address+"/readyz?cluster=other"), `change backup.listen`)
	wantGuard(true, "passed its test restore")

	cfg.Watch.Every = cluster.Duration(5 * time.Second)
	useToken("expired")
	waitForMatch(t, alerts.String, `"failure".*status 401.*log in again`)
	waitForMatch(t, alerts.String, `"finding"`)
	waitForFleet(t, s.at("salvor.yaml"), func(r fleet.Row) bool { return !status.IsSafe(r.Status.Health.State) && r.Status.Agent != nil })

	cfg.Drill = cluster.Drill{Schedule: "0 * * * *", Programs: filepath.Dir(apiserver.Program(t))}
	cfg.Backup.Unproven = true // a test restore would start a second API server
	useToken(apiserver.AdminToken)
	waitForMatch(t, alerts.String, `"finding-recovery"`)
	waitForMatch(t, log.String, `drill of backup .* findings: 0`)
	waitForMatch(t, log.String, `pruned backup`)
	waitForFleet(t, s.at("salvor.yaml"), func(r fleet.Row) bool {
		return r.Status.Managed && r.Status.Agent == nil && status.IsSafe(r.Status.Log.State)
	})
}
