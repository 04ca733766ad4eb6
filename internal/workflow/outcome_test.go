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
		"one-leader": "salvor cluster verify, salvor case rollback", "pods": "salvor cluster verify", "steps": "salvor case resume",
		"hash-equal": "salvor diagnose, salvor case rollback", "cluster-id": "salvor diagnose, salvor case rollback", "content": "salvor diagnose, salvor case rollback",
	} {
		err := Outcome(casefile.Directory{Dir: "/case"}, plan.Plan{}, casefile.Verdict{Checks: []casefile.Check{{Name: check, Result: casefile.Failed}}})
		var advised interface{ Hint() i18n.Text }
		if !errors.As(err, &advised) {
			t.Fatalf("%s failed: no hint in %v", check, err)
		}
		if got := strings.Join(regexp.MustCompile(`salvor (case |cluster )?\w+`).FindAllString(advised.Hint().String(), -1), ", "); got != want {
			t.Errorf("%s failed: got the commands %s, want %s", check, got, want)
		}
	}
}
