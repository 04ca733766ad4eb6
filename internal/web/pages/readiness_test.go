package pages

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/backup/drill"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/audit"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow/drills"
	"github.com/salvor-project/salvor/internal/workflow/monitor"
	"github.com/salvor-project/salvor/internal/workflow/readiness"
)

func loaded[T any](value T, err error) readinessSource[T] {
	return func(page.Cluster) page.Reading[T] { return page.Reading[T]{Value: value, Err: err, At: time.Now()} }
}

func loading[T any](page.Cluster) page.Reading[T] { return page.Reading[T]{Loading: true} }

// wantInOrder checks that the page has the phrases in this order, and nowhere one that starts with "!".
func wantInOrder(t *testing.T, s page.Section, phrases ...string) {
	t.Helper()
	site := page.Site{Sections: []page.Section{s}, MayAct: func(*http.Request) bool { return false }}
	site.Cluster = func(id string) (page.Cluster, error) { return page.Cluster{ID: id, Name: id}, nil }
	handler, err := site.Handler()
	if err != nil {
		t.Fatal(err)
	}
	response := httptest.NewRecorder()
	handler.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/c/prod/readiness", nil))
	body := response.Body.String()
	rest := body
	for _, p := range append(phrases, "</html>", "!NaN", "!ZgotmplZ", "!%!") {
		text, absent := strings.CutPrefix(p, "!")
		ok := !strings.Contains(body, text)
		if !absent {
			_, rest, ok = strings.Cut(rest, text)
		}
		if !ok {
			t.Fatalf("the page does not match %q:\n%s", p, body)
		}
	}
}

// hostWith returns a host whose certificates have the given days left.
func hostWith(name string, daysLeft map[string]int) certs.HostReport {
	h := certs.HostReport{Host: name, List: &certs.List{At: time.Now().UTC()}}
	for file, days := range daysLeft {
		c := cluster.Certificate{Source: "/etc/kubernetes/pki/" + file, NotAfter: h.At.Truncate(24*time.Hour).AddDate(0, 0, days+1)}
		if strings.HasSuffix(file, "ca.crt") {
			c.Use = "ca"
		}
		h.Certificates = append(h.Certificates, certs.Certificate{Certificate: c})
	}
	return h
}

// weeklyDrills returns drills that took the given seconds. Those that took 0 have failed.
func weeklyDrills(seconds ...float64) drills.Trend {
	t := drills.Trend{HasVault: true, Schedule: "0 3 * * 0", Objectives: cluster.Objectives{RTO: cluster.Duration(time.Minute), RPO: cluster.Duration(15 * time.Minute)}}
	for i, s := range seconds {
		r := drill.Record{At: time.Now().AddDate(0, 0, 7*(i-len(seconds))+4), Machine: "cp-1", RPO: float64(200 + i*i*97%400), Phases: []drill.Phase{{Name: "api", Seconds: s}}}
		if s == 0 {
			r.Phases[0].Error = "no <response>"
		}
		r.Evaluate(t.Records, t.Objectives)
		t.Records = append(t.Records, r)
	}
	return t
}

func TestWorstAndSoonestComeFirst(t *testing.T) {
	a := audit.Audit{Grade: audit.Fail, Items: []audit.Item{
		{Check: "clocks", Grade: pass},
		{Check: "failure-domains", Grade: audit.Unknown, Notes: []i18n.Text{i18n.Stored("audit.no-zone")}},
		{Check: "certificates", Grade: audit.Warn, Notes: []i18n.Text{i18n.Stored("audit.ends", "cp-1", "peer.crt", "2027-01-19", "salvor cluster certs renew")}},
		{Check: "backups", Grade: audit.Fail, Notes: []i18n.Text{i18n.Stored("audit.unproven")}, Commands: []string{"salvor backup --prove"}},
	}}
	days := map[string]int{"ca.crt": 2900, "etcd/ca.crt": 2900, "apiserver.crt": 212, "front-proxy-client.crt": 212, "etcd/peer.crt": 18, "etcd/server.crt": 96}
	e := readiness.GroupExpiries([]certs.HostReport{hostWith("cp-1", days), hostWith("cp-2", days)})
	wantInOrder(t, readinessSection(loaded(a, nil), loaded(e, nil), loaded(weeklyDrills(31, 33, 32, 36, 0, 38, 41, 72, 44, 40, 42, 39), nil)),
		"could lose data", "1 failed, 1 with warnings, 1 unknown, 1 passed", "check-backups", `"command"><code>salvor backup <span>--prove</span>`, "check-certificates",
		"check-failure-domains", "Failure domains", "!etcd survives the loss", "Passed checks (1)", "Clocks are synchronized",
		"expiry warning", "etcd/peer.crt", "cp-1, cp-2", "expiry ok", "apiserver.crt", "and 1 more", ">CA<", "salvor cluster certs renew",
		"Objective: 60 sec", "39 sec", "trend-point problem", "trend-point warning", "Objective: 15 min", "<table", "exceeds objectives.rto", "no &lt;response&gt;")
}

func TestOutageComesFirstAndWarningsHaveReasons(t *testing.T) {
	pageOf := func(w *stories.World) page.Section {
		return readinessSection(loaded(audit.Evaluate(audit.Input{Facts: w.Facts, Diagnosis: diagnose.Diagnose(w.Facts)}), nil), loading, loading)
	}
	wantInOrder(t, pageOf(stories.Serving().Dead("m2", "m3").NoQuorum("m1")), "The cluster is down", `id="outage"`, "accepts no writes now", "!could lose data")
	wantInOrder(t, pageOf(stories.Serving()), "!The cluster is down", `!id="outage"`,
		"does not set backup.schedule", "No backup is taken unless", `"command"><code>salvor protect`)
}

func TestPartsAreIndependent(t *testing.T) {
	unreachable := readiness.GroupExpiries([]certs.HostReport{{Host: "cp-1", Why: "no route"}})
	wantInOrder(t, readinessSection(loading, loaded(unreachable, nil), loaded(weeklyDrills(5), nil)), "Loading", "cp-1: no route", "!No certificates", `cx="50.0%"`, `!id="headline"`)
	wantInOrder(t, readinessSection(loaded(audit.Audit{}, monitor.ErrCaseRunning), loaded(readiness.Expiries{Managed: true}, nil), loaded(drills.Trend{}, nil)),
		"The audit waits", "The provider manages", "!salvor cluster certs", "has no vault")
	wantInOrder(t, readinessSection(loaded(audit.Audit{Grade: pass, Items: []audit.Item{{Check: "clocks", Grade: pass}}}, nil), loading, loaded(drills.Trend{}, http.ErrHandlerTimeout)), "Every check", "Loading", "timeout", "!has no vault")
	wantInOrder(t, readinessSection(loading, loaded(readiness.Expiries{}, nil), loaded(weeklyDrills(), nil)), "No certificates", "No drill was found")
}

func TestManyKubeletsDoNotHideTheCA(t *testing.T) {
	var hosts []certs.HostReport
	for i := range 500 {
		hosts = append(hosts, hostWith(fmt.Sprint("worker-", i), map[string]int{"kubelet.crt": i - 2, "ca.crt": 300}))
	}
	wantInOrder(t, readinessSection(loading, loaded(readiness.GroupExpiries(hosts), nil), loading), "expiry problem", ">expired<", ">CA<", "and 495 more", "not shown: 492", "!worker-400", "!expiry ok")
}

func TestFailedDrillIsNoMeasurement(t *testing.T) {
	c := newDrillChart("rto", i18n.Text{}, weeklyDrills(30, 45, 0, 15).Records, drill.Record.RTO, time.Minute)
	if got, want := fmt.Sprint(c.ObjectiveY, c.Points[0].Y, c.Points[1].Y, c.First.X, c.Last.X), "33.3% 66.7% 50.0% 3.0% 97.0%"; got != want {
		t.Errorf("got coordinates %s, want %s", got, want)
	}
	if len(c.Lines) != 1 || !c.Points[2].Failed {
		t.Errorf("the line is not interrupted at the failed drill: %+v", c)
	}
}

func TestOldAuditHasNoVerdict(t *testing.T) {
	old := func(page.Cluster) page.Reading[audit.Audit] {
		return page.Reading[audit.Audit]{Value: audit.Audit{Grade: pass, Items: []audit.Item{{Check: "clocks", Grade: pass}}}, At: time.Now().Add(-time.Hour), Loading: true}
	}
	wantInOrder(t, readinessSection(old, loading, loading), "out of date", "!Every check")
}

// pass is the grade of a check that has passed.
var pass = func() (g audit.Grade) { _ = g.UnmarshalText([]byte("pass")); return g }()
