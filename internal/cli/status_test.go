package cli

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/workflow/protect"
	"github.com/salvor-project/salvor/internal/workflow/status"
)

// TestIntegrationStatus follows a cluster from unprotected to protected, and then to the loss of all its data.
func TestIntegrationStatus(t *testing.T) {
	s := newShippingFixture(newVaultFixture(t))
	shows := func(code int, texts ...string) {
		t.Helper()
		e := s.must(code, "status", "--budget", "2m")
		t.Log(e.out + e.err)
		for _, text := range texts {
			if !strings.Contains(e.out, text) {
				t.Errorf("the output lacks %q", text)
			}
		}
	}
	s.must(exit.Usage, "status", "--budget", "0s")
	s.configure(func(c *cluster.Config) { c.Vault, c.Backup = nil, nil })
	shows(exit.Findings, "is NOT safe", "Next: salvor protect")

	s.run(0)
	s.waitIdle()
	s.must(exit.OK, "backup", "--prove")
	shows(exit.Findings, "is NOT safe", "NOT the loss of its disk", "Next: salvor protect")
	cfg, err := config.Load(s.path("salvor.yaml"))
	check(t, err)
	cfg.Vault.Objectives.Survives = cluster.DamagedData
	check(t, config.Update(s.path("salvor.yaml"), cfg))
	s.must(exit.OK, "vault", "key", "check").wantStdout(t, "Test a copy on another machine")
	check(t, os.Rename(s.path("key.txt"), s.path("copy.txt")))
	shows(exit.Findings, "is NOT safe", "the recovery key is missing", "Next: salvor vault key check")
	s.must(exit.OK, "vault", "key", "check", "--identity", s.path("copy.txt"))
	shows(exit.OK, "is only partly protected", "NOT the loss of its disk", "2 copies", "current", "next expiry in", "none yet")

	// A recovery from the sheet knows only one target, and the key that opens it.
	generated := &fixture{t: t, dir: t.TempDir()}
	cfg.Backup, cfg.Vault = nil, &cluster.Vault{Targets: cfg.Vault.Targets[:1], Identity: s.path("copy.txt"), Trusted: backup.TrustedKeys(*cfg.Vault)}
	_, err = config.Save(generated.path("salvor.yaml"), cfg, config.SaveOptions{})
	check(t, err)
	generated.must(exit.Findings, "status", "--budget", "2m").wantStdout(t, "not known to be safe", "at least 1 copy", "current", "Next: salvor protect")
	generated.must(exit.OK, "vault", "get", "--salvor-yaml", generated.path("original.yaml"))

	// The other commands on the sheet need no salvor.yaml either. The recovery's case has kept what it discovered.
	sheet := strings.NewReplacer("\\\n", "", "--identity KEY", "--identity "+s.path("copy.txt")).Replace(protect.Sheet(cfg, "salvor.yaml").String())
	onSheet := func(label string) []string {
		return strings.Fields(regexp.MustCompile(label + `: +salvor (.+)`).FindStringSubmatch(sheet)[1])
	}
	s.runWithoutConfig(exit.OK, onSheet("To test a copy")...)
	kept := generated.path("cases", "20270101-000000-demo")
	check(t, os.MkdirAll(kept, 0o700))
	check(t, os.Rename(generated.path("salvor.yaml"), kept+"/salvor.yaml"))
	s.runWithoutConfig(exit.OK, append(onSheet("After the recovery"), "--cases", generated.path("cases"))...).wantStdout(t, "Nothing is suspended")

	check(t, os.Rename(s.path("disk2"), s.path("unmounted")))
	shows(exit.Findings, "not known to be safe", "old; unknown on disk2", "behind; unknown on disk2")

	s.kill(0)
	check(t, s.cluster.KillAll())
	for _, m := range s.cluster.Config().Members {
		check(t, os.RemoveAll(m.DataDir))
	}
	var r status.Report
	s.document(exit.Findings, &r, "status", "--budget", "2m")
	if r.Safe || r.Health.State != status.Problem || r.Log.State != status.Unknown || r.Quarantine.State != status.Unknown {
		t.Errorf("want a health problem, and an unknown lag and quarantine: %+v", r)
	}
	if !slices.Equal(r.Backup.Copies, []string{"disk1"}) || r.Certificates.Expires.IsZero() {
		t.Errorf("want the copy on disk1 and the next expiry during the outage: %+v", r)
	}
}
