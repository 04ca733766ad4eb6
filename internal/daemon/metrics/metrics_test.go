package metrics

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/drill"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/vault/retention"
)

// everyGauge returns a set with at least one series of each gauge that this package defines.
func everyGauge() Set {
	var d diagnose.Diagnosis
	d.At, d.Scenario, d.Level = time.Unix(1000, 0), "stopped", diagnose.Level{Availability: "T3", Data: "D0"}
	d.Findings = []rules.Finding{{Code: "etcd-member-stopped", Severity: rules.Critical, Subject: "m1", Confidence: "certain"}}
	d.Members = []diagnose.MemberState{{Name: "m1", Host: "h1", State: "stopped"}}

	var f cluster.Facts
	f.Config.Members = []cluster.Member{{Name: "m1", Host: "h1"}, {Name: "unobserved", Host: "h2"}}
	f.Hosts = []cluster.HostFacts{{Name: "h1", Members: []cluster.MemberFacts{{Name: "m1",
		Live: cluster.Is(cluster.LiveMember{DBSize: 4096, Term: 7}), Metrics: cluster.Is(cluster.EtcdMetrics{Quota: 8192, FsyncP99: 0.004})}}}}

	c := cluster.Certificate{Source: "/pki/ca.crt", Subject: "ca", NotBefore: time.Unix(10, 0), NotAfter: time.Unix(20, 0)}
	list := &certs.List{Certificates: make([]certs.Certificate, 1), Ports: []certs.Port{{Program: "etcd", URL: "https://h1:2379", Certificate: c, Outdated: true}}}
	list.Certificates[0].Certificate, list.Certificates[0].Use, list.Certificates[0].Serial = c, "ca", "01"

	newest := retention.BackupStatus{Backup: "b1", Created: time.Unix(900, 0), Age: 100 * time.Second, Offsite: 1, Offline: 2, Immutable: 3}
	status := backup.Status{At: time.Unix(1000, 0), Clusters: []retention.Status{{Cluster: catalog.Cluster{Name: "prod"}, Newest: newest}},
		Targets: []vault.TargetState{{Name: "disk"}, {Name: "s3", Err: io.EOF}}, Problems: []vault.Problem{{Code: vault.TargetDown}}}

	return slices.Concat(Diagnosis(d), Alarms("prod", d), Margins(f), Certificates([]certs.HostReport{{Host: "h1", List: list}, {Host: "h2"}}),
		Drill([]drill.Record{{RPO: 60.4, Phases: []drill.Phase{{Name: "restore", Seconds: 1.5}}}}, 90*time.Second), Vault(status),
		Log([]raftlog.Status{{Target: "disk", State: raftlog.Gapped, Last: 50, BehindSeconds: 2.5, Gap: &raftlog.Gap{From: 10, To: 20}}}), Shipper(true, 64))
}

// The names, labels and types are released, so testdata/gauges.prom may only grow.
func TestGauges(t *testing.T) {
	want, err := os.ReadFile("testdata/gauges.prom")
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), everyGauge().Text()); diff != "" {
		t.Errorf("metrics (-want +got):\n%s", diff)
	}
}

// The agent's tests cover the metrics about the agent itself.
func TestPackagedAlertsAndDashboardUseKnownMetrics(t *testing.T) {
	text := everyGauge().Text()
	for _, name := range []string{"alerts.yaml", "dashboard.json"} {
		packaged, err := os.ReadFile("../../../packaging/salvor-" + name)
		if err != nil {
			t.Fatal(err)
		}
		for _, metric := range regexp.MustCompile(`salvor_\w+`).FindAllString(string(packaged), -1) {
			if !strings.HasPrefix(metric, "salvor_agent_") && !strings.Contains(text, "# TYPE "+metric+" ") {
				t.Errorf("%s uses %s, which does not exist", name, metric)
			}
		}
	}
}

func TestLabelsAreEscapedAndDuplicatesDropped(t *testing.T) {
	var s Set
	s.Add("g", "Help.", 1, "path", "a\"\\\n\xff")
	s.Add("g", "Help.", 2, "path", "a\"\\\n\xfe")
	want := "# HELP g Help.\n# TYPE g gauge\n" + `g{path="a\"\\\n?"} 1` + "\n"
	if got := s.Text(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	e := NewExporter()
	e.Publisher()(s)
	if got := scrape(t, e); !strings.Contains(got, want) {
		t.Errorf("got %s, want it to contain %q", got, want)
	}
}

func TestReplacedClusterHasNoSeries(t *testing.T) {
	prod := catalog.Cluster{Name: "prod"}
	text := Vault(backup.Status{Clusters: []retention.Status{{Cluster: prod}, {Cluster: prod, Proven: retention.BackupStatus{Backup: "old"}}}}).Text()
	if strings.Count(text, "salvor_vault_missing{") != 1 || strings.Contains(text, "proven") {
		t.Errorf("want only the series of the first cluster:\n%s", text)
	}
}

func TestExporter(t *testing.T) {
	e := NewExporter()
	publish := e.Publisher()
	expect := func(lines ...string) string {
		t.Helper()
		text := scrape(t, e)
		for _, line := range lines {
			if !strings.Contains(text, "\n"+line) {
				t.Errorf("the metrics lack %s:\n%s", line, text)
			}
		}
		return text
	}
	// A counter must start at 0, or increase() misses its first event.
	expect(`salvor_agent_backups_total{result="failure"} 0`, "salvor_agent_notification_failures_total 0", "go_goroutines ", "process_open_fds ")

	publish(Shipper(true, 1))
	publish(Drill(nil, time.Minute))
	e.BackupSucceeded(20 * time.Second)
	e.BackupFailed()
	e.BackupFailed()
	e.NotificationFailed()
	text := expect(`salvor_agent_backups_total{result="success"} 1`, `salvor_agent_backups_total{result="failure"} 2`, "salvor_agent_notification_failures_total 1",
		`salvor_agent_backup_duration_seconds_bucket{le="15"} 0`, `salvor_agent_backup_duration_seconds_bucket{le="30"} 1`, "salvor_drill_overdue_seconds 60")
	for _, unwanted := range []string{"\nsalvor_log_", "\netcd_"} {
		if strings.Contains(text, unwanted) {
			t.Errorf("the metrics contain %q:\n%s", unwanted, text)
		}
	}
}

func scrape(t *testing.T, e *Exporter) string {
	t.Helper()
	r := httptest.NewRecorder()
	if e.ServeHTTP(r, httptest.NewRequest(http.MethodGet, "/metrics", nil)); r.Code != http.StatusOK {
		t.Fatalf("got status %d, want 200: %s", r.Code, r.Body)
	}
	return r.Body.String()
}
