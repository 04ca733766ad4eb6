package workflow

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func TestOutcomeSuggestsRollbackLast(t *testing.T) {
	for check, want := range map[string]string{
		"one-leader": "salvor verify, salvor rollback", "pods": "salvor verify", "steps": "salvor resume",
		"hash-equal": "salvor diagnose, salvor rollback", "cluster-id": "salvor diagnose, salvor rollback", "content": "salvor diagnose, salvor rollback",
	} {
		err := Outcome(casefile.Directory{Dir: "/case"}, plan.Plan{}, casefile.Verdict{Checks: []casefile.Check{{Name: check, Result: casefile.Failed}}})
		var advised interface{ Hint() i18n.Text }
		if !errors.As(err, &advised) {
			t.Fatalf("%s failed: no hint in %v", check, err)
		}
		if got := strings.Join(regexp.MustCompile(`salvor \w+`).FindAllString(advised.Hint().String(), -1), ", "); got != want {
			t.Errorf("%s failed: got the commands %s, want %s", check, got, want)
		}
	}
}
