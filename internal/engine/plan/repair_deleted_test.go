package plan_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

func TestDeletedNodesComeBackAsConfigured(t *testing.T) {
	w := stories.HealthyControlPlane().WithPrograms().NodesDeleted("hm1", "hm2")
	d := diagnose.Diagnose(w.Facts)
	w.Facts.Config.Kubernetes.Nodes = append(w.Facts.Config.Kubernetes.Nodes, cluster.Node{Host: "worker-1"})
	wanted := plan.DeletedObjects(w.Facts, d)
	if want := []edit.Ref{{Resource: "nodes", Name: "hm1"}, {Resource: "nodes", Name: "hm2"}}; !slices.Equal(wanted, want) {
		t.Fatalf("looks for %v, want %v", wanted, want)
	}
	var stored edit.Object
	if err := json.Unmarshal([]byte(`{"apiVersion": "v1", "kind": "Node", "status": {"phase": "Running"},
		"metadata": {"name": "hm1", "uid": "old", "resourceVersion": "7", "labels": {"zone": "a"}},
		"spec": {"podCIDR": "10.244.1.0/24", "taints": [{"key": "dedicated"}, {"key": "node.kubernetes.io/unreachable"}]}}`), &stored); err != nil {
		t.Fatal(err)
	}
	p, err := plan.Build(w.Facts, d, plan.Choices{Case: "case", Token: "token", Repair: true,
		Earlier: []plan.EarlierObject{{Ref: wanted[0], Body: stored, From: i18n.Verbatim("vault:b1")}}})
	if want := "edit-objects@hm1 restart-unit@register.hm2 await-field@register.hm2 edit-objects@register.hm2"; err != nil || stepsInOrder(p) != want {
		t.Fatalf("got %s, %v; want %s", stepsInOrder(p), err, want)
	}
	edits := p.Steps[0].Action.(action.EditObjects).Edits
	got, _ := json.Marshal(edits[0].Body)
	const want = `{"apiVersion":"v1","kind":"Node","metadata":{"labels":{"zone":"a"},"name":"hm1"},"spec":{"podCIDR":"10.244.1.0/24","taints":[{"key":"dedicated"}]}}`
	if string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
	got, _ = json.Marshal(marked(p.Edits()[1]))
	const wantMarked = `{"metadata":{"annotations":{"kubeadm.alpha.kubernetes.io/cri-socket":"unix:///run/containerd/containerd.sock"},` +
		`"labels":{"node-role.kubernetes.io/control-plane":"","node.kubernetes.io/exclude-from-external-load-balancers":"","zone":"b"}},` +
		`"spec":{"taints":[{"key":"uninitialized"},{"effect":"NoSchedule","key":"node-role.kubernetes.io/control-plane"}]}}`
	if string(got) != wantMarked {
		t.Errorf("without an earlier version, got %s, want %s", got, wantMarked)
	}
}

// marked applies an edit to a Node that a kubelet has registered with a label and a taint.
func marked(e edit.Edit) edit.Object {
	node := edit.Object{"metadata": edit.Object{"labels": edit.Object{"zone": "b"}}, "spec": edit.Object{"taints": []any{edit.Object{"key": "uninitialized"}}}}
	e.Apply(node)
	return node
}

func TestRecreatedNodeTakesNoLiveNodesPodNetwork(t *testing.T) {
	w := stories.HealthyControlPlane().WithPrograms().NodesDeleted("hm1", "hm2", "hm3").EachObjects(func(o *cluster.APIObjects) {
		o.Nodes.Value = []cluster.NodeState{{Name: "w-2", Ready: true, PodNetworks: []string{"10.244.0.0/23", "fd00:3::/64"}}}
	})
	c := plan.Choices{Case: "case", Token: "token", Repair: true}
	for i, networks := range [][]any{{"10.244.1.0/24"}, {"10.244.2.0/24", "fd00:2::/64"}, {"10.244.3.0/24", "fd00:3::/64"}} {
		c.Earlier = append(c.Earlier, plan.EarlierObject{Ref: edit.Ref{Resource: "nodes", Name: fmt.Sprint("hm", i+1)}, From: i18n.Verbatim("vault:b1"),
			Body: edit.Object{"spec": edit.Object{"podCIDR": networks[0], "podCIDRs": networks, "providerID": "id"}}})
	}
	p, got := mustBuild(t, w, c), ""
	for _, e := range p.Edits() {
		got += fmt.Sprintln(e.Object.Name, e.Body["spec"])
	}
	const want = "hm2 map[podCIDR:10.244.2.0/24 podCIDRs:[10.244.2.0/24 fd00:2::/64] providerID:id]\nhm1 map[providerID:id]\nhm3 map[providerID:id]\n"
	if got != want || strings.Count(fmt.Sprint(p.Warnings), "so it gets a new one") != 2 {
		t.Errorf("got\n%swith the warnings %v, want\n%s", got, p.Warnings, want)
	}
}

func TestTaintIsMentionedOnlyIfANodeRegistersAgain(t *testing.T) {
	for _, known := range []int{2, 3} {
		w := stories.HealthyControlPlane().WithPrograms().NodesDeleted("hm1", "hm2", "hm3").EachObjects(func(o *cluster.APIObjects) { o.Nodes.Value = nil })
		c := plan.Choices{Case: "case", Token: "token", Repair: true}
		for i := range known {
			c.Earlier = append(c.Earlier, plan.EarlierObject{Ref: edit.Ref{Resource: "nodes", Name: fmt.Sprint("hm", i+1)}, From: i18n.Verbatim("vault:b1"), Body: edit.Object{}})
		}
		if warnings := fmt.Sprint(mustBuild(t, w, c).Warnings); strings.Contains(warnings, "kubeadm's taint") != (known < 3) {
			t.Errorf("with earlier versions of %d of the 3 Nodes, got the warnings %s", known, warnings)
		}
	}
}

func TestBindingsOfCertificates(t *testing.T) {
	for subject, want := range map[string]string{
		"CN=kubernetes-admin,O=kubeadm:cluster-admins":      "cluster-admin Group kubeadm:cluster-admins\n",
		"CN=kube-apiserver-kubelet-client":                  "system:kubelet-api-admin User kube-apiserver-kubelet-client\n",
		"CN=kube-apiserver-kubelet-client,O=system:masters": "",
	} {
		w, got := stories.HealthyControlPlane(), ""
		w.Cert("m2", "kubeconfig").Certificate.Value.Subject = subject
		for _, e := range plan.BindingsOfCertificates(w.Facts) {
			s := edit.List(e.Body, "subjects")[0]
			got += fmt.Sprintln(edit.Text(e.Body, "roleRef", "name"), edit.Text(s, "kind"), edit.Text(s, "name"))
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", subject, got, want)
		}
	}
}

func TestLostBindingsComeBack(t *testing.T) {
	w := stories.HealthyControlPlane().WithPrograms().EachObjects(func(o *cluster.APIObjects) {
		o.LostBindings = cluster.Is([]cluster.Binding{{Name: "system:kube-scheduler", Role: "system:kube-scheduler"},
			{Name: "system:coredns", Role: "system:coredns", Namespace: "kube-system", Subject: "coredns"}})
	})
	p, err := repairOf(w, true)
	if want := "edit-objects@hm1 restart-unit@kubelet.hm1 await-api@defaults.hm1"; err != nil || stepsInOrder(p) != want {
		t.Fatalf("got %s, %v; want %s", stepsInOrder(p), err, want)
	}
	if edits := p.Steps[0].Action.(action.EditObjects).Edits; len(edits) != 1 || edits[0].Object.Name != "system:coredns" {
		t.Errorf("got %v, want only the binding that no API server creates", edits)
	}
}

func TestUnlistedNodesThatStayDeletedAreMentioned(t *testing.T) {
	for _, noneLeft := range []bool{false, true} {
		w := stories.HealthyControlPlane().WithPrograms().NodesDeleted("hm1")
		for i := range w.Facts.Hosts {
			if noneLeft {
				w.Facts.Hosts[i].Node.Objects.Value.Nodes.Value = nil
			}
		}
		p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), plan.Choices{Case: "case", Token: "token", Repair: true})
		warnings := strings.Join(i18n.Strings(p.Warnings), " ")
		if err != nil || !strings.Contains(warnings, "stay deleted") || strings.Contains(warnings, "kubectl taint") != noneLeft {
			t.Fatalf("no Node left: %v; got the warnings %s and %v", noneLeft, warnings, err)
		}
		if node := marked(p.Edits()[0]); len(edit.List(node, "spec", "taints")) != 2 {
			t.Errorf("no Node left: %v; got %v, want a taint although salvor.yaml lists no worker", noneLeft, node)
		}
	}
}

// Nothing shows whether a Node that Salvor cannot reach still exists, so its last state decides.
func TestWhichEarlierNodesComeBack(t *testing.T) {
	w := stories.HealthyControlPlane().WithPrograms().NodesDeleted("hm1")
	c := plan.Choices{Case: "case", Token: "token", Repair: true}
	for _, n := range []struct{ name, network, condition, status string }{
		{"hm1", "10.244.0.0/24", "Ready", "Unknown"},
		{"ready", "10.244.1.0/24", "Ready", "True"},
		{"same-network", "10.244.1.0/24", "Ready", "True"},
		{"not-ready", "10.244.2.0/24", "Ready", "False"},
		{"under-pressure", "10.244.3.0/24", "DiskPressure", "True"},
		{"no-network-1", "", "Ready", "True"},
		{"no-network-2", "", "Ready", "True"},
	} {
		c.Earlier = append(c.Earlier, plan.EarlierObject{Ref: edit.Ref{Resource: "nodes", Name: n.name}, From: i18n.Verbatim("vault:b1"),
			Body: edit.Object{"metadata": edit.Object{"name": n.name}, "spec": edit.Object{"podCIDR": n.network},
				"status": edit.Object{"conditions": []any{edit.Object{"type": n.condition, "status": n.status}}}}})
	}
	var got []string
	for _, e := range mustBuild(t, w, c).Edits() {
		got = append(got, e.Object.Name)
	}
	if want := []string{"hm1", "ready", "no-network-1", "no-network-2"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// With kubeadm's taint, the cluster's pods could run nowhere.
func TestControlPlaneWithoutWorkersGetsNoTaint(t *testing.T) {
	w := stories.HealthyControlPlane().WithPrograms().NodesDeleted("hm1").EachObjects(func(o *cluster.APIObjects) {
		o.Nodes.Value = slices.DeleteFunc(slices.Clone(o.Nodes.Value), func(n cluster.NodeState) bool { return !strings.HasPrefix(n.Name, "hm") })
	})
	node := marked(mustBuild(t, w, plan.Choices{Case: "case", Token: "token", Repair: true}).Edits()[0])
	if taints := edit.List(node, "spec", "taints"); len(taints) > 1 {
		t.Errorf("got the taints %v, want only the kubelet's", taints)
	}
}

func TestKubeletIsRestartedOnceForBindingsAndItsNode(t *testing.T) {
	w := stories.HealthyControlPlane().WithPrograms().NodesDeleted("hm1", "hm2").EachObjects(func(o *cluster.APIObjects) {
		o.LostBindings = cluster.Is([]cluster.Binding{{Name: "system:kube-scheduler", Role: "system:kube-scheduler"}})
	})
	p, err := repairOf(w, true)
	steps := stepsInOrder(p)
	if err != nil || !strings.Contains(steps, "restart-unit@kubelet.hm1") || strings.Contains(steps, "restart-unit@register.hm1") || !strings.Contains(steps, "restart-unit@register.hm2") {
		t.Errorf("got %s, %v; want one restart of each kubelet", steps, err)
	}
}
