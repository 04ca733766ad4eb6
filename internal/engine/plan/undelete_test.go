package plan_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

func TestUndeleteListsOmittedObjects(t *testing.T) {
	twenty := strings.Repeat("x, ", 19) + "x"
	for n, want := range map[int]string{0: "", 1: "1: x", 20: "20: " + twenty, 21: "21: " + twenty + ", …"} {
		p, err := plan.Undelete(stories.Serving().Facts.Config, "hm1", plan.ObjectRestore{Objects: []worklist.Item{{}}, Omitted: strings.Fields(strings.Repeat("x ", n))}, "case-1")
		warning, found := p.Omitted()
		if got := strings.Join(warning.Args, ": "); err != nil || found != (n > 0) || got != want {
			t.Errorf("%d omitted: got %q, %t, %v; want %q", n, got, found, err, want)
		}
	}
}

func TestOnlyAReplacementWarnsOfItsSource(t *testing.T) {
	for mode, want := range map[worklist.Mode]bool{"": false, worklist.Replacement: true} {
		p, err := plan.Undelete(stories.Serving().Facts.Config, "hm1", plan.ObjectRestore{Objects: []worklist.Item{{}}, Mode: mode}, "c")
		if got := strings.Contains(fmt.Sprint(p.Warnings), "that the source is gone"); err != nil || got != want {
			t.Errorf("mode %q: got the warnings %v (%v), want that one: %t", mode, p.Warnings, err, want)
		}
	}
}

func TestPauseOutlastsOnlyAPartialUndelete(t *testing.T) {
	for _, c := range []struct{ paused, omitted int }{{0, 0}, {0, 1}, {1, 0}, {1, 1}} {
		r := plan.ObjectRestore{Objects: []worklist.Item{{}}, Paused: c.paused, Omitted: make([]string, c.omitted)}
		p, err := plan.Undelete(stories.Serving().Facts.Config, "hm1", r, "case-1")
		if err != nil {
			t.Fatal(err)
		}
		want := c.paused == 1 && c.omitted == 1
		if got := p.Steps[0].Action.(action.MakeObjects).KeepPaused; got != want || strings.Contains(fmt.Sprint(p.Warnings), "stay paused") != want {
			t.Errorf("%+v: the pause stays: %v, with the warnings %v; want %v", c, got, p.Warnings, want)
		}
	}
}
