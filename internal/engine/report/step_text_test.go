package report

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

func editOf(kind string, files ...string) (a action.EditFiles) {
	for _, file := range files {
		a.Edits = append(a.Edits, cluster.FileEdit{Change: cluster.SetupChange{Name: file, Kind: kind}})
	}
	return a
}

func TestPhaseTitlesSayWhatHappens(t *testing.T) {
	objects := worklist.Work{Aside: "/aside", Objects: []worklist.Item{{Change: worklist.Replaced}, {Change: worklist.Merged}, {Change: worklist.Created}}}
	list, err := worklist.NewList(objects.Objects[:2], func([]byte) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	for want, a := range map[string]action.Action{
		"Create sa.key": editOf(cluster.SetupCreated, "/pki/sa.key"),
		"Change pki/ca.crt, etcd/ca.crt, and keep a copy":                                         editOf(cluster.SetupChanged, "/pki/ca.crt", "/pki/etcd/ca.crt"),
		"Change a, b, c, d and 2 more, and keep a copy":                                           editOf(cluster.SetupChanged, "a", "b", "c", "d", "e", "f"),
		"Recreate deleted objects (1) and overwrite existing ones (2), which are saved in /aside": action.MakeObjects{Work: objects},
		"Overwrite existing objects (2), which are saved in /aside":                               action.MakeListedObjects{ListedWork: worklist.ListedWork{List: list, Aside: "/aside"}},
		action.RestartKubelet{}.Text().String():                                                   action.RestartKubelet{Bypass: action.Bypass{Server: "https://10.0.0.1:6443"}},
	} {
		if got := Phases(plan.Plan{Task: plan.TaskRepair, Steps: plan.OneAfterAnother("cp-1", a)}, Options{})[0].Title; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestPhasesStayAListInALongPlan(t *testing.T) {
	p := *majorityPassed().Plan
	p.Steps = append(p.Steps, plan.OneAfterAnother("cp-1", editOf(cluster.SetupChanged, strings.Fields("a b c d e f g h i j k l")...))...)
	text := string(render(t, func(w io.Writer) error { return Plan(w, p, Options{Width: 40}) }))
	if !strings.Contains(text, "\n  1. ") || !strings.Contains(text, "\n  2. ") || !strings.Contains(text, "\n  3. ") {
		t.Errorf("want a line for each phase in\n%s", text)
	}
}

func TestArgumentsAreNotWrapped(t *testing.T) {
	for _, argument := range []string{"--source 'snapshot:m1:/old backups/a b.db'", "--source survivor:m1"} {
		lines := wrap("To keep this one, use "+argument+" instead", 32)
		if !slices.ContainsFunc(lines, func(line string) bool { return strings.Contains(line, argument) }) {
			t.Errorf("got %q, want %s on one line", lines, argument)
		}
	}
}
