package verify

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/repair/appcheck"
)

// verifierAfterRun returns a verifier for a run of one action on hosts a, b, …, plus an unrelated
// failed step. Each outcome is either a JSON result or an error message.
func verifierAfterRun(a action.Action, outcomes ...string) verifier {
	var v verifier
	v.Plan.Steps = []plan.Step{{ID: "other", Action: action.Wake{}}}
	for i, o := range outcomes {
		s := plan.Step{ID: plan.StepID(rune('a' + i)), Host: string(rune('a' + i)), Action: a}
		v.Plan.Steps = append(v.Plan.Steps, s)
		if json.Valid([]byte(o)) {
			v.Journal = append(v.Journal, casefile.Entry{Step: s.ID, Event: casefile.EventDone, Result: []byte(o)})
			continue
		}
		v.Journal = append(v.Journal, casefile.Entry{Step: s.ID, Event: casefile.EventFailed, Error: "an earlier attempt"},
			casefile.Entry{Step: s.ID, Event: casefile.EventFailed, Error: o}, casefile.Entry{Step: s.ID, Event: casefile.EventStarted})
	}
	v.Journal = append(v.Journal, casefile.Entry{Step: "other", Event: casefile.EventFailed, Error: "something else"})
	return v
}

// resultOf returns NotApplicable also for an optional check that could not be made, because neither fails a verdict.
func resultOf(c casefile.Check) casefile.CheckResult {
	if c.Optional && c.Result == casefile.NotKnown {
		return casefile.NotApplicable
	}
	return c.Result
}

func wantCheck(t *testing.T, got casefile.Check, want casefile.CheckResult, says string) {
	t.Helper()
	if resultOf(got) != want || !strings.Contains(got.Text.String(), says) {
		t.Errorf("%s is %s: %s\nwant %s with %q", got.Name, got.Result, got.Text, want, says)
	}
}

func TestDataPlaneCheck(t *testing.T) {
	const whole, untried = `{"dns":"10.96.0.10","ingress":"shop.example"}`, `{"untried":"it has no image"}`
	for _, c := range []struct {
		task     plan.Task
		outcomes []string
		want     casefile.CheckResult
		says     string
	}{
		{"", []string{whole, `{"ingressNamespace":"edge"}`}, hasPassed, "Not tested: the ingress, which rejects plain HTTP requests from b."},
		{"", []string{whole, whole}, hasPassed, "Service → DNS → Ingress works from a, b."},
		{"", []string{`{"dns":"10.96.0.10"}`}, hasPassed, "Service → DNS works from a."},
		{"", []string{`{"restarted":["kube-proxy"]}`, untried}, hasPassed, "Service works from a. Restarted: kube-proxy. Not tested: b: it has no image."},
		{"", []string{whole, "stuck at proxy"}, casefile.Failed, "on b: stuck at proxy"},
		{"", []string{untried}, casefile.NotApplicable, "a: it has no image"},
		{plan.TaskCanary, []string{untried}, casefile.NotKnown, "a: it has no image"}, // the canary was the whole task
	} {
		v := verifierAfterRun(action.WalkCanary{}, c.outcomes...)
		v.Plan.Task = c.task
		wantCheck(t, v.dataPlane(t.Context()), c.want, c.says)
	}
}

func TestHooksCheckReportsError(t *testing.T) {
	wantCheck(t, verifierAfterRun(action.RunHook{}, "{}", "{}").hooks(t.Context()), hasPassed, "")
	wantCheck(t, verifierAfterRun(action.RunHook{}, "{}", "exit status 3").hooks(t.Context()), casefile.NotKnown, "exit status 3")
}

func TestFinishedRequiresEveryStep(t *testing.T) {
	v := verifierAfterRun(action.Wake{}, "{}", "no route")
	wantCheck(t, v.finished(t.Context()), casefile.NotKnown, "something else")
	v.Plan.Steps = v.Plan.Steps[1:]
	wantCheck(t, v.finished(t.Context()), casefile.NotKnown, "no route")
	v.Plan.Steps = v.Plan.Steps[:1]
	wantCheck(t, v.finished(t.Context()), hasPassed, "")
}

func TestEachApplicationHasItsCheck(t *testing.T) {
	got := ApplicationChecks([]appcheck.Result{{Name: "shop", Well: true}, {Name: "ledger", Said: []string{"db-0: refused"}}})
	wantCheck(t, got[0], hasPassed, "shop")
	wantCheck(t, got[1], casefile.Failed, "db-0: refused")
}

// hasPassed is the result of a check that has passed.
var hasPassed = verdict.Pass[verdict.Plain](verdict.Read("test", nil))
