package cli

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/cli/command"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/demo"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/test/sample"
)

// views maps the name of each view of an incident to its text.
type views map[string]string

// words removes what only the layout of a view adds.
func words(text string) string {
	return unwrapped(strings.NewReplacer("`", "", `\`, "").Replace(text))
}

// agree checks that each of the named views has a phrase.
func (v views) agree(t testing.TB, what, phrase string, names ...string) {
	t.Helper()
	for _, name := range names {
		if !strings.Contains(words(v[name]), words(phrase)) {
			t.Errorf("%s: the %s lacks %q:\n%s", what, name, phrase, v[name])
		}
	}
}

// deny checks that no view has a phrase.
func (v views) deny(t testing.TB, what, phrase string) {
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
		if !sample.Exhaustive() && !slices.Contains([]string{"member-lost", "majority-lost", "certs-expired"}, scenario.Name) {
			continue // these three and the vault's are one of each kind: a live repair, a rebuild, a renewal and a restore
		}
		t.Run(scenario.Name, func(t *testing.T) {
			s := newFixture(t, scenario.Name)
			s.brief = true
			c := s.console(faults{})
			v, d := s.diagnoseInViews(c)
			if want := command.DemoExpectations()[scenario.Name]; d.Scenario != want.Scenario {
				t.Errorf("got the scenario %s, want %s", d.Scenario, want.Scenario)
			}
			s.recoverInViews(c, v, d, s.recoverArgs()...)
			s.checkLedger()
			v.checkLoss(t, s.after.Newer)
			v.checkEvents(t, s.load(), d)
			v.checkPhases(t, s.load())
			s.checkOutage(v)
			if d.Scenario != diagnose.CertsExpired { // a renewal has no source
				s.checkSource(v, d)
			}
		})
	}
	t.Run("all-lost with a vault", testViewsOfAVault)
}

// testViewsOfAVault uses the console's demo, whose source is a backup with the shipped log.
func testViewsOfAVault(t *testing.T) {
	t.Parallel()
	s := &fixture{t: t, dir: t.TempDir(), brief: true}
	c := startWebCommand(t, faults{}, "demo", "--console", "--scenario", "all-lost", "--objects", "100", "--dir", s.dir)
	v, d := s.diagnoseInViews(c)
	s.recoverInViews(c, v, d, "recover", "--accept-loss", "unknown")
	s.checkSource(v, d)
	v.deny(t, "source", s.load().Plan.Source.ID) // the path of the fetched copy
	v.checkEvents(t, s.load(), d)
	s.checkReplayedLoss(v, d)
}

// checkReplayedLoss checks that the loss is unknown until the log is replayed, and then has one figure. That is a
// lower bound, because Salvor may not have seen the last writes.
func (s *fixture) checkReplayedLoss(v views, d diagnose.Diagnosis) {
	c, acks := s.load(), readAcks(s.t, s.path("cluster", "ledger.jsonl"))
	highest := slices.MaxFunc(acks, func(a, b ack) int { return cmp.Compare(a.Revision, b.Revision) }).Revision
	for _, source := range slices.Concat(d.Candidates, c.Diagnosis.Candidates) {
		if said, lost := source.Loss.Revisions.Value, max(0, highest-source.Revision.Value); said > lost {
			s.t.Errorf("%s is said to lose at least %d revisions, but the ledger has %d", source.Name(), said, lost)
		}
	}
	if highest > c.Plan.Source.Revision.Value {
		v.deny(s.t, "loss", "Nothing is lost")
	}

	v.agree(s.t, "loss", "intact · loss unknown", "diagnosis", "cluster page")
	v.agree(s.t, "loss", "The amount of data lost is unknown", "cluster page")
	figure := "No data loss was detected, but it cannot be ruled out"
	if said := c.Plan.Loss.Revisions.Value; said > 0 {
		figure = fmt.Sprintf("LOSS: at least %d revision", said)
	}
	v.agree(s.t, "loss", figure, "plan", "case page", "report", "console's report")
	if lost := max(0, highest-c.Plan.Source.Revision.Value); c.Plan.Loss.Revisions.Value > lost {
		s.t.Errorf("the plan says %q, but the ledger has %d", figure, lost)
	}
}

// diagnoseInViews returns the views of the broken cluster, and checks their cause and advice.
func (s *fixture) diagnoseInViews(c *webConsole) (v views, d diagnose.Diagnosis) {
	c.WaitFor("#headline")
	v = views{"cluster page": c.Text("#main"), "diagnosis": s.salvor(faults{}, "diagnose").out}
	check(s.t, json.Unmarshal([]byte(s.salvor(faults{}, "diagnose", "-o", "json").out), &d))
	v.agree(s.t, "cause", d.Summary.String(), "diagnosis", "cluster page")
	v.agree(s.t, "next step", "salvor "+d.Step.Salvor.Words()[0], "diagnosis", "cluster page")
	for _, advice := range d.FurtherAdvice() {
		v.agree(s.t, "advice", advice.Text.String(), "diagnosis", "cluster page")
	}
	return v, d
}

// recoverInViews recovers the cluster, and adds the views of that.
func (s *fixture) recoverInViews(c *webConsole, v views, d diagnose.Diagnosis, args ...string) {
	v["plan"], v["result"], _ = strings.Cut(s.must(exit.OK, args...).out, "Verification PASSED")
	c.visit("cluster")
	if headline := c.Text("#headline"); strings.Contains(words(headline), words(d.Summary.String())) {
		s.t.Errorf("after the recovery, the cluster page shows the outage: %s", headline)
	}
	c.visit("cases/" + s.load().Name)
	c.WaitFor("#verdict")
	c.Eval(`document.querySelectorAll("#loss-details").forEach((e) => { e.open = true })`)
	v["case page"] = c.Text("#main")
	v["banner's color"] = fmt.Sprint(c.Eval(`document.querySelector("#verdict").className`))
	v["console's report"] = c.downloadReport()
	markdown, err := os.ReadFile(s.newestCase().Path("report.md"))
	check(s.t, err)
	v["report"] = string(markdown)
}

// checkLoss compares the views with the number of acknowledged writes that are missing.
func (v views) checkLoss(t testing.TB, lost int) {
	if lost == 0 {
		v.agree(t, "loss", "banner ok", "banner's color")
		v.deny(t, "loss", "LOSS:")
		v.deny(t, "loss", "writes were lost")
		return
	}
	v.agree(t, "loss", "banner warning", "banner's color")
	v.agree(t, "loss", fmt.Sprintf("at least %d revision", lost), "diagnosis", "cluster page", "plan", "case page", "report", "console's report")
	v.agree(t, "loss", "Acknowledged writes were lost", "result", "case page", "report", "console's report")
	v.deny(t, "loss", "Nothing is lost")
}

// checkEvents checks the cause and the outcome, and that no view has an event that did not happen.
func (v views) checkEvents(t testing.TB, c casefile.Case, d diagnose.Diagnosis) {
	v.agree(t, "cause", d.Summary.String(), "plan")
	v.agree(t, "cause", d.Summary.String(), "report")
	if c.Plan.Task == "" {
		v.agree(t, "outcome", "Recovered and verified.", "result", "case page", "report", "console's report")
	}
	v.deny(t, "a count of unread facts", "facts could not be read")
	v.deny(t, "an empty count", "Only 0 of")
	if c.Plan.HasStep(action.KindDefragment) {
		v.agree(t, "advice", "compact, defragment", "diagnosis", "cluster page")
		v.deny(t, "advice", "full of live data")
	}
	if d.HasQuorum() {
		v.deny(t, "quorum", "had quorum again")
	}
	if d.Scenario == diagnose.AllLost {
		v.deny(t, "old data", "were renamed")
		v.deny(t, "old data", "the old ones are kept")
	}
}

// checkPhases checks that the views have the same phases, and that the console has the journal's durations.
func (v views) checkPhases(t testing.TB, c casefile.Case) {
	for _, phase := range report.TimelineOf(*c.Plan, c.Journal, time.Time{}).Phases {
		v.agree(t, "phase", phase.Title.String(), "case page", "report")
		v.agree(t, "phase", fmt.Sprintf("%s · %d/%d", page.Duration(phase.Duration()), phase.Done, len(phase.Steps)), "case page")
	}
}

// checkSource checks that the recommended source was used, and has one name.
func (s *fixture) checkSource(v views, d diagnose.Diagnosis) {
	source := s.load().Plan.Source
	if chosen, _ := d.Chosen(); chosen.ID != source.Name() {
		s.t.Errorf("the diagnosis recommends %s, but the plan uses %s", chosen.ID, source.Name())
	}
	if want := s.after.Survivor; want != "" && source.Member != want && source.DB != want {
		s.t.Errorf("the source is %s, but %s had all the data", source.Name(), want)
	}
	v.agree(s.t, "source", source.Name(), "plan", "case page", "report", "console's report")
	if source.Kind != selection.FromQuorum && source.Kind != selection.FromDisks { // these need no choice
		v.agree(s.t, "source", source.Name(), "diagnosis", "cluster page")
	}
}

// ack is an acknowledged write in a ledger.
type ack struct {
	Op       string
	Revision int64
	At       time.Time
}

func readAcks(t testing.TB, ledger string) (all []ack) {
	text, err := os.ReadFile(ledger)
	check(t, err)
	for line := range bytes.Lines(text) {
		var a ack
		if json.Unmarshal(line, &a) == nil && a.Op == "ack" { // the last line may be incomplete
			all = append(all, a)
		}
	}
	return all
}

// checkOutage checks that the reports have an outage exactly if the ledger has one, with one length, which the
// writer's pause bears out.
func (s *fixture) checkOutage(v views) {
	c, acks := s.load(), readAcks(s.t, s.cluster.LedgerPath())
	next := slices.IndexFunc(acks, func(a ack) bool { return a.At.After(c.Diagnosis.At) })
	paused, resumed := acks[next-1].At, acks[next].At
	repair := slices.IndexFunc(c.Journal, func(e casefile.Entry) bool {
		return endsOutage(e.Step)
	})
	outage := regexp.MustCompile(`The outage lasted about (.+?), from ([\d-]+ [\d:]+) UTC to ([\d-]+ [\d:]+)`).FindStringSubmatch(v["report"])
	if wasDown := resumed.After(c.Journal[repair].At); (outage != nil) != wasDown {
		s.t.Fatalf("the report has the outage %q, but writes paused from %s to %s", outage, paused, resumed)
	} else if !wasDown {
		return
	}
	v.agree(s.t, "outage", outage[0], "console's report")
	v.agree(s.t, "outage", "≈ "+outage[1], "report", "console's report")
	length, err := time.ParseDuration(strings.NewReplacer(" ", "", "min", "m").Replace(outage[1]))
	check(s.t, err)
	if want := paused.UTC().Format(time.DateTime); outage[2] != want {
		s.t.Errorf("the outage begins at %s, but the last write was at %s", outage[2], want)
	}
	decisive := decisiveRepair(c)
	if began := decisive.Started.UTC().Format(time.DateTime); outage[3] < began {
		s.t.Errorf("the outage ends at %s, but step %s began at %s", outage[3], decisive.Step, began)
	}
	if resumed.Before(decisive.Started) {
		s.t.Errorf("writes resumed at %s, before step %s began at %s", resumed, decisive.Step, decisive.Started)
	}
	const rounding = time.Second / 2
	if seen := decisive.Started.Sub(paused); length+rounding < seen {
		s.t.Errorf("the outage is said to have lasted %s, but the ledger has no write for %s", length, seen)
	}
	back := resumed // a client can write before the step that lets it has returned
	for _, e := range c.Journal {
		if endsOutage(e.Step) && e.At.After(back) {
			back = e.At
		}
	}
	if limit := back.Sub(paused); c.Plan.Task == "" && length > limit+rounding {
		s.t.Errorf("the outage is said to have lasted %s, but writes paused for %s, and the repair took until %s", length, resumed.Sub(paused), back)
	}
}

func endsOutage(step plan.StepID) bool {
	return slices.Contains([]action.Kind{action.KindStartMember, action.KindDisarmAlarm, action.KindRenewCertificates}, step.Kind())
}

// decisiveRepair returns the step before which the three members of a demo cannot accept a write.
func decisiveRepair(c casefile.Case) report.Attempt {
	repairs := slices.DeleteFunc(report.Report(c, report.Options{}).Runs[0].Attempts, func(a report.Attempt) bool {
		return a.Result != report.ResultDone || !endsOutage(a.Step)
	})
	slices.SortFunc(repairs, func(a, b report.Attempt) int { return a.Started.Compare(b.Started) })
	if c.Plan.ServesFirst() || c.Plan.Task != "" {
		return repairs[0]
	}
	return repairs[max(0, len(repairs)-2)] // a quorum does not need the last member
}
