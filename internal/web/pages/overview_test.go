package pages

import (
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/web/jobs"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/backups"
	"github.com/salvor-project/salvor/internal/workflow/monitor"
	"github.com/salvor-project/salvor/test/captured"
)

func statusOf(f cluster.Facts) monitor.Status {
	return monitor.Status{Observation: workflow.Observation{Facts: f, Diagnosis: diagnose.Diagnose(f)}}
}

func renderOverview(t *testing.T, s monitor.Status, lang i18n.Language, mayAct bool) string {
	t.Helper()
	section := overviewSection(new(jobs.List), func(page.Cluster) page.Reading[monitor.Status] {
		return page.Reading[monitor.Status]{Value: s, At: time.Now()}
	}, func(page.Cluster) page.Reading[backups.Points] {
		now := time.Now()
		return page.Reading[backups.Points]{Value: backups.Points{ListedAt: now, Covered: []backups.Period{{To: now}}}, At: now}
	})
	handler, err := page.Site{Sections: []page.Section{section}, Lang: lang, MayAct: func(*http.Request) bool { return mayAct },
		Cluster: func(id string) (page.Cluster, error) { return page.Cluster{ID: id, Name: id}, nil }}.Handler()
	if err != nil {
		t.Fatal(err)
	}
	w := httptest.NewRecorder()
	handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/c/prod/cluster", nil))
	if w.Code != http.StatusOK {
		t.Fatalf("status %d: %s", w.Code, w.Body)
	}
	return w.Body.String()
}

// wantInOverview checks that body has each phrase, and none that starts with "!".
func wantInOverview(t *testing.T, body string, phrases ...string) {
	t.Helper()
	for _, p := range phrases {
		if text, absent := strings.CutPrefix(p, "!"); strings.Contains(body, text) == absent {
			t.Errorf("the page does not match %q", p)
		}
	}
}

func allFacts(t *testing.T) map[string]cluster.Facts {
	all := map[string]cluster.Facts{}
	for name, s := range stories.All() {
		all["story-"+name] = s.World.Facts
	}
	for i, f := range stories.Fixtures() {
		w := stories.HealthyControlPlane()
		f.Break(w)
		name := "fixture-" + string(f.Code)
		if _, taken := all[name]; taken {
			name += fmt.Sprint("-", i)
		}
		all[name] = w.Facts
	}
	recorded, err := captured.Read("../../engine/diagnose/testdata/captured")
	if err != nil || len(recorded) == 0 {
		t.Fatalf("got %d captured fixtures: %v", len(recorded), err)
	}
	for name, f := range recorded {
		all[strings.TrimSuffix(name, ".json")] = f.Facts
	}
	return all
}

func TestEveryFixture(t *testing.T) {
	all := allFacts(t)
	t.Run("agrees with diagnose", func(t *testing.T) { testAgreesWithDiagnose(t, all) })
	t.Run("diagram", func(t *testing.T) { testDiagramStates(t, all) })
}

func testAgreesWithDiagnose(t *testing.T, all map[string]cluster.Facts) {
	markup := regexp.MustCompile("<[^>]*>")
	for name, facts := range all {
		t.Run(name, func(t *testing.T) {
			s := statusOf(facts)
			d := s.Diagnosis
			incident := d.Name()
			if incident.IsZero() {
				incident = d.Scenario.Text()
			}
			for _, lang := range []i18n.Language{i18n.English, i18n.Chinese} {
				body := renderOverview(t, s, lang, true)
				text := html.UnescapeString(markup.ReplaceAllString(body, ""))
				wantInOverview(t, text, "!%!", incident.In(lang), "!"+d.Level.String(), d.Next, strings.ReplaceAll(d.Summary.In(lang), "`", ""))
				for _, f := range d.Findings {
					wantInOverview(t, text, f.Code.Title().In(lang))
				}
				for _, m := range d.Members {
					wantInOverview(t, text, m.Name, m.State.Text().In(lang))
				}
				if d.Cause != nil {
					wantInOverview(t, body, `<details id="finding_`+string(d.Cause.Code)+`">`)
				}
				if d.Scenario != diagnose.Healthy || len(d.Unknown)+len(d.Alarms()) > 0 {
					wantInOverview(t, body, "!overview-headline ok")
				}
				renews := d.Scenario == diagnose.CertsExpired && d.Next == "salvor cluster certs renew"
				if offered := strings.Contains(body, `id="plan-recovery"`); d.Next != "salvor case plan" && offered != (d.Next == "salvor recover" || renews || d.Continues()) {
					t.Errorf("recovery offered: %t, but the next command is %q", offered, d.Next)
				}
				wantInOverview(t, body, "!ZgotmplZ", "!%!", "! style=")
			}
		})
	}
}

func diagramOf(f cluster.Facts) diagram {
	s := statusOf(f)
	return newDiagram(s.Observation, report.OutlineDiagnosis(s.Diagnosis, f, report.Options{}).Members)
}

func testDiagramStates(t *testing.T, all map[string]cluster.Facts) {
	for name, states := range map[string]string{
		"healthy":                         "etcd[ok ok ok] quorum[ok]",
		"story-all-unreached":             "etcd[unknown unknown unknown] quorum[unknown]",
		"story-two-unreached":             "etcd[warning unknown unknown] quorum[unknown]",
		"story-majority-lost":             "etcd[warning problem problem] quorum[problem]",
		"story-no-space":                  "etcd[ok ok ok] quorum[warning]",
		"apiserver-bad-flag.kubeadm":      "4:ok balancer[ok] api[ok ok problem] etcd[ok ok ok] quorum[ok]",
		"etcd-member-stopped.external":    "4:ok balancer[ok] api[ok ok ok] etcd[ok warning ok] quorum[warning]",
		"load-balancer-down.kubeadm":      "4:unknown balancer[problem] api[ok ok ok] etcd[ok ok ok] quorum[ok]",
		"kubelet-down.kubeadm":            "1:problem 3:unknown balancer[ok] api[ok ok ok] etcd[ok ok ok] quorum[ok]",
		"fixture-load-balancer-down":      "4:ok balancer[warning] api[ok ok ok] etcd[ok ok ok] quorum[ok]", // the coordinator still reaches it
		"fixture-managed-api-unreachable": "api[unknown]",
		"fixture-managed-api-not-ready":   "api[problem]",
	} {
		if got := statesOf(diagramOf(all[name])); got != states {
			t.Errorf("%s: got %q, want %q", name, got, states)
		}
	}
	for name, want := range map[string]int{"etcd-bad-flag.kubeadm": 3, "etcd-bad-flag.external": 6} {
		if got := diagramOf(all[name]).Tiers[2].Links; len(got) != want {
			t.Errorf("%s: got the connectors %v between API servers and etcd, want %d", name, got, want)
		}
	}
}

func statesOf(d diagram) string {
	var tiers []string
	for _, c := range d.Nodes.Counts {
		tiers = append(tiers, fmt.Sprint(c.Nodes, ":", c.State))
	}
	for _, tier := range d.Tiers {
		var states []page.State
		for _, b := range tier.Boxes {
			states = append(states, b.State)
		}
		tiers = append(tiers, fmt.Sprint(tier.ID, states))
	}
	return strings.Join(tiers, " ")
}

func TestEveryMemberIsConnected(t *testing.T) {
	var names []string
	for n := 1; n <= 7; n++ {
		names = append(names, fmt.Sprint("m", n))
		body := renderOverview(t, statusOf(stories.ServingMembers(names...).Facts), i18n.English, false)
		wantInOverview(t, body, fmt.Sprintf("%d of %[1]d serving", n), "revision 90", "!tier-api", "!tier-nodes")
		if links, leaders := strings.Count(body, `<path class="ok"`), strings.Count(body, ">Leader<"); links != n || leaders != 1 {
			t.Errorf("%d members have %d connectors and %d leaders", n, links, leaders)
		}
	}
}

func TestManyNodes(t *testing.T) {
	w := stories.HealthyControlPlane().EachObjects(func(o *cluster.APIObjects) {
		for i := len(o.Nodes.Value); i < 499; i++ {
			o.Nodes.Value = append(o.Nodes.Value, cluster.NodeState{Name: fmt.Sprint("worker-", i), Ready: true})
		}
		o.Nodes.Value = append(o.Nodes.Value, cluster.NodeState{Name: "z<b>"})
	})
	wantInOverview(t, renderOverview(t, statusOf(w.Facts), i18n.English, false), "499 ready", "1 not ready", "z&lt;b&gt;</li>", "!z<b>", "and 492 more", "!worker-400")
}

func TestSymptomsAreBelowTheirCause(t *testing.T) {
	s := statusOf(stories.HealthyControlPlane().Gone("m2", "m3").NoQuorum("m1").NoEtcd().Facts)
	wantInOverview(t, renderOverview(t, s, i18n.English, true), `id="finding_`+string(s.Diagnosis.Cause.Code)+"_apiserver-", `!id="finding_apiserver-`, "What not to do", "survivor:m1")
}

func TestAdviceDependsOnSessionAndCase(t *testing.T) {
	wantInOverview(t, renderOverview(t, statusOf(stories.Serving().Facts), i18n.English, false), "serving, data intact", "Newest proven backup")
	s := statusOf(stories.Serving().Gone("m2", "m3").NoQuorum("m1").Facts)
	wantInOverview(t, renderOverview(t, s, i18n.English, false), "salvor recover", "!<form")
	s.Case = monitor.Case{Name: "c1", Active: time.Now(), Stopped: true}
	wantInOverview(t, renderOverview(t, s, i18n.English, true), "has not finished", `href="/c/prod/cases/c1"`)
	s.Case.Running, s.Case.Stopped = true, false
	for _, s := range []monitor.Status{{Case: s.Case}, s} {
		wantInOverview(t, renderOverview(t, s, i18n.English, true), "in progress", `href="/c/prod/cases/c1"`, "!salvor recover", "!<form")
	}
}
