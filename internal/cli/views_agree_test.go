package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/demo"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/run/action"
)

// views maps the name of each view of an incident to its text.
type views map[string]string

// words removes what only the layout of a view adds.
func words(text string) string {
	return unwrapped(strings.NewReplacer("`", "", `\`, "").Replace(text))
}

// agree checks that each of the named views has a phrase.
func (v views) agree(t *testing.T, what, phrase string, names ...string) {
	t.Helper()
	for _, name := range names {
		if !strings.Contains(words(v[name]), words(phrase)) {
			t.Errorf("%s: the %s lacks %q:\n%s", what, name, phrase, v[name])
		}
	}
}

// deny checks that no view has a phrase.
func (v views) deny(t *testing.T, what, phrase string) {
	t.Helper()
	for name, text := range v {
		if strings.Contains(words(text), phrase) {
			t.Errorf("%s: the %s has %q:\n%s", what, name, phrase, text)
		}
	}
}

// TestIntegrationEveryViewAgrees holds the diagnosis, the plan, the result, the console and the report of each
// demo scenario against the ledger and each other.
func TestIntegrationEveryViewAgrees(t *testing.T) {
	t.Parallel()
	for _, scenario := range demo.Scenarios() {
		t.Run(scenario.Name, func(t *testing.T) {
			s := newFixture(t, scenario.Name)
			s.brief = true
			c := s.console(faults{})
			v := views{"cluster page": c.Text("#headline") + c.Text("#main"), "diagnosis": s.salvor(faults{}, "diagnose").out}
			var d diagnose.Diagnosis
			check(t, json.Unmarshal([]byte(s.salvor(faults{}, "diagnose", "-o", "json").out), &d))
			v.agree(t, "cause", d.Summary.String(), "diagnosis", "cluster page")
			for _, advice := range d.FurtherAdvice() {
				v.agree(t, "advice", advice.Text.String(), "diagnosis", "cluster page")
			}
			if d.Scenario != diagnose.CertsExpired { // which no recovery repairs
				s.recoverInViews(c, v, d)
				s.checkViewsOfRecovery(t, v, d)
			}
			v.deny(t, "a count of unread facts", "facts could not be read")
			v.deny(t, "an empty count", "Only 0 of")
		})
	}
}

// recoverInViews recovers the cluster, and adds the views of that.
func (s *fixture) recoverInViews(c *webConsole, v views, d diagnose.Diagnosis) {
	v["plan"], v["result"], _ = strings.Cut(s.must(exit.OK, s.recoverArgs()...).out, "Verification PASSED")
	c.visit("cluster")
	if headline := c.Text("#headline"); strings.Contains(words(headline), words(d.Summary.String())) {
		s.t.Errorf("after the recovery, the cluster page shows the outage: %s", headline)
	}
	c.visit("cases/" + s.load().Name)
	c.WaitFor("#verdict")
	c.Eval(`document.querySelectorAll("#loss-details").forEach((e) => { e.open = true })`)
	v["case page"] = c.Text("#main")
	if green := c.Eval(`document.querySelector("#verdict.ok") !== null`) == true; green == (s.after.Newer > 0) {
		s.t.Errorf("the banner is green: %t, although %d writes are lost", green, s.after.Newer)
	}
	markdown, err := os.ReadFile(s.newestCase().Path("report.md"))
	check(s.t, err)
	v["report"] = string(markdown)
}

func (s *fixture) checkViewsOfRecovery(t *testing.T, v views, d diagnose.Diagnosis) {
	c := s.load()
	s.checkLedger()
	v.agree(t, "cause", d.Summary.String(), "plan", "report")
	v.agree(t, "outcome", "Recovered and verified.", "result", "case page", "report")
	if chosen, _ := d.Chosen(); chosen.ID != c.Plan.Source.Name() {
		t.Errorf("the diagnosis recommends %s, but the plan uses %s", chosen.ID, c.Plan.Source.Name())
	}
	v.agree(t, "source", c.Plan.Source.Name(), "plan", "case page", "report")
	if lost := s.after.Newer; lost > 0 {
		v.agree(t, "loss", fmt.Sprintf("at least %d revision", lost), "diagnosis", "cluster page", "plan", "case page", "report")
		v.agree(t, "loss", "Acknowledged writes were lost", "result", "case page", "report")
		v.deny(t, "loss", "Nothing is lost")
	} else {
		v.deny(t, "loss", "LOSS:")
	}
	if c.Plan.HasStep(action.KindDefragment) {
		v.agree(t, "advice", "compact, defragment", "diagnosis", "cluster page")
		v.deny(t, "advice", "full of live data")
	}
	if d.HasQuorum() {
		v.deny(t, "quorum", "had quorum again")
	}
	if d.Scenario == diagnose.AllLost {
		v.deny(t, "old data", "were renamed")
	}
	s.checkDurations(t, v, c)
}

// checkDurations checks that the report has one length of the outage, and that the journal bears it out, and that
// the case page has the same phases.
func (s *fixture) checkDurations(t *testing.T, v views, c casefile.Case) {
	outage := regexp.MustCompile(`The outage lasted at least (.+?), from .+? to ([\d-]+ [\d:]+)`).FindStringSubmatch(v["report"])
	if wasDown := !c.Diagnosis.HasQuorum() || c.Diagnosis.Scenario == diagnose.NoSpace; (outage != nil) != wasDown {
		t.Errorf("the report has the outage %q, want one: %t", outage, wasDown)
	} else if wasDown {
		v.agree(t, "outage", "≥ "+outage[1], "report")
		for _, e := range c.Journal {
			restoresService := e.Step.Kind() == action.KindStartMember || e.Step.Kind() == action.KindDisarmAlarm
			if at := e.At.UTC().Format(time.DateTime); restoresService && e.Event == casefile.EventStarted {
				if outage[2] < at {
					t.Errorf("the outage ends at %s, but step %s began at %s", outage[2], e.Step, at)
				}
				break
			}
		}
	}
	for _, phase := range report.TimelineOf(*c.Plan, c.Journal, c.Verdict.At).Phases {
		v.agree(t, "phase", phase.Title.String(), "case page", "report")
	}
}
