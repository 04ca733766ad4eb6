package diagnose_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// TestAnswersChangeOnlyOnPurpose compares the whole diagnosis of every known incident with a golden
// file. Other tests check that a finding is present. This one also notices extra findings, changed
// values and changed advice.
func TestAnswersChangeOnlyOnPurpose(t *testing.T) {
	const golden = "testdata/answers.golden"
	var got []string
	for _, x := range worlds(t) {
		name, _, _ := strings.Cut(x.name, "/") // a new fixture renumbers the others
		d := diagnose.Diagnose(x.build().Facts)
		got = append(got, name+": "+answer(d, x.code))
		checkNoEventIsInvented(t, x.name, d)
	}
	slices.Sort(got)
	if *update {
		if err := os.WriteFile(golden, []byte(strings.Join(got, "\n")), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), strings.Join(got, "\n")); diff != "" {
		t.Errorf("if this change is intended, run: go test ./internal/engine/diagnose -run TestAnswers -update\n%s", diff)
	}
}

// checkNoEventIsInvented checks that a diagnosis names none of the events that its facts cannot tell apart, and
// does not repeat itself.
func checkNoEventIsInvented(t *testing.T, name string, d diagnose.Diagnosis) {
	text, err := json.Marshal(d)
	if err != nil {
		t.Fatal(err)
	}
	for _, phrase := range []string{"its old token", "bootstrapped again", "entries between them", "has no db: the data dir has no db"} {
		if strings.Contains(string(text), phrase) {
			t.Errorf("%s: the diagnosis says %q, want only what was observed", name, phrase)
		}
	}
}

// answer formats a diagnosis without its message texts, and with the evidence for one finding.
func answer(d diagnose.Diagnosis, shown rules.Code) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s, %s, highest %d, %d unknown, %d unjudged, next %q\n ", d.Level, d.Scenario, d.Summary.Key, d.HighestRevision.Value, len(d.Unknown), len(d.Unjudged), d.Next)
	for _, m := range d.Members {
		fmt.Fprintf(&b, " %s", m.State)
	}
	for _, a := range d.Allowed {
		fmt.Fprintf(&b, " +%s", a.Action)
	}
	for _, a := range d.Forbidden {
		fmt.Fprintf(&b, " -%s", a.Action)
	}
	for _, c := range d.Candidates {
		fmt.Fprintf(&b, "\n  from %s %s at %d, %s, loses %d, proven %v, %s", c.ID, c.Member, c.Revision.Value, c.Integrity, c.Loss.Revisions.Value, c.Loss.Proven, c.Why.Key)
	}
	for _, f := range d.Findings {
		fmt.Fprintf(&b, "\n  %s %s %s %s %v", f.Severity, f.Code, f.Subject, f.Confidence, f.CausedBy)
		if f.Code == shown {
			fmt.Fprintf(&b, " %.100q\n    %.200q", f.Text.Args[1:], slices.Concat(f.Evidence, f.Against))
		}
	}
	return b.String() + "\n"
}
