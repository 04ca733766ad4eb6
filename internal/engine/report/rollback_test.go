package report

import (
	"bytes"
	"encoding/json"
	"errors"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func followUpOf(c casefile.Case, a action.Action) casefile.Case {
	return completed(casefile.Case{}, plan.Plan{Case: c.Name + "-rollback-1", Undoes: c.Name, Steps: plan.OneAfterAnother("cp-1", a)}, caseTime(time.Hour))
}

func storeCase(t *testing.T, parent string, c casefile.Case) casefile.Directory {
	t.Helper()
	dir, err := casefile.Create(parent, c.Name)
	var lines bytes.Buffer
	for _, e := range c.Journal {
		err = errors.Join(err, json.NewEncoder(&lines).Encode(e))
	}
	for name, doc := range map[string]any{casefile.FactsFile: c.Facts, casefile.DiagnosisFile: c.Diagnosis, casefile.PlanFile: c.Plan, casefile.VerdictFile: c.Verdict} {
		if !reflect.ValueOf(doc).IsNil() {
			err = errors.Join(err, dir.Write(name, doc))
		}
	}
	if err := errors.Join(err, dir.WriteBytes(casefile.JournalFile, lines.Bytes())); err != nil {
		t.Fatal(err)
	}
	if _, err := dir.Load(); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestReportOfARolledBackCase(t *testing.T) {
	for _, c := range []casefile.Case{majorityPassed(), failedCase()} {
		parent, rollback := t.TempDir(), followUpOf(c, action.StopMember{Member: "cp-1"})
		storeCase(t, parent, rollback)
		d := Report(c, Options{}, Related(filepath.Join(parent, c.Name))...)
		if d.RolledBackBy != rollback.Name || d.Outcome != OutcomeOf(c) {
			t.Errorf("got outcome %s, rolled back by %q; want %s and %q", d.Outcome, d.RolledBackBy, OutcomeOf(c), rollback.Name)
		}
		text := string(render(t, d.Markdown))
		for phrase, want := range map[string]bool{"! This case was rolled back": true, rollback.Name: true, "The rollback ended": true,
			"salvor case resume": false, "salvor case cleanup": false, "salvor case rollback": false} {
			if strings.Contains(text, phrase) != want {
				t.Errorf("want contains(%q) = %t in\n%s", phrase, want, text)
			}
		}
	}
}

func TestOnlyAFinishedRollbackOfTheCaseCounts(t *testing.T) {
	c := majorityPassed()
	unfinished := followUpOf(c, action.StopMember{})
	unfinished.Journal = unfinished.Journal[:3]
	d := Report(c, Options{}, casefile.Case{}, unfinished, followUpOf(c, action.Discard{}), followUpOf(allLost(), action.StopMember{}))
	if d.RolledBackBy != "" {
		t.Errorf("RolledBackBy = %q, want none", d.RolledBackBy)
	}
}
