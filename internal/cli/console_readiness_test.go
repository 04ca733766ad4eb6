package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/config"
)

func TestIntegrationConsoleReadiness(t *testing.T) {
	t.Parallel()
	s := newDrillFixture(t)
	s.appendConfig("objectives: {rto: 10m, rpo: 1h}")
	s.manifest("--service-account-key-file=", "--service-account-key-file=/missing")
	s.wantOutput(exit.Findings, "backup")
	s.wantOutput(exit.Findings, "drill", "failed at")
	s.manifest()
	s.wantOutput(exit.Findings, "backup")
	s.wantOutput(exit.OK, "drill")
	cfg, err := config.Load(s.at("salvor.yaml"))
	check(t, err)
	records, _ := filepath.Glob(cfg.Vault.Targets[0].Dir + "/drills/*")
	check(t, os.WriteFile(filepath.Join(records[0], "0-unsigned.json"), []byte("{}"), 0o600))

	ca, err := pki.NewAuthority("etcd-ca", time.Now())
	check(t, err)
	pair, err := ca.Issue(pki.Request{Use: pki.Peer, CommonName: "etcd", Hosts: []string{"127.0.0.1"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(250 * time.Hour)})
	check(t, err)
	check(t, pair.Write(s.at("server.crt"), s.at("server.key")))
	settings, err := os.ReadFile(s.at("salvor.yaml"))
	check(t, err)
	check(t, os.WriteFile(s.at("salvor.yaml"), []byte(strings.Replace(string(settings), "run: {", "certificates: {server: "+s.at("server.crt")+"}, run: {", 1)), 0o600))

	c := startConsole(t, faults{}, "--config", s.at("salvor.yaml"))
	c.WaitFor("#tier-api .diagram-box:not(.unknown, .problem)")
	c.visit("readiness")
	c.WaitFor("#headline.problem")
	c.WaitFor("#trend-rto .trend-point.problem + .trend-point.ok")
	c.WaitFor("#expiries .expiry.warning")
	c.Capture("readiness")
	c.Click("#drill-table summary")
	for part, want := range map[string]string{
		"#check-failure-domains":           "Losing one host",
		"#expiries":                        "server.crt 10 days",
		"#certificates .command":           "salvor cluster certs renew",
		"#trend-rpo":                       "Objective: 60 min",
		"#drills .notice":                  "0-unsigned.json is skipped",
		"#drill-table tbody tr":            "Passed",
		"#drill-table tbody tr:last-child": "The drill failed at",
	} {
		if got := strings.Join(strings.Fields(c.Text(part)), " "); !strings.Contains(got, want) {
			t.Errorf("%s shows %q, want %q", part, got, want)
		}
	}
	c.Capture("readiness-table")
}
