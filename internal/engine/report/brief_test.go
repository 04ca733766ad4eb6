package report

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/test/captured"
)

// withKubernetes adds a control plane of static pods and workers, of which every tenth is unreachable.
func withKubernetes(w *stories.World, workers int) cluster.Facts {
	f := w.Facts
	k := &f.Config.Kubernetes
	k.Nodes = nil
	pod := func(name string) cluster.Component { return cluster.Component{StaticPod: "/manifests/" + name} }
	for i, m := range f.Config.Members {
		f.Config.Members[i].Run = cluster.Supervisor{StaticPod: "/manifests/etcd"}
		k.Nodes = append(k.Nodes, cluster.Node{Host: m.Host, Kubeconfig: "/admin.conf", API: "https://" + m.Host + ":6443",
			APIServer: pod("api"), ControllerManager: pod("controllers"), Scheduler: pod("scheduler")})
	}
	for i := range workers {
		h := cluster.HostFacts{Name: fmt.Sprintf("worker-%03d", i), Reached: f.Hosts[0].Reached}
		if i%10 == 9 {
			h.Reached.OK, h.Reached.Why = false, "no route to host"
		}
		k.Nodes, f.Hosts = append(k.Nodes, cluster.Node{Host: h.Name}), append(f.Hosts, h)
		f.Config.Hosts = append(f.Config.Hosts, cluster.Host{Name: h.Name, Via: cluster.ViaSSH, Address: h.Name})
	}
	return f
}

func everyIncident(t *testing.T) map[string]cluster.Facts {
	all := map[string]cluster.Facts{}
	for name, s := range stories.All() {
		all["story-"+name] = s.World.Facts
		all["kubernetes-"+name] = withKubernetes(stories.Named(name).World, 1)
	}
	all["large-majority-lost"] = withKubernetes(stories.Named("majority-lost").World, 500)
	all["large-all-lost"] = withKubernetes(stories.Serving().Gone("m1", "m2", "m3").Snapshot(70), 500)
	for i, fixture := range stories.Fixtures() {
		w := stories.HealthyControlPlane()
		fixture.Break(w)
		all[fmt.Sprintf("fixture-%d-%s", i, fixture.Code)] = w.Facts
	}
	recorded, err := captured.Read("../diagnose/testdata/captured")
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range recorded {
		all["captured-"+name] = c.Facts
	}
	return all
}

// wantScreen checks that text takes at most the given rows of a terminal with 80 columns, and has
// the phrases, however they are wrapped.
func wantScreen(t *testing.T, text []byte, rows int, phrases ...string) {
	t.Helper()
	t.Logf("\n%s", text)
	got := 0
	for line := range strings.Lines(string(text)) {
		got += 1 + max(0, columns(strings.TrimSuffix(line, "\n"))-1)/80
	}
	if got > rows {
		t.Errorf("got %d rows, want at most %d", got, rows)
	}
	squeeze := func(s string) string { return strings.Join(strings.Fields(s), "") }
	for _, phrase := range phrases {
		if !strings.Contains(squeeze(string(text)), squeeze(phrase)) {
			t.Errorf("the output lacks %q", phrase)
		}
	}
}

// questionRows is the most that the questions about data and pods take together.
const questionRows = 4

func TestEveryIncidentFitsOneScreen(t *testing.T) {
	for name, f := range everyIncident(t) {
		d := diagnose.Diagnose(f)
		p, planErr := plan.Build(f, d, plan.Choices{Case: "20261121-031500-prod-6030", Token: "t"})
		if planErr != nil && strings.HasPrefix(name, "large") {
			t.Errorf("%s: %v", name, planErr)
		}
		for _, lang := range languages() {
			t.Run(name+"."+string(lang), func(t *testing.T) {
				o := Options{Lang: lang}
				needed := []string{o.abridged(d.Summary), d.Next}
				for _, a := range d.Allowed {
					needed = append(needed, o.abridged(a.Text))
				}
				if len(d.Unknown) > 0 {
					needed = append(needed, o.abridged(d.Unknown[0]))
				}
				wantScreen(t, render(t, func(w io.Writer) error { return Diagnosis(w, d, f, o) }), 30, needed...)
				if planErr != nil {
					return
				}
				needed = append(o.renderAll(slices.DeleteFunc(warnings(p), isNotice)), o.lossText(p.Loss), p.Source.ID)
				wantScreen(t, render(t, func(w io.Writer) error { return Situation(w, d, f, o) }), 30)
				wantScreen(t, render(t, func(w io.Writer) error { return Plan(w, p, o) }), 30-questionRows, needed...)
			})
		}
	}
}

func TestCrowdedPlanKeepsLossAndWarnings(t *testing.T) {
	f := withKubernetes(stories.Serving().Gone("m1", "m2", "m3").Snapshot(70), 30)
	p, err := plan.Build(f, diagnose.Diagnose(f), plan.Choices{Case: "c", Token: "t"})
	if err != nil {
		t.Fatal(err)
	}
	p.Warnings = append(p.Warnings, i18n.Stored("warning.quarantine"), i18n.Stored("warning.rewind", "today"), i18n.Stored("quarantine.unasked", 3))
	p.Loss.UnknownPods = slices.Grow(p.Loss.UnknownPods, 500)[:500]
	for i := range 500 {
		p.Loss.UnknownPods[i].Namespace, p.Loss.UnknownPods[i].Name = "shop", fmt.Sprint("web-", i)
		p.Warnings = append(p.Warnings, i18n.Stored("quarantine.new-node", fmt.Sprint("node-", i)))
	}
	for _, lang := range languages() {
		o := Options{Lang: lang}
		wantScreen(t, render(t, func(w io.Writer) error { return Plan(w, p, o) }), 30, o.lossText(p.Loss), // the phases stay a list, so the questions scroll
			o.sayf("%d running {pod|pods} that {is|are} not in this data will be TERMINATED:", 500),
			"shop/web-0", o.text(i18n.Stored("warning.quarantine")), o.text(i18n.Stored("warning.rewind", "today")), o.text(i18n.Stored("quarantine.new-node", "node-0")), "493")
	}
}

func TestRecoveryFitsOneScreen(t *testing.T) {
	c := majorityPassed()
	for _, lang := range languages() {
		o := Options{Lang: lang}
		out := render(t, func(w io.Writer) error {
			return errors.Join(Situation(w, *c.Diagnosis, *c.Facts, o), Plan(w, *c.Plan, o))
		})
		wantScreen(t, out, 29, "salvor case rollback "+c.Plan.Case)
		golden(t, "majority-lost."+string(lang)+".recover.txt", out)
	}
}

func TestRollbackIsOfferedOnlyIfPossible(t *testing.T) {
	on := func(all ...action.Action) []plan.Step { return plan.OneAfterAnother("cp-1", all...) }
	for name, c := range map[string]struct {
		p                  plan.Plan
		undo, irreversible bool
	}{
		"files":      {p: plan.Plan{Task: plan.TaskPutBack, Steps: on(action.PutFiles{})}, undo: true},
		"membership": {p: plan.Plan{Steps: on(action.StopMember{}, action.RemoveMember{})}, irreversible: true},
		"rollback":   {p: plan.Plan{Undoes: "other", Steps: on(action.StopMember{})}},
		"power":      {p: plan.Plan{Task: plan.TaskPowerOn, Steps: on(action.PutFiles{})}},
		"no change":  {p: plan.Plan{Task: plan.TaskCanary, Steps: on(action.AwaitAPI{})}},
	} {
		got := string(render(t, func(w io.Writer) error { return Plan(w, c.p, Options{Width: 200}) }))
		if strings.Contains(got, "salvor case rollback") != c.undo || strings.Contains(got, "CANNOT BE UNDONE") != c.irreversible {
			t.Errorf("%s: want rollback %t and irreversible %t, got:\n%s", name, c.undo, c.irreversible, got)
		}
	}
}

func TestOnlyARecoveryPromisesAllWrites(t *testing.T) {
	for name, p := range map[string]plan.Plan{"recovery": {}, "canary": {Task: plan.TaskCanary}, "rollback": {Undoes: "other"}} {
		p.Steps = plan.OneAfterAnother("cp-1", action.AwaitAPI{})
		p.Loss.Revisions, p.Loss.Proven = cluster.Is(int64(0)), true
		for _, verbose := range []bool{false, true} {
			got := string(render(t, func(w io.Writer) error { return Plan(w, p, Options{Verbose: verbose}) }))
			if want := name == "recovery"; strings.Contains(got, "Nothing is lost") != want {
				t.Errorf("%s, verbose %t: want \"Nothing is lost\" = %t, got:\n%s", name, verbose, want, got)
			}
		}
	}
}

func TestPhasesOfOtherActions(t *testing.T) {
	var p plan.Plan
	for _, host := range []string{"a", "b", "c"} {
		p.Steps = append(p.Steps, plan.OneAfterAnother(host, action.StartKubelet{}, action.AwaitAPI{}, action.AddLearner{Name: host})...)
	}
	got := Phases(p, Options{})
	if len(got) != 2 || got[0].Title != "Start the kubelet" || got[0].Where(Options{}) != "a, b, c" || len(got[0].Steps) != 6 ||
		!strings.HasSuffix(got[1].Title, "(and 2 similar)") {
		t.Errorf("got %+v, want one phase for the kubelets and one for the learners", got)
	}
}

func TestVerdictLines(t *testing.T) {
	good := casefile.Check{Name: "a", Result: hasPassed, Text: i18n.Verbatim("as planned")}
	bad := casefile.Check{Name: "b", Result: casefile.Failed, Text: i18n.Verbatim("broken")}
	open := casefile.Check{Name: "c", Result: casefile.NotKnown, Text: i18n.Verbatim("no answer")}
	for _, c := range []struct {
		passed, verbose bool
		checks          []casefile.Check
		want            string
	}{
		{true, false, []casefile.Check{good, good}, ""},
		{true, true, []casefile.Check{good, good}, "  ✓ a: as planned\n"},
		{false, false, []casefile.Check{good, bad, open, bad}, "  ✗ b: broken\n  ? c: no answer\n"},
	} {
		v := casefile.Verdict{Passed: c.passed, Checks: c.checks}
		out := render(t, func(w io.Writer) error { return Verdict(w, v, Options{Verbose: c.verbose}) })
		if _, got, _ := strings.Cut(string(out), "\n"); got != c.want {
			t.Errorf("got %q after the first line, want %q", got, c.want)
		}
	}
}

func TestPlanNamesHazardsOfASelectedSource(t *testing.T) {
	p, o := *allLost().Plan, Options{}
	p.Source.Chosen, p.Source.Hazards = false, []i18n.Text{{Key: "finding.hazard-gitops-acts"}}
	wantScreen(t, render(t, func(w io.Writer) error { return Plan(w, p, o) }), 30, o.text(rules.Code("hazard-gitops-acts").Title()))
}

// hasPassed is the result of a check that has passed.
var hasPassed = verdict.Pass[verdict.Plain](verdict.Read("test", nil))
