package verify

import (
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func TestControllersMustLead(t *testing.T) {
	const scheduler = string(cluster.RoleScheduler)
	withScheduler := func(holder string, age time.Duration, flags ...string) *stories.World {
		w := stories.HealthyControlPlane().WithPrograms()
		w.Node("m2").Kubernetes.Value.Running = cluster.Is(map[string]cluster.ProcessInfo{scheduler: {Command: flags}})
		return w.EachObjects(func(o *cluster.APIObjects) {
			o.LeasesAt = w.Facts.At
			o.Leases = cluster.Is([]cluster.LeaseState{
				{Name: string(cluster.RoleControllerManager), Holder: "x", Renewed: w.Facts.At},
				{Name: scheduler, Holder: holder, Renewed: w.Facts.At.Add(-age)},
			})
		})
	}
	expired := func(flags ...string) *stories.World { return withScheduler("x", renewDeadline+time.Second, flags...) }
	exitsOn := func(members ...string) *stories.World {
		w := expired()
		for _, m := range members {
			p := &w.Node(m).Setup.Value.Programs[5]
			p.Since, p.Fatal, p.Errors = time.Time{}, true, []string{"unknown flag: --port"}
		}
		return w
	}
	noLease := func(o *cluster.APIObjects) { o.Leases.Value = o.Leases.Value[:1] }
	unread := func(o *cluster.APIObjects) { o.Leases = cluster.Unknown[[]cluster.LeaseState]("timeout") }
	unbound := func(o *cluster.APIObjects) { o.LostBindings = cluster.Is([]cluster.Binding{{Name: "system:coredns"}}) }
	embedded := expired().EachObjects(noLease)
	embedded.Facts.Config.Members[0].Run = cluster.Supervisor{Systemd: "k3s.service", Distribution: cluster.K3s}
	elsewhere := expired()
	for i := range elsewhere.Facts.Config.Kubernetes.Nodes {
		elsewhere.Facts.Config.Kubernetes.Nodes[i].Scheduler = cluster.Component{}
	}
	for name, c := range map[string]struct {
		world *stories.World
		want  casefile.CheckResult
		final bool
	}{
		"both lead":               {withScheduler("x", renewDeadline), hasPassed, false},
		"an old lease":            {expired(), casefile.Failed, false},
		"slow renewals":           {expired("--leader-elect-retry-period=26s"), hasPassed, false},
		"a lease from the future": {withScheduler("x", -time.Hour), casefile.Failed, false},
		"a released lease":        {withScheduler("", 0), casefile.Failed, false},
		"no lease":                {expired().EachObjects(noLease), casefile.Failed, false},
		"it exits everywhere":     {exitsOn("m1", "m2", "m3"), casefile.Failed, true},
		"one may still lead":      {exitsOn("m1", "m3"), casefile.Failed, false},
		"an unrelated binding":    {expired().EachObjects(unbound), casefile.Failed, false},
		"unread leases":           {expired().EachObjects(unread), casefile.NotKnown, false},
		"it runs elsewhere":       {elsewhere, casefile.NotApplicable, false},
		"no election":             {expired("--leader-elect=false"), casefile.NotApplicable, false},
		"perhaps another lease":   {expired("--config=/s.yaml").EachObjects(noLease), casefile.NotApplicable, false},
		"k3s without a lease":     {embedded, casefile.NotApplicable, false},
		"a file and an old lease": {expired("--config=/s.yaml"), casefile.Failed, false},
	} {
		got := verifier{Subject: Subject{Facts: c.world.Facts, Plan: plan.Plan{Config: c.world.Facts.Config}}}.controllers()
		if resultOf(got) != c.want || got.Final != c.final || !strings.Contains(got.Text.String(), "scheduler") {
			t.Errorf("%s: got %+v, want %s, final: %v", name, got, c.want, c.final)
		}
	}
}
