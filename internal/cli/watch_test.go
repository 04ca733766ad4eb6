package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/workflow/notify"
)

// events starts a webhook server. It returns a function that waits for an event and returns how
// often it has been received.
func (k *vaultFixture) events() func(event, subject string) int {
	var mu sync.Mutex
	seen := map[string]int{}
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		var e notify.Event
		if json.NewDecoder(r.Body).Decode(&e) == nil {
			seen[e.Event+e.Subject]++
			seen[e.Event+": "+e.Text]++
		}
	}))
	k.t.Cleanup(hook.Close)
	check(k.t, os.WriteFile(k.path("hook"), []byte(hook.URL), 0o600))
	return func(event, subject string) (n int) {
		k.t.Helper()
		k.eventually(func() error {
			mu.Lock()
			defer mu.Unlock()
			if n = seen[event+subject]; n == 0 {
				return fmt.Errorf("no %s %s among %v", event, subject, seen)
			}
			return nil
		})
		return n
	}
}

// TestIntegrationWatch stops a member while an agent watches the cluster, and runs verify --for.
func TestIntegrationWatch(t *testing.T) {
	k := newVaultFixture(t)
	came := k.events()
	k.always = func(c *cluster.Config) {
		c.Watch.Every, c.Vault.Log.Every, c.Backup.WebhookFile = cluster.Duration(2*time.Second), cluster.Span(time.Second), k.path("hook")
	}
	k.must(exit.OK, "vault", "init")
	yearly := func(b *cluster.Backup) { b.Schedule = "0 0 1 1 *" }
	one := k.agent(0, faults{}, yearly)
	k.eventually(one.servesPackagedMetrics)
	k.configure(func(*cluster.Config) {})
	k.must(exit.OK, "agent", "--test-webhook")
	came("test", "")

	const stopped = "etcd-member-stopped m3"
	check(t, k.cluster.Kill("m3"))
	came("finding", stopped)
	k.must(exit.Verdict, "verify", "--for", "1s").wantStderr(t, "only 2 responding")
	came("verify-failure", "members")
	one.stop()
	k.agent(0, faults{}, yearly)
	k.revive("m3")
	if came("finding-recovery", stopped); came("finding", stopped) != 1 {
		t.Error("the finding was notified more than once")
	}
}

// servesPackagedMetrics returns an error unless the agent serves every metric that the packaged
// alerts and dashboard use, without duplicate series.
func (r *agentProcess) servesPackagedMetrics() error {
	// A healthy cluster without TLS or drills has no series of these, so they are not listed. Package
	// metrics checks that they exist.
	withoutSeries := regexp.MustCompile(`^salvor_(alarm|finding|certificate_not_after_seconds|drill_(findings|rpo_seconds|phase_seconds))$`)
	text, err := get(r.address + "/metrics")
	for _, name := range []string{"alerts.yaml", "dashboard.json"} {
		shipped, failed := os.ReadFile("../../packaging/salvor-" + name)
		check(r.t, failed)
		for _, metric := range regexp.MustCompile(`salvor_\w+`).FindAllString(string(shipped), -1) {
			if !withoutSeries.MatchString(metric) && !strings.Contains(text, "# TYPE "+metric+" ") {
				return errors.Join(err, fmt.Errorf("no %s", metric))
			}
		}
	}
	for _, series := range []string{`salvor_etcd_quota_bytes{member="m2"}`, `salvor_log_state{state="current",target="disk1"}`, `salvor_vault_backup_created_seconds{cluster="demo",which="proven"}`} {
		if strings.Count(text, series) != 1 {
			return fmt.Errorf("want %s exactly once in\n%s", series, text)
		}
	}
	return nil
}

// TestIntegrationChatWebhookDescribesFailure checks that a chat message, which has no event field, says what
// failed, in the selected language.
func TestIntegrationChatWebhookDescribesFailure(t *testing.T) {
	k := newVaultFixture(t)
	heard := make(chan string, 8)
	chat := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		heard <- string(body)
	}))
	defer chat.Close()
	check(t, os.WriteFile(k.path("hook"), []byte(chat.URL), 0o600))
	k.configure(func(c *cluster.Config) {
		c.Backup.WebhookFile, c.Backup.WebhookFormat, c.Backup.StateDir = k.path("hook"), cluster.WeCom, k.path("agent")
	})
	k.must(exit.OK, "vault", "init")
	move := func(from, to string) {
		check(t, errors.Join(os.Rename(k.path("disk1"+from), k.path("disk1"+to)), os.Rename(k.path("disk2"+from), k.path("disk2"+to))))
	}
	move("", "-away")
	k.must(exit.Error, "agent", "--once", "--lang", "zh")
	move("-away", "")
	k.must(exit.OK, "agent", "--once", "--lang", "zh")
	close(heard)
	for _, want := range []string{"✗ demo: 备份失败：", "✓ demo: 备份已恢复正常"} {
		if got := <-heard; !strings.Contains(got, want) {
			t.Errorf("got chat message %q, want %q", got, want)
		}
	}
}
