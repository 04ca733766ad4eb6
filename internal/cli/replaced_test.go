package cli

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/command"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/test/wait"
)

// startEmpty deletes all data dirs and starts the members again, as a kubelet would. An API
// server would then create kube-system with a new UID.
func (k *vaultFixture) startEmpty(uid string) {
	k.t.Helper()
	check(k.t, k.cluster.KillAll())
	for _, m := range k.cluster.Config().Members {
		check(k.t, os.RemoveAll(m.DataDir))
	}
	check(k.t, k.cluster.Start(wait.Context(k.t)))
	client, err := k.cluster.Client()
	check(k.t, err)
	defer client.Close()
	_, err = client.Put(wait.Context(k.t), "/registry/namespaces/kube-system", `{"kind":"Namespace","apiVersion":"v1","metadata":{"name":"kube-system","uid":"`+uid+`"}}`)
	check(k.t, err)
	k.waitApplied()
}

func TestIntegrationAnEmptyReplacementIsDataLoss(t *testing.T) {
	k := newVaultFixture(t)
	k.must(exit.OK, "vault", "init")
	k.startEmpty("first")
	k.backUp(exit.OK)
	k.must(exit.OK, "init", "--new-cluster")
	k.startEmpty("rebuilt on purpose")
	k.marker("real")
	k.must(exit.OK, "backup", "--new-cluster")
	if cfg, err := config.Load(k.path("salvor.yaml")); err != nil || cfg.Identity.KubeSystemUID != "rebuilt on purpose" {
		t.Errorf("salvor.yaml records %+v, %v", cfg.Identity, err)
	}
	k.must(exit.OK, "recover", "--yes").wantStderr(t, "nothing to recover")

	k.startEmpty("accident")
	k.backUp(exit.Findings)
	k.backUp(exit.Findings) // a second backup does not make it the real cluster
	var d diagnose.Diagnosis
	k.document(exit.Findings, &d, "diagnose")
	if !d.Replaced() || d.Level.Data != diagnose.D2 {
		t.Fatalf("level %s: %s", d.Level, d.Summary)
	}
	k.must(exit.Stopped, "recover", "--accept-loss", "1000000")
	k.must(exit.Stopped, "restore", "vault:newest").wantStderr(t, "reusing the copy of backup "+d.Candidates[0].ID[len("vault:"):])
	k.must(exit.OK, "recover", "--accept-loss", "unknown")
	if got := k.marker(""); got != "real" {
		t.Errorf("the marker is %q after the recovery", got)
	}
}

func TestIntegrationReplacementIsFoundWithOnlyATarget(t *testing.T) {
	k := newVaultFixture(t)
	k.must(exit.OK, "vault", "init")
	k.startEmpty("real")
	k.marker("real")
	k.backUp(exit.OK)
	k.startEmpty("accident")
	k.backUp(exit.Findings)
	var key string
	k.configure(func(c *cluster.Config) {
		key, c.Vault, c.Backup, c.Witnesses, c.Identity = c.Vault.Identity, nil, nil, nil, cluster.RecordedIdentity{}
	})
	var d diagnose.Diagnosis
	k.document(exit.Findings, &d, "diagnose", "--target", k.path("disk1"), "--identity", key)
	if !strings.HasPrefix(d.Next, "salvor restore vault:") { // an untrusted backup must be named
		t.Fatalf("next is %q, want a restore: %s", d.Next, d.Summary)
	}
	signer := backup.TrustedKeys(cluster.Vault{SigningKey: k.path("sign")})[0]
	k.must(exit.OK, append(strings.Fields(d.Next)[1:], "--accept-loss", "unknown", "--trust", signer)...)
	if got := k.marker(""); got != "real" {
		t.Errorf("the marker is %q after the recovery", got)
	}
}

func TestIntegrationIdentityWithoutAVault(t *testing.T) {
	k := newVaultFixture(t)
	k.configure(func(c *cluster.Config) { c.Vault, c.Backup, c.Witnesses = nil, nil, nil })
	replaced := func(source string) {
		t.Helper()
		k.must(exit.Findings, "diagnose").wantStdout(t, source, "salvor setup init --new-cluster")
	}
	k.startEmpty("first")
	k.must(exit.OK, "recover", "--yes") // leaves a case
	first, err := k.cluster.SaveSnapshot(t.Context(), "m1")
	check(t, err)
	k.startEmpty("second")
	replaced("case " + k.newestCase().Name())
	k.must(exit.OK, "init", "--new-cluster").wantStdout(t, "UID second")
	k.must(exit.OK, "recover", "--yes").wantStderr(t, "nothing to recover")
	k.startEmpty("accident")
	replaced("salvor.yaml shows second")

	// What init finds again must not replace the recorded identity.
	sess := &session.Session{UI: &console.UI{Err: io.Discard}, Cases: k.path("cases")}
	found := discover.Found{Config: k.cluster.Config()}
	for i := range found.Config.Hosts {
		found.Config.Hosts[i].Via = cluster.ViaLocal
	}
	for accept, want := range map[bool]string{false: "second", true: "accident"} {
		found := found
		check(t, command.AddIdentity(t.Context(), sess, &found, k.path("salvor.yaml"), accept))
		if got := found.Config.Identity; got.KubeSystemUID != want || (len(found.Warnings) == 0) != accept {
			t.Errorf("--new-cluster=%v: %+v, warnings %q", accept, got, found.Warnings)
		}
	}

	e := k.must(exit.OK, "restore", first, "--accept-loss", "unknown")
	e.wantStdout(t, "This data belongs to another cluster")
	e.wantStderr(t, "Next: run `salvor setup init --new-cluster`")
	k.must(exit.OK, "init", "--new-cluster").wantStdout(t, "UID first")
}

func TestIntegrationInitRecordsNoIdentityThatASnapshotContradicts(t *testing.T) {
	k := newVaultFixture(t)
	k.startEmpty("real")
	_, err := k.cluster.SaveSnapshot(t.Context(), "m1")
	check(t, err)
	k.startEmpty("accident")
	found := discover.Found{Config: k.cluster.Config()}
	for i := range found.Config.Hosts {
		found.Config.Hosts[i].Via = cluster.ViaLocal
	}
	sess := &session.Session{UI: &console.UI{Err: io.Discard}, Cases: k.path("cases")}
	check(t, command.AddIdentity(t.Context(), sess, &found, k.path("new.yaml"), false))
	if got := found.Config.Identity; got.KubeSystemUID != "" || len(found.Warnings) != 1 {
		t.Errorf("got %+v and the warnings %q, want no identity and a warning", got, found.Warnings)
	}
}

func TestIntegrationHealerLeavesAReplacementAlone(t *testing.T) {
	k := newVaultFixture(t)
	k.must(exit.OK, "vault", "init")
	k.startEmpty("real")
	k.backUp(exit.OK)
	k.startEmpty("accident")
	cfg, err := config.Load(k.path("salvor.yaml"))
	check(t, err)
	var refused atomic.Bool
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if event, _ := io.ReadAll(r.Body); strings.Contains(string(event), "kube-system UID") {
			refused.Store(true)
		}
	}))
	t.Cleanup(hook.Close)
	check(t, os.WriteFile(k.path("hook"), []byte(hook.URL), 0o600))
	k.healers(cluster.Heal{May: []cluster.Repair{cluster.ReplaceMember}}, func(c *cluster.Config) { c.Vault = cfg.Vault })
	check(t, errors.Join(k.cluster.Kill("m3"), os.RemoveAll(k.cluster.DataDir("m3"))))
	k.eventually(func() error {
		if exists(k.cluster.DataDir("m3")) {
			t.Fatal("the empty cluster was replicated to m3")
		}
		if !refused.Load() {
			return errors.New("no healer has reported the replacement")
		}
		return nil
	})
}

func TestIntegrationAgentsAlertOnAReplacement(t *testing.T) {
	const replaced = string(rules.ClusterReplaced) + " etcd"
	k := newVaultFixture(t)
	k.must(exit.OK, "vault", "init")
	k.startEmpty("real")
	k.backUp(exit.OK)
	k.startEmpty("accident")

	came := k.events()
	k.configure(func(c *cluster.Config) { c.Backup.WebhookFile, c.Backup.StateDir = k.path("hook"), k.path("agent") })
	k.must(exit.OK, "agent", "--once")
	came("finding", replaced)

	came = k.events()
	k.always = func(c *cluster.Config) {
		c.Watch.Every, c.Backup.WebhookFile = cluster.Duration(2*time.Second), k.path("hook")
	}
	k.agent(0, faults{}, func(b *cluster.Backup) { b.Schedule = "0 0 1 1 *" })
	came("finding", replaced)
	k.configure(func(*cluster.Config) {})
	k.must(exit.OK, "backup", "--new-cluster")
	came("finding-recovery", replaced)
}
