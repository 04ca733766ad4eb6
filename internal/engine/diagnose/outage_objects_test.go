package diagnose_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func suspecting(w *stories.World, link cluster.LinkName, undo string) diagnose.Diagnosis {
	s := cluster.Suspects{Link: link, Changes: []cluster.SetupChange{{Name: "ConfigMap kube-system/coredns", Kind: cluster.SetupChanged}}}
	if undo != "" {
		s.Undo = i18n.Verbatim(undo)
	}
	w.Facts.Suspects = cluster.Is(s)
	return diagnose.Diagnose(w.Facts)
}

func withoutDiscovery() *stories.World {
	return withPods().EachObjects(func(o *cluster.APIObjects) { o.Unavailable.Value.Add("v1beta1.metrics.k8s.io") })
}

func withLostBinding() *stories.World {
	return withPods().EachObjects(func(o *cluster.APIObjects) { o.LostBindings = cluster.Is([]cluster.Binding{{Name: "system:coredns"}}) })
}

func TestWhichOutagesDependOnObjects(t *testing.T) {
	for name, c := range map[string]struct {
		world   *stories.World
		link    cluster.LinkName
		mayUndo bool
	}{
		"healthy":                {world: withPods()},
		"a host has a repair":    {world: withPods().DNSCrashes().BadManifest("m1")},
		"a Node is deleted":      {world: withPods().NodesDeleted("hm1")},
		"a webhook is down":      {world: withPods().ClientsFail(cluster.ClientCheck{Error: "failed", Webhooks: []cluster.Webhook{{Name: "policy"}}})},
		"DNS crashes":            {withPods().DNSCrashes(), cluster.LinkDNS, true},
		"one node has no pods":   {withPods().EachWorkloads(noSandbox("worker-1", 3)), cluster.LinkPodNetwork, false},
		"an aggregated API":      {withoutDiscovery(), cluster.LinkDiscovery, true},
		"a binding is lost":      {withLostBinding(), cluster.LinkControllers, true},
		"the admins' is deleted": {withPods().ClientsFail(cluster.ClientCheck{Error: "forbidden", Unbound: true}), cluster.LinkEndpoint, true},
	} {
		d := diagnose.Diagnose(c.world.Facts)
		o, found := d.ObjectOutage(c.world.Facts)
		if found != (c.link != "") || o.Link.Name != c.link || found && d.MayBeUndone(o) != c.mayUndo {
			t.Errorf("%s: got %q, %v; want the link %q, and an undo: %v", name, o.Link.Name, found, c.link, c.mayUndo)
		}
		if !found {
			continue
		}
		if d = suspecting(c.world, c.link, "undo it"); d.Next != "salvor recover" || !d.Repairs()[0].Undoes || len(d.Repairs()[0].Changes) != 1 {
			t.Errorf("%s: got next %q and %+v, want the undo as the repair", name, d.Next, d.Outages)
		}
	}
}

func TestSuspectsWithoutAnUndoAreOnlyShown(t *testing.T) {
	d := suspecting(withPods().DNSCrashes(), cluster.LinkDNS, "")
	if len(d.Repairs()) > 0 || len(d.Outages[0].Changes) != 1 {
		t.Errorf("got %+v, want the change and no repair", d.Outages)
	}
	if d = suspecting(withPods().DNSCrashes(), cluster.LinkServices, "undo it"); len(d.Repairs())+len(d.Outages[0].Changes) > 0 {
		t.Errorf("got %+v, want nothing from another link", d.Outages)
	}
}

func TestUndoHasFailedWhileItsLinkIsBroken(t *testing.T) {
	dns := suspecting(withPods().DNSCrashes(), cluster.LinkDNS, "undo it")
	withWorker, worker := dns, dns.Repairs()[0]
	worker.Host = "worker-1"
	withWorker.Outages = append([]diagnose.Outage{worker}, dns.Outages...)
	for name, c := range map[string]struct {
		before diagnose.Diagnosis
		now    *stories.World
		want   bool
	}{
		"another error":        {dns, withPods().DNSCrashes().EachWorkloads(func(x *cluster.Workloads) { x.DNS.Error = "i/o timeout" }), true},
		"an earlier link":      {dns, withPods().EachWorkloads(func(x *cluster.Workloads) { x.ServiceIP.Error = "i/o timeout" }), true},
		"a worker is left out": {withWorker, withPods().DNSCrashes(), true},
		"a later link":         {dns, withoutDiscovery(), false},
		"healthy":              {dns, withPods(), false},
		"bindings stay there":  {suspecting(withLostBinding(), cluster.LinkControllers, "undo it"), withLostBinding(), false},
	} {
		if got := diagnose.Diagnose(c.now.Facts).IsNoBetterThan(c.before); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
