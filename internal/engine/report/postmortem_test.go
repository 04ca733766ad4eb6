package report

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// completed returns a case in which all steps of p ran and passed verification.
func completed(c casefile.Case, p plan.Plan, at time.Time) casefile.Case {
	j := journal{plan: p, at: at}
	j.accept("")
	j.begin("maria@bastion")
	j.steps(0, len(p.Steps))
	j.end("")
	c.Name, c.Plan, c.Journal, c.Verdict = p.Case, &p, j.entries, passedVerdict(j.at.Add(time.Second))
	return c
}

// longOutage returns a case whose members exited hours before the diagnosis.
func longOutage() casefile.Case {
	c := majorityPassed()
	for i := 1; i < 3; i++ {
		h := &c.Facts.Hosts[i]
		end := cluster.RunEnd{Exit: 1, Ended: caseTime(-3*time.Hour + time.Duration(i-1)*time.Minute)}
		h.Node.Units = cluster.Is([]cluster.Run{{Member: h.Name, Last: cluster.Is(end)}})
	}
	return c
}

func taskCase(task plan.Task, a action.Action) casefile.Case {
	return completed(casefile.Case{}, plan.Plan{Task: task, Case: "a-case", Config: prodConfig(), Loss: noLoss(), Steps: plan.OneAfterAnother("cp-1", a)}, caseTime(0))
}

// apiRepair returns a case in which only the API servers were down.
func apiRepair() casefile.Case {
	c := casefile.Case{Facts: &stories.Serving().Facts}
	c.Diagnosis = new(diagnose.Diagnose(*c.Facts))
	c.Diagnosis.Level.Availability, c.Diagnosis.Scenario = diagnose.T3, diagnose.Degraded
	steps := plan.OneAfterAnother("m1", action.AwaitQuorum{}, action.AwaitAPI{})
	return completed(c, plan.Plan{Task: plan.TaskRepair, Case: "a-case", Config: c.Facts.Config, Loss: noLoss(), Steps: steps}, c.Facts.At.Add(time.Second))
}

func TestReportAfterCleanup(t *testing.T) {
	c, cleanup := majorityPassed(), taskCase("", action.Discard{})
	cleanup.Plan.Undoes = c.Name
	text := string(render(t, Report(c, Options{}, cleanup).Markdown))
	if !strings.Contains(text, "has deleted the old data dirs") || strings.Contains(text, "were renamed") || strings.Contains(text, "salvor case cleanup") {
		t.Errorf("want only the deletion of the old data dirs in\n%s", text)
	}
}

func TestOutageLastsUntilAResumedRunStartsTheMembers(t *testing.T) {
	c := majorityPassed()
	start := slices.IndexFunc(c.Plan.Steps, func(s plan.Step) bool { return s.Action.Kind() == action.KindStartMember })
	j := journal{plan: *c.Plan, at: caseTime(40 * time.Second)}
	j.begin("maria@bastion")
	j.steps(0, start+1)
	j.at = caseTime(time.Hour)
	j.begin("li@bastion")
	j.steps(start+1, len(c.Plan.Steps))
	c.Journal = j.entries
	if text := string(render(t, Report(c, Options{}).Markdown)); !strings.Contains(text, "The outage lasted at least 1 h") {
		t.Errorf("want an outage of an hour in\n%s", text)
	}
	for _, phase := range TimelineOf(*c.Plan, c.Journal, time.Time{}).Phases {
		if phase.Duration() > time.Minute {
			t.Errorf("%s took %s, which includes the pause", phase.Title, phase.Duration())
		}
	}
}

func TestOutageEndsWhenAQuorumHasStarted(t *testing.T) {
	c := majorityPassed()
	var started []time.Time
	for _, e := range c.Journal {
		if e.Event == casefile.EventDone && e.Step.Kind() == action.KindStartMember {
			started = append(started, e.At)
		}
	}
	c.Plan.Steps = slices.DeleteFunc(c.Plan.Steps, func(s plan.Step) bool { return s.Action.Kind() == action.KindAwaitAPI })
	if got := Report(c, Options{}).Incident.OutageEnd; len(started) != 3 || !got.Equal(started[1]) {
		t.Errorf("got the end %s, want the second of %v", got, started)
	}
}

func TestHealthyClusterHasSomethingToDoBesideAPlan(t *testing.T) {
	c := majorityPassed()
	c.Diagnosis = new(diagnose.Diagnose(stories.Serving().Facts))
	text := string(render(t, Report(c, Options{}).Markdown))
	if summary := c.Diagnosis.Summary.String(); !strings.Contains(summary, "nothing to recover") || strings.Contains(text, summary) {
		t.Errorf("want the report without %q:\n%s", summary, text)
	}
}

type wordingCase struct {
	c casefile.Case
	// phrases must be in the report, or must not if they start with "!".
	phrases []string
}

func wordingCases() map[string]wordingCase {
	skewed, healthy, unwatched, rollback := longOutage(), allLost(), majorityPassed(), majorityPassed()
	skewed.Diagnosis.Findings = append(skewed.Diagnosis.Findings, rules.Finding{Code: rules.ClockSkew})
	healthy.Diagnosis.Scenario, healthy.Diagnosis.Level.Availability = diagnose.Healthy, diagnose.T0
	j := journal{plan: *unwatched.Plan, at: caseTime(40 * time.Second)}
	j.begin("maria@bastion")
	j.steps(0, 18) // the members are started
	j.at = caseTime(5 * time.Hour)
	j.begin("li@bastion")
	j.steps(18, 20)
	unwatched.Journal, unwatched.Verdict = j.entries, nil
	rollback.Plan.Undoes, rollback.Verdict = "earlier", nil
	shutdown := taskCase(plan.TaskPowerOff, action.StopMember{Member: "cp-1"})
	shutdown.Journal, shutdown.Verdict = shutdown.Journal[:3], nil
	undelete := action.MakeObjects{Work: worklist.Work{Objects: []worklist.Item{{Ref: worklist.Ref{Name: "settings"}}}}}
	replaced, unreachable := allLost(), certsExpired()
	replaced.Diagnosis.Findings = append(replaced.Diagnosis.Findings, rules.Finding{Code: rules.ClusterReplaced})
	unreachable.Diagnosis.Scenario, unreachable.Diagnosis.Level.Availability = diagnose.Unreachable, diagnose.T3
	velero, veleroRollback := taskCase(plan.TaskVelero, action.EditObjects{}), taskCase(plan.TaskVelero, action.EditObjects{})
	velero.Journal[3].Event, velero.Verdict = casefile.EventFailed, nil
	veleroRollback.Plan.Undoes = "earlier"
	nothingMoved := allLost()
	for i, e := range nothingMoved.Journal {
		if e.Event == casefile.EventDone && e.Step.Kind() == action.KindSetAside {
			nothingMoved.Journal[i].Result = []byte(`{"note": "nothing there"}`)
		}
	}
	return map[string]wordingCase{
		"nothing moved": {nothingMoved, []string{"left on the hosts", "!were renamed", "!need the old data dirs"}},
		"API repair":    {apiRepair(), []string{"etcd had quorum, but", "The first API server was ready", "!had quorum again"}},
		"replaced":      {replaced, []string{"taken the place of", "!could not create", "!()"}},
		"unreachable":   {unreachable, []string{"Too little could be observed", "!could not create"}},
		"velero":        {velero, []string{"velero restore describe", "!salvor case rollback", "!can be resumed"}},
		"undo velero":   {veleroRollback, []string{"does not remove", "!Restore with Velero"}},
		"long":          {longOutage(), []string{"at least 2 h 59 min", "3 h before the diagnosis", "Last exit of member cp-2", "MISSED if counted from the first evidence"}},
		"skewed":        {skewed, []string{"began at an unknown time", "!Last exit", "met if counted from the diagnosis."}},
		"healthy":       {healthy, []string{"found no failure", "at least 6.4 s", "The plan stopped etcd", "!unknown time"}},
		"unwatched":     {unwatched, []string{"at least 46 s", "The result is not verified"}},
		"failed":        {failedCase(), []string{"does not record a verified recovery", "If it completes", "!were renamed"}},
		"diagnosis":     {certsExpired(), []string{"15 min 2 s before the diagnosis", "`salvor cluster certs`", "!lasted"}},
		"rollback":      {rollback, []string{"case `earlier`", "!utage", "!Root cause", "!Prevention"}},
		"shutdown":      {shutdown, []string{"salvor cluster power on", "!resume", "!rollback"}},
		"undelete":      {taskCase(plan.TaskUndelete, undelete), []string{"settings`", "audit log", "!utage", "does not measure other losses", "!not reached"}},
		"certificates":  {taskCase(plan.TaskCertificates, action.RenewCertificates{}), []string{"replaced files", "!utage", "!data dirs", "!Incident"}},
	}
}

func TestReportClaimsOnlyWhatTheCaseShows(t *testing.T) {
	for name, c := range wordingCases() {
		text := string(render(t, Report(c.c, Options{}).Markdown))
		for _, p := range c.phrases {
			if phrase, absent := strings.CutPrefix(p, "!"); strings.Contains(text, phrase) == absent {
				t.Errorf("%s: want %q in\n%s", name, p, text)
			}
		}
	}
}

func sectionOf(d Document, id string) Section {
	if i := slices.IndexFunc(d.Sections, func(s Section) bool { return s.ID == id }); i >= 0 {
		return d.Sections[i]
	}
	return Section{}
}

func TestRootCauseHasNoInstructions(t *testing.T) {
	instruction := regexp.MustCompile("(?im)`(salvor|kill|etcdctl|kubectl) |\\byou\\b|(^|[.;:] |, (so|then|or) )" +
		`(run|check|do not|never|fix|start|stop|restart|renew|remove|restore|rebuild|replace|look|wait|set|use|pass|add|copy|free|upgrade|try) `)
	for _, code := range rules.Codes() {
		if title := (Options{}).text(code.Title()); instruction.MatchString(title) {
			t.Errorf("the title of %s is an instruction: %s", code, title)
		}
	}
	for name, f := range everyIncident(t) {
		d := diagnose.Diagnose(f)
		var lines []string
		for _, b := range sectionOf(Report(casefile.Case{Facts: &f, Diagnosis: &d}, Options{}), "cause").Blocks {
			lines = append(append(lines, b.Text), b.Items...)
		}
		text := strings.Join(lines, "\n")
		if found := instruction.FindString(text); found != "" || (text == "") != (d.Scenario == diagnose.Healthy) {
			t.Errorf("%s: want a root cause without instructions such as %q, got:\n%s", name, found, text)
		}
	}
}

func TestChartStaysLegible(t *testing.T) {
	large, instant := *majorityPassed().Plan, majorityPassed()
	for i := range 500 {
		large.Steps = append(large.Steps, plan.OneAfterAnother(fmt.Sprint("worker-", i), action.StartKubelet{})...)
	}
	for i := range instant.Journal {
		instant.Journal[i].At = caseTime(0)
	}
	for name, c := range map[string]casefile.Case{"long": longOutage(), "resumed": resumed(), "instant": instant, "large": completed(longOutage(), large, caseTime(time.Minute))} {
		got := sectionOf(Report(c, Options{}), "timeline").Chart
		for _, s := range got.Intervals {
			if s.Width < minInterval {
				t.Errorf("%s: milestones are %s%% apart, want at least %s%%", name, s.Width, minInterval)
			}
		}
		var right percent
		for _, s := range got.Bars {
			if right = max(right, s.Right()); !(s.X >= 0 && right <= 100.01) {
				t.Errorf("%s: %+v is outside the chart", name, s)
			}
		}
		if len(got.Hosts) > maxLanes || name != "instant" && right < 99 {
			t.Errorf("%s: %d lanes reach %s%%, want at most %d over the full width", name, len(got.Hosts), right, maxLanes)
		}
	}
}
