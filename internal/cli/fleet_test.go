package cli

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/workflow/fleet"
	"github.com/salvor-project/salvor/internal/workflow/status"
	"github.com/salvor-project/salvor/test/fleets"
	"github.com/salvor-project/salvor/test/integration"
)

// waitForFleet reads the cluster in a configuration file until its row satisfies done. It returns a
// directory with a copy of the file, whose private keys and kubeconfig do not exist.
func waitForFleet(t *testing.T, file string, done func(fleet.Row) bool) string {
	t.Helper()
	cfg, err := config.Load(file)
	check(t, err)
	public, _, err := backup.SigningKey(cfg.Vault.SigningKey)
	check(t, err)
	cfg.Vault.Trusted, cfg.Vault.SigningKey, cfg.Vault.Identity = []string{public}, "/missing/signing.key", "/missing/identity"
	if cfg.Managed != nil {
		cfg.Managed.Kubeconfig = "/missing/kubeconfig"
		cfg = cfg.WithManaged(*cfg.Managed)
	}
	clusters := t.TempDir()
	_, err = config.Save(filepath.Join(clusters, "prod.yaml"), cfg, config.SaveOptions{})
	check(t, err)
	waitForMatch(t, func() string {
		time.Sleep(200 * time.Millisecond)
		o, err := fleet.NewReader(clusters, time.Minute).Read(t.Context())
		check(t, err)
		r := o.Clusters[0]
		return fmt.Sprintf("%v: %+v\n%+v", r.Status != nil && done(r), r, r.Status)
	}, "^true")
	return clusters
}

// TestIntegrationFleet follows real agents through the loss of a target, of the quorum and of the
// agent that publishes.
func TestIntegrationFleet(t *testing.T) {
	integration.Installed(t, "promtool")
	k := newVaultFixture(t)
	bucket := fleets.New(t).Bucket("vault", "prod")
	s := newShippingFixture(k, func(c *cluster.Config) {
		c.Watch.Every, c.Vault.Targets[1] = cluster.Duration(2*time.Second), bucket
		c.Vault.Objectives.Survives = cluster.DamagedData // everything is on this machine
	})
	s.run(0)
	s.waitIdle()
	s.must(exit.OK, "backup", "--prove")
	clusters := waitForFleet(t, s.path("salvor.yaml"), func(r fleet.Row) bool { return status.IsSafe(r.State) })
	var direct status.Report
	s.document(exit.OK, &direct, "status", "--budget", "2m")
	waitForFleet(t, s.path("salvor.yaml"), func(r fleet.Row) bool {
		sameStates := slices.EqualFunc(r.Status.Checks(), direct.Checks(), func(a, b status.NamedCheck) bool { return status.IsSafe(a.State) == status.IsSafe(b.State) })
		return sameStates && r.Status.Backup.ID == direct.Backup.ID && r.Status.Certificates.Expires.Equal(direct.Certificates.Expires)
	})
	whenSafe := func(format string) (r processResult) { // on a busy machine, the log can lag for a round
		waitForMatch(t, func() string {
			r = s.salvor(faults{}, "fleet", clusters, "-o", format)
			return fmt.Sprintf("exit %d\n%s%s", r.code, r.out, r.err)
		}, "^exit 0")
		return r
	}
	whenSafe("text").wantStdout(t, "1 partly protected", "prod healthy")
	exported := whenSafe("prometheus").out
	s.must(exit.OK, "vault", "check")
	s.must(exit.Usage, "fleet")
	s.must(exit.Error, "fleet", t.TempDir())

	check(t, os.Rename(s.path("disk1"), s.path("unmounted")))
	waitForMatch(t, pageAt(s.agents[0].address+"/metrics"), `salvor_agent_status_failures{target="disk1"} [2-9]`)
	if n := strings.Count(s.agents[0].logText(), "cannot publish the status"); n != 1 {
		t.Errorf("the failure was logged %d times, want once", n)
	}

	s.run(1)
	s.kill(0)
	check(t, errors.Join(s.cluster.Kill("m1"), s.cluster.Kill("m3")))
	waitForFleet(t, s.path("salvor.yaml"), func(r fleet.Row) bool {
		return r.Status.Health.Level.Availability == diagnose.T2 && r.Status.Backup.ID != ""
	})
	check(t, os.WriteFile(filepath.Join(clusters, "broken.yaml"), nil, 0o600))
	s.must(exit.Findings, "fleet", clusters).wantStdout(t, "1 not safe, 1 unknown", "the file is empty", "Next: salvor status --config")
	var o fleet.Overview
	if s.document(exit.Findings, &o, "fleet", clusters); o.Safe || o.Clusters[0].ID != "prod" {
		t.Errorf("got %+v, want prod first", o)
	}
	during := s.must(exit.Findings, "fleet", clusters, "-o", "prometheus")
	during.wantStdout(t, `salvor_fleet_safe{cluster="prod"} 0`, `salvor_fleet_check_state{check="health",cluster="prod"} 3`,
		`salvor_fleet_finding{cluster="broken",code="invalid-config",state="unknown"} 1`, "salvor_fleet_timestamp_seconds")
	for _, text := range []string{exported, during.out} {
		lint := exec.Command("promtool", "check", "metrics")
		lint.Stdin = strings.NewReader(text)
		if out, err := lint.CombinedOutput(); err != nil {
			t.Errorf("promtool: %v: %s", err, out)
		}
	}
}
