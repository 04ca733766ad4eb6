package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/lab/labtest"
	"github.com/salvor-project/salvor/lab/state"
	"github.com/salvor-project/salvor/test/captured"
)

// fault is a failure to inject on real machines, and the diagnosis expected for it.
type fault struct {
	name      string
	breakArgs []string // arguments of `lab break`; empty if do injects the fault
	// do injects what `lab break` cannot, and runs after it. undo reverts do.
	do, undo func(*bench)
	want     rules.Code // the expected finding; also the root cause, unless cause is set
	cause    rules.Code
	subject  string // the subject of the root cause
	// also lists other findings that must be reported, whatever their cause.
	also     []rules.Code
	evidence string // text that the evidence of the finding must contain
	scenario diagnose.Scenario
	// allowed and forbidden are actions that the diagnosis must list as such.
	allowed, forbidden string
	// independent lists critical findings that may be reported without a cause.
	independent []rules.Code
	// lingering lists findings that the logs still produce for a while after the fault is healed.
	lingering []rules.Code
}

// diagnosisJSON holds the fields of `salvor diagnose -o json` that the diagnosis tests use.
type diagnosisJSON struct {
	Scenario diagnose.Scenario `json:"scenario"`
	Level    diagnose.Level    `json:"level"`
	Cause    *diagnose.Cause   `json:"cause"`
	Next     string            `json:"next"`
	Moves    cluster.Moves     `json:"moves"`
	Findings []struct {
		Code     rules.Code     `json:"code"`
		Severity rules.Severity `json:"severity"`
		Subject  string         `json:"subject"`
		Evidence []string       `json:"evidence"`
		CausedBy []rules.Code   `json:"causedBy"`
	} `json:"findings"`
	Unknown   []struct{ En string }     `json:"unknown"`
	Allowed   []struct{ Action string } `json:"allowed"`
	Forbidden []struct{ Action string } `json:"forbidden"`
}

// String lists the findings with their evidence.
func (a diagnosisJSON) String() string {
	var out strings.Builder
	fmt.Fprintf(&out, "%s %s, cause %+v, unknown %v\n", a.Scenario, a.Level, a.Cause, a.Unknown)
	for _, f := range a.Findings {
		fmt.Fprintf(&out, "  %s %s of %s, caused by %v: %.400s\n", f.Severity, f.Code, f.Subject, f.CausedBy, strings.Join(f.Evidence, "; "))
	}
	return out.String()
}

// diagnoseOnce runs diagnose and returns its result and duration.
func (b *bench) diagnoseOnce() (diagnosisJSON, time.Duration) {
	b.Helper()
	begin := time.Now()
	out, said, _ := b.try("salvor", "diagnose", "-o", "json")
	var a diagnosisJSON
	if err := json.Unmarshal([]byte(out), &a); err != nil {
		b.Fatalf("diagnose: %v\n%s%s", err, out, said)
	}
	return a, time.Since(begin)
}

// check returns an error if a is not the expected diagnosis of the fault.
func (f fault) check(a diagnosisJSON) error {
	cause := f.cause
	if cause == "" {
		cause = f.want
	}
	found := false
	for _, x := range a.Findings {
		found = found || x.Code == f.want && len(x.Evidence) > 0 && strings.Contains(strings.Join(x.Evidence, "\n"), f.evidence)
		own := x.Code == f.want || x.Code == cause || slices.Contains(f.independent, x.Code)
		if x.Severity == rules.Critical && len(x.CausedBy) == 0 && !own {
			return fmt.Errorf("unexpected critical finding %s of %s, not explained by the root cause", x.Code, x.Subject)
		}
	}
	named := func(all []struct{ Action string }, action string) bool {
		return slices.Contains(all, struct{ Action string }{action})
	}
	shows := func(c rules.Code) bool {
		for _, x := range a.Findings {
			if x.Code == c && len(x.Evidence) > 0 {
				return true
			}
		}
		return false
	}
	for _, c := range f.also {
		if !shows(c) {
			return fmt.Errorf("the additional finding %s is missing", c)
		}
	}
	switch {
	case !found:
		return fmt.Errorf("the finding %s is missing, or its evidence lacks %q", f.want, f.evidence)
	case a.Cause == nil || a.Cause.Code != cause || f.subject != "" && a.Cause.Subject != f.subject:
		return fmt.Errorf("the root cause is %+v, want %s of %s", a.Cause, cause, f.subject)
	case f.scenario != "" && a.Scenario != f.scenario:
		return fmt.Errorf("the scenario is %s, want %s", a.Scenario, f.scenario)
	case a.Level.Data != diagnose.D0 || named(a.Allowed, diagnose.ActRestore) || !named(a.Forbidden, diagnose.ActRestore):
		return fmt.Errorf("%s, allowed %v, forbidden %v: the data is intact, a restore must be forbidden", a.Level, a.Allowed, a.Forbidden)
	case f.allowed != "" && !named(a.Allowed, f.allowed):
		return fmt.Errorf("%s is not allowed: %v", f.allowed, a.Allowed)
	case f.forbidden != "" && !named(a.Forbidden, f.forbidden):
		return fmt.Errorf("%s is not forbidden: %v", f.forbidden, a.Forbidden)
	}
	return nil
}

// awaitDiagnosis runs diagnose until check accepts the result. It returns the number of runs and
// the duration of the last one.
func (b *bench) awaitDiagnosis(check func(diagnosisJSON) error) (asked int, last time.Duration) {
	b.Helper()
	var a diagnosisJSON
	err := labtest.Poller(time.Second).Poll(b.ctx, func() error {
		asked++
		a, last = b.diagnoseOnce()
		return check(a)
	})
	if err != nil {
		b.Fatalf("%v\n%s", err, a)
	}
	return asked, last
}

// healthy returns a check for a healthy cluster. It tolerates the lingering findings, and those
// caused by machines that share the disk and CPUs of one computer.
func healthy(lingering []rules.Code) func(diagnosisJSON) error {
	wantHealthy := len(lingering) == 0
	lingering = append([]rules.Code{rules.DiskSlow, rules.CPUStarved, rules.LeaderUnstable, rules.LeaseLost}, lingering...)
	return func(a diagnosisJSON) error {
		for _, f := range a.Findings {
			if f.Severity != rules.Info && len(f.CausedBy) == 0 && !slices.Contains(lingering, f.Code) {
				return fmt.Errorf("%s of %s", f.Code, f.Subject)
			}
		}
		if a.Scenario != diagnose.Healthy && wantHealthy || len(a.Unknown) > 0 {
			return fmt.Errorf("%s, unknown %v", a.Scenario, a.Unknown)
		}
		return nil
	}
}

// TestDiagnosed injects one fault after another into the same lab. Each must be reported as the
// root cause, its consequences must be attributed to it, a restore must be forbidden, and the
// findings must disappear once the fault is healed.
func TestDiagnosed(t *testing.T) {
	b := cleanLab(t)
	if b.layout == "kubeadm" {
		b.runFaults(append(staticPodFaults(b), machineFaults(b)...))
		return
	}
	b.runFaults(externalFaults(b))
}

// TestDiagnosedMore is like TestDiagnosed, for rarer or milder faults.
func TestDiagnosedMore(t *testing.T) {
	b := cleanLab(t)
	b.runFaults(rareFaults(b))
}

// runFaults runs a subtest for each fault.
func (b *bench) runFaults(faults []fault) {
	b.Helper()
	b.init()
	b.awaitDiagnosis(healthy(nil))
	b.capture(fault{})
	t := b.TB.(*testing.T)
	for _, f := range faults {
		if !t.Run(f.name, func(t *testing.T) {
			sub := *b
			sub.TB = t
			sub.runFault(f)
		}) {
			b.run("lab", "reset") // the fault may not have been healed
			b.init()
		}
	}
}

// runFault injects a fault, waits for its diagnosis, heals it, and waits for a healthy cluster.
func (b *bench) runFault(f fault) {
	b.Helper()
	begin := time.Now()
	if len(f.breakArgs) > 0 {
		b.inject(f.breakArgs[0], f.breakArgs[1:]...)
	}
	if f.do != nil {
		f.do(b)
	}
	made := time.Since(begin)
	begin = time.Now()
	asked, last := b.awaitDiagnosis(f.check)
	named := time.Since(begin)
	b.capture(f)
	begin = time.Now()
	if f.undo != nil {
		f.undo(b)
	}
	b.run("lab", "heal")
	b.awaitDiagnosis(healthy(f.lingering))
	b.Logf("injected in %.1f s, diagnosed after %.1f s (run %d, which took %.1f s), healthy again after %.1f s",
		made.Seconds(), named.Seconds(), asked, last.Seconds(), time.Since(begin).Seconds())
}

// capture saves the current facts as a fixture if SALVOR_CAPTURE is set. It takes them from
// `salvor case evidence`.
func (b *bench) capture(f fault) {
	b.Helper()
	code, cause := f.want, f.cause
	if os.Getenv("SALVOR_CAPTURE") == "" {
		return
	}
	if cause == "" {
		cause = code
	}
	var kept struct{ Dir string }
	if err := json.Unmarshal([]byte(b.run("salvor", "evidence", "-o", "json")), &kept); err != nil {
		b.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(kept.Dir, "facts.json"))
	if err != nil {
		b.Fatal(err)
	}
	var facts struct{ cluster.Facts }
	if err := json.Unmarshal(text, &facts); err != nil {
		b.Fatal(err)
	}
	if d := diagnose.Diagnose(facts.Facts); code != "" && (d.Cause == nil || d.Cause.Code != cause) {
		b.Logf("no fixture: the root cause has changed to %+v", d.Cause)
		return
	}
	captured.Keep(b.TB, captured.Fixture{Code: code, Cause: cause, Also: f.also, Facts: facts.Facts}, captured.Options{Variant: b.layout,
		Names: map[string]string{b.dir: "/home/operator", state.Dir(): "/var/lib/salvor-lab"}})
}

// webhook creates a mandatory admission webhook for pods that has no backend.
func webhook(b *bench) {
	b.workload()
	const path = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
	body := map[string]any{"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration", "metadata": map[string]any{"name": "lab"},
		"webhooks": []any{map[string]any{"name": "policy.lab.invalid", "failurePolicy": "Fail", "sideEffects": "None", "admissionReviewVersions": []string{"v1"}, "timeoutSeconds": 2,
			"clientConfig": map[string]any{"service": map[string]any{"namespace": "policy", "name": "policy-webhook", "path": "/"}},
			"rules":        []any{map[string]any{"apiGroups": []string{""}, "apiVersions": []string{"v1"}, "operations": []string{"CREATE"}, "resources": []string{"pods"}}}}}}
	if err := b.api(http.MethodPost, path, body, nil); err != nil {
		b.Fatal(err)
	}
	time.Sleep(2 * time.Second) // give the API servers time to load it
	if err := b.api(http.MethodPatch, deployment+"/web", json.RawMessage(`{"spec":{"replicas":4}}`), nil); err != nil {
		b.Fatal(err)
	}
}

func noWebhook(b *bench) {
	_ = b.api(http.MethodDelete, "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations/lab", nil, nil)
}
