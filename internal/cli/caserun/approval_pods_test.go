package caserun

import (
	"errors"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func TestKeepPodsRefusesUnknownPods(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*stories.World, *cluster.Hazards)
		want   string
	}{
		"all pods compared":      {func(*stories.World, *cluster.Hazards) {}, ""},
		"a runtime is down":      {func(w *stories.World, _ *cluster.Hazards) { w.MakeUnknown(rules.NeedPods, 1) }, "run on hm2"},
		"a host is down":         {func(w *stories.World, _ *cluster.Hazards) { w.Unreached("m3") }, "run on hm3"},
		"a worker is not listed": {func(_ *stories.World, data *cluster.Hazards) { data.Nodes = []string{"w9"} }, "run on w9"},
		"the data was not read":  {func(w *stories.World, _ *cluster.Hazards) { w.MakeUnknown(rules.NeedHazards, 0) }, "could not be read"},
		"no nodes":               {func(w *stories.World, _ *cluster.Hazards) { w.Facts.Config.Kubernetes.Nodes = nil }, "no Kubernetes nodes"},
	} {
		w := stories.HealthyControlPlane()
		data := w.Restore()
		data.Nodes = []string{"hm1", "hm2", "hm3"}
		w.Facts.Config.Kubernetes.Nodes = []cluster.Node{{Host: "hm1"}, {Host: "hm2"}, {Host: "hm3"}}
		for i := range w.Facts.Hosts {
			w.Facts.Hosts[i].Node.Pods = cluster.Is([]cluster.RunningPod{{UID: "11111111"}})
		}
		data.Pods = map[string][]string{"hm1": {"11111111"}}
		c.change(w, data)
		source := "snapshot:hm1:" + w.Facts.Hosts[0].Snapshots[0].Path
		if !w.Facts.Hosts[2].Reached.OK {
			w.Facts.Config.Members = w.Facts.Config.Members[:2] // the host is only a worker
		}
		p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), plan.Choices{Case: "c", Token: "t", Source: source})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		_, err = approve(t.Context(), new(console.UI), p, Approval{AcceptLoss: "unknown", keepPods: true})
		if why := p.WhyPodsUnknown().String(); errors.Is(err, console.ErrDeclined) != (c.want != "") || !strings.Contains(why, c.want) {
			t.Errorf("%s: got %v because %q, want the reason %q", name, err, why, c.want)
		}
		if _, err := approve(t.Context(), new(console.UI), p, Approval{AcceptLoss: "unknown"}); err != nil {
			t.Errorf("%s without --keep-pods: got %v, want an approval", name, err)
		}
	}
}
