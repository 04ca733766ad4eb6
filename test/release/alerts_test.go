// Package release tests the files that ship with the binary: alerts, dashboard and package scripts.
package release

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/salvor-project/salvor/test/integration"
	"github.com/salvor-project/salvor/test/sample"
)

type object = map[string]any

func read(t *testing.T, path string, into any) string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err == nil && into != nil {
		err = yaml.Unmarshal(b, into)
	}
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func writeYAML(t *testing.T, file object) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "rules.yaml")
	b, err := yaml.Marshal(file)
	if err = errors.Join(err, os.WriteFile(path, b, 0o600)); err != nil {
		t.Fatal(err)
	}
	return path
}

func promtool(t *testing.T, verb string, file object) {
	t.Helper()
	integration.Installed(t, "promtool")
	if out, err := exec.Command("promtool", verb, "rules", writeYAML(t, file)).CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}

func TestIntegrationAlertsFireAndStayQuiet(t *testing.T) {
	checkAlerts(t, "salvor-alerts.yaml")
	checkAlerts(t, "salvor-fleet-alerts.yaml")
}

func checkAlerts(t *testing.T, file string) {
	var shipped struct {
		Groups []struct {
			Rules []struct {
				Alert       string
				Annotations map[string]string
			}
		}
	}
	var cases map[string]map[string]map[string]string
	path, _ := filepath.Abs("../../packaging/" + file)
	read(t, path, &shipped)
	read(t, "testdata/alerts.yaml", &cases)
	var raw struct{ Groups []object }
	read(t, path, &raw)
	group := raw.Groups[0]
	rules, _ := group["rules"].([]any)
	for i, r := range shipped.Groups[0].Rules {
		var tests []object
		checkLink(t, r.Annotations["runbook_url"])
		for firing, way := range []string{"quiet", "fires"} {
			var in []object
			for series, values := range cases[r.Alert][way] {
				in = append(in, object{"series": series, "values": values})
			}
			if len(in) == 0 {
				t.Errorf("%s has no case %q", r.Alert, way)
			}
			tests = append(tests, object{"interval": "1m", "input_series": in, "promql_expr_test": []object{{"eval_time": "2h",
				"expr": `count(ALERTS{alertstate="firing", alertname="` + r.Alert + `"}) or vector(0)`, "exp_samples": []object{{"labels": "{}", "value": firing}}}}})
		}
		// promtool evaluates every rule for every case, so a normal run passes only the rule under test.
		if !sample.Exhaustive() {
			group["rules"] = rules[i : i+1]
		}
		promtool(t, "test", object{"rule_files": []string{writeYAML(t, object{"groups": []object{group}})}, "tests": tests})
	}
	var whole object
	read(t, path, &whole)
	promtool(t, "check", whole)
}

// checkLink checks that a link points to an existing page of the docs, and to a heading on it.
func checkLink(t *testing.T, link string) {
	_, at, _ := strings.Cut(strings.ReplaceAll(link, "{{ $labels.code }}", "etcd-quorum-lost"), "/blob/main/")
	page, anchor, _ := strings.Cut(at, "#")
	text := strings.ReplaceAll(strings.ToLower(read(t, "../../"+page, nil)), " ", "-")
	if anchor != "" && !strings.Contains(text, "#-"+anchor+"\n") && !strings.Contains(text, `id="`+anchor+`"`) {
		t.Errorf("%s points to a heading that does not exist", link)
	}
}

func TestIntegrationDashboardQueries(t *testing.T) {
	var board struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	read(t, "../../packaging/salvor-dashboard.json", &board)
	var rules []object
	for i, p := range board.Panels {
		rules = append(rules, object{"record": fmt.Sprint("panel", i), "expr": p.Targets[0].Expr})
	}
	if promtool(t, "check", object{"groups": []object{{"name": "all", "rules": rules}}}); len(rules) == 0 {
		t.Error("the dashboard has no panels")
	}
}
