package diagnose_test

import (
	"reflect"
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func TestManualRepairIsAllowed(t *testing.T) {
	w, step := stories.HealthyControlPlane().WithPrograms().BadManifest("m1", "m2", "m3"), i18n.Verbatim("free the port")
	for _, m := range []string{"m1", "m2", "m3"} {
		r := &w.Node(m).Setup.Value.Remedy
		*r = cluster.Remedy{Trouble: r.Trouble, Manual: []i18n.Text{step}}
	}
	d := diagnose.Diagnose(w.Facts)
	if want := []diagnose.Advice{{Action: diagnose.ActRepair, Text: step}}; !reflect.DeepEqual(d.Allowed, want) || len(d.FurtherAdvice()) > 0 {
		t.Errorf("got %v, and further advice %v; want only %v", d.Allowed, d.FurtherAdvice(), want)
	}
}

func TestOtherErrorsAreShownOnlyWithoutARepair(t *testing.T) {
	step := []i18n.Text{i18n.Verbatim("a step")}
	for name, c := range map[string]struct {
		steps, manual []i18n.Text
		noSuspect     bool
		want          []string
	}{
		"nothing to do":       {want: []string{"first", "second", "third"}},
		"a repair":            {steps: step},
		"two kinds of repair": {steps: step, manual: step},
		"no suspect":          {noSuspect: true},
	} {
		w := stories.HealthyControlPlane().WithPrograms().BadManifest("m1")
		r := &w.Node("m1").Setup.Value.Remedy
		r.Steps, r.Manual = c.steps, c.manual
		r.Trouble.Suspects[0].Errors = []string{"first", "unrecognized feature gate: RemoveSelfLink.", "second", "third", "fourth"}
		if c.noSuspect {
			r.Trouble.Suspects = nil
		}
		if got := diagnose.Diagnose(w.Facts).Outages; len(got) != 1 || !slices.Equal(got[0].Errors, c.want) {
			t.Errorf("%s: got %+v, want one outage with the errors %q", name, got, c.want)
		}
	}
}

func TestRepairForPodsDoesNotWaitForAnUnknownCause(t *testing.T) {
	w := stories.HealthyControlPlane().WithPrograms().WithWorkloads().BadManifest("m3")
	w.Node("m3").Setup.Value.Remedy = cluster.Remedy{}
	w.Node("m2").Objects.Value.Workloads.Value.DropsForwarded = true
	w.Node("m2").Setup.Value.Remedy = cluster.Remedy{Trouble: cluster.Trouble{Link: cluster.LinkPodNetwork}, Steps: []i18n.Text{i18n.Verbatim("turn forwarding on")}}
	if got := diagnose.Diagnose(w.Facts).Outages; len(got) != 1 || got[0].Host != "hm2" {
		t.Errorf("got %+v, want the outage of hm2", got)
	}
}

func TestARequestedUndoIsARepairUnlessDataIsLost(t *testing.T) {
	for name, c := range map[string]struct {
		world *stories.World
		want  bool
	}{
		"healthy":             {stories.HealthyControlPlane().WithPrograms(), true},
		"another node fails":  {stories.HealthyControlPlane().WithPrograms().BadManifest("m2"), true},
		"a member lacks data": {stories.HealthyControlPlane().WithPrograms().Gone("m3"), false},
	} {
		r := stories.HealthyControlPlane().WithPrograms().BadManifest("m1").Node("m1").Setup.Value.Remedy
		r.Trouble.Undo = []string{r.Edits[0].Change.Name}
		c.world.Node("m1").Setup.Value.Remedy = r
		repairs := diagnose.Diagnose(c.world.Facts).Repairs()
		if got := len(repairs) == 1 && repairs[0].Requested; got != c.want {
			t.Errorf("%s: got the repairs %+v, want only the requested one: %t", name, repairs, c.want)
		}
	}
}

func TestMembersThatNoClientTrustsAreRepaired(t *testing.T) {
	for distrusted, want := range map[bool]int{true: 3, false: 0} {
		w := stories.HealthyControlPlane().WithPrograms().BadManifest("m1", "m2", "m3")
		for i, name := range []string{"m1", "m2", "m3"} {
			w.Facts.Hosts[i].ClientProblem = "the client's CA did not issue the server certificate"
			w.Member(name).Live = cluster.Unknown[cluster.LiveMember]("bad certificate")
			s := &w.Node(name).Setup.Value
			s.Remedy.Trouble.Link, s.Programs[2].Problem, s.Programs[2].Distrusted = cluster.LinkEtcd, i18n.Verbatim("server.crt has changed"), distrusted
		}
		if d := diagnose.Diagnose(w.Facts); len(d.Repairs()) != want {
			t.Errorf("distrusted is %t: got %s and %d repairs, want %d", distrusted, d.Scenario, len(d.Repairs()), want)
		}
	}
}
