package stories

import (
	"fmt"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

func linkFixtures() []Fixture {
	return []Fixture{
		{Code: rules.LinkBroken, Uncaptured: needsRuntime, Break: func(w *World) {
			w.WithPrograms().ClientsFail(cluster.ClientCheck{Error: "configmaps is forbidden"})
		}},
		{Code: rules.PodsCutOff, Uncaptured: needsRuntime, Break: func(w *World) { w.WithPrograms().WithWorkloads().DNSCrashes() }},
		{Code: rules.PortUnreachable, Uncaptured: needsLab, Break: func(w *World) { w.PeerPortsClosed() }},
		{Code: rules.WorkersDown, Uncaptured: needsRuntime, Break: func(w *World) {
			w.EachObjects(func(o *cluster.APIObjects) {
				o.Nodes.Value[3].Ready, o.Nodes.Value[3].Why = false, "NodeStatusUnknown"
			})
		}},
	}
}

// WithPrograms makes each host a kubeadm node whose programs have run for a day, and whose clients work.
func (w *World) WithPrograms() *World {
	since := observedAt().Add(-24 * time.Hour)
	pod := func(name string, link cluster.LinkName) cluster.Program {
		return cluster.Program{Name: name, Link: link, Manifest: "/etc/kubernetes/manifests/" + name + ".yaml", Since: since}
	}
	w.Facts.Config.Kubernetes.Nodes = nil
	for i := range w.Facts.Hosts {
		h := &w.Facts.Hosts[i]
		api, scheduler := pod("kube-apiserver", cluster.LinkAPIServer), pod("kube-scheduler", cluster.LinkControllers)
		h.Node.Setup = cluster.Is(cluster.SetupFacts{Programs: []cluster.Program{
			{Name: "containerd", Link: cluster.LinkRuntime, Unit: "containerd", Since: since},
			{Name: "kubelet", Link: cluster.LinkKubelet, Unit: "kubelet", Since: since},
			pod("etcd", cluster.LinkEtcd), api, {Name: cluster.Kubectl, Link: cluster.LinkEndpoint}, scheduler}})
		h.Node.Client = cluster.Is(cluster.ClientCheck{URL: "https://10.0.0.100:6443"})
		w.Facts.Config.Kubernetes.Nodes = append(w.Facts.Config.Kubernetes.Nodes, cluster.Node{Host: h.Name, API: fmt.Sprintf("https://10.0.0.%d:6443", i+1),
			Kubeconfig: "/etc/kubernetes/admin.conf", APIServer: cluster.Component{StaticPod: api.Manifest}, Scheduler: cluster.Component{StaticPod: scheduler.Manifest}})
	}
	return w
}

// ClientsFail sets the result of every host's client check.
func (w *World) ClientsFail(c cluster.ClientCheck) *World {
	c.URL = "https://10.0.0.100:6443"
	for i := range w.Facts.Hosts {
		w.Facts.Hosts[i].Node.Client = cluster.Is(c)
	}
	return w
}

// BadManifest makes the API servers on the members' hosts exit because of an edit that can be reverted.
func (w *World) BadManifest(members ...string) *World {
	for _, n := range members {
		s := &w.Node(n).Setup.Value
		p := &s.Programs[3]
		p.Since, p.Fatal, p.Errors = time.Time{}, true, []string{"unrecognized feature gate: RemoveSelfLink"}
		*w.API(n) = cluster.APIServer{URL: w.API(n).URL, Direct: true, Layer: cluster.LayerNone}
		change := func(op string) cluster.SetupChange {
			return cluster.SetupChange{Name: p.Manifest, Kind: cluster.SetupChanged, At: observedAt().Add(-4 * time.Minute),
				Lines: []cluster.DiffLine{{Op: op, Text: "    - --feature-gates=RemoveSelfLink=false"}}}
		}
		s.Remedy = cluster.Remedy{Trouble: cluster.Trouble{Link: p.Link, Suspects: []cluster.Program{*p}}, Blamed: []cluster.SetupChange{change("+")},
			Steps: []i18n.Text{i18n.Verbatim("restore kube-apiserver.yaml")}, Edits: []cluster.FileEdit{{Change: change("-")}}, Restart: []string{p.Name}}
	}
	return w
}

// ReplacedCA turns the remedies of BadManifest into ones that bring back an earlier CA.
func (w *World) ReplacedCA(members ...string) *World {
	const ca = "/etc/kubernetes/pki/ca.crt"
	for _, n := range members {
		r := &w.Node(n).Setup.Value.Remedy
		r.Trouble.ReplacedCAs, r.Edits[0].Change.Name = []string{ca}, ca
	}
	return w
}
