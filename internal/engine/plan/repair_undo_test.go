package plan_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

func undoOf(items ...worklist.Item) plan.Choices {
	return plan.Choices{Case: "case", Token: "token", Repair: true, Undo: plan.ObjectUndo{Host: "hm2", ObjectRestore: plan.ObjectRestore{Objects: items}}}
}

func TestUndoAsARepairEndsWithTheCanary(t *testing.T) {
	w := stories.HealthyControlPlane().WithPrograms().WithWorkloads().DNSCrashes()
	w.Facts.Suspects = cluster.Is(cluster.Suspects{Link: cluster.LinkDNS, Undo: i18n.Verbatim("undo it")})
	c := undoOf(worklist.Item{Ref: worklist.Ref{Version: "v1", Resource: "configmaps", Kind: "ConfigMap", Namespace: "kube-system", Name: "coredns"}, Change: worklist.Edited})
	c.Undo.Reverts, c.Undo.Overwrites = []cluster.SetupChange{{Name: "ConfigMap kube-system/coredns"}}, []string{"ConfigMap kube-system/coredns"}
	p := mustBuild(t, w, c)
	const want = "make-objects@hm2 await-link@hm2 start-canary@hm1 walk-canary@hm1 walk-canary@hm2 walk-canary@hm3 end-canary@hm1"
	if _, shown := p.FileChanges(); stepsInOrder(p) != want || len(shown) != 1 || !p.IsWorthUndoing() {
		t.Errorf("got %s, which shows %v; want %s with one diff, and worth a rollback", stepsInOrder(p), shown, want)
	}
	if warnings := fmt.Sprint(p.Warnings); !strings.Contains(warnings, "changed again") || strings.Contains(warnings, "come back") {
		t.Errorf("got the warnings %s, want only that about the later edit", warnings)
	}
}

func TestBindingsThatTheUndoLacksComeFromTheirInstallers(t *testing.T) {
	binding := func(name string) worklist.Item {
		return worklist.Item{Ref: worklist.Ref{Group: "rbac.authorization.k8s.io", Version: "v1", Resource: "clusterrolebindings", Kind: "ClusterRoleBinding", Name: name}, Change: worklist.Created}
	}
	role := binding("system:coredns")
	role.Resource, role.Kind = "clusterroles", "ClusterRole"
	for _, c := range []struct {
		undone         []worklist.Item
		steps, warning string
	}{
		{[]worklist.Item{binding("system:kube-scheduler"), binding("system:coredns"), binding("ingress")}, "make-objects@hm2", "ClusterRoleBinding ingress"},
		{[]worklist.Item{binding("system:kube-scheduler")}, "make-objects@hm2 edit-objects@hm1", "come back (1)"},
		{[]worklist.Item{binding("system:kube-scheduler"), role}, "make-objects@hm2 edit-objects@hm1", "come back (2)"},
		{nil, "edit-objects@hm1 restart-unit@kubelet.hm1 await-api@defaults.hm1", "stay deleted"},
	} {
		w := stories.HealthyControlPlane().WithPrograms().EachObjects(func(o *cluster.APIObjects) {
			o.LostBindings = cluster.Is([]cluster.Binding{{Name: "system:kube-scheduler"}, {Name: "system:coredns", Namespace: "kube-system", Subject: "coredns"}})
		})
		w.Facts.Suspects = cluster.Is(cluster.Suspects{Link: cluster.LinkControllers, Changes: make([]cluster.SetupChange, 3)})
		if c.undone != nil {
			w.Facts.Suspects.Value.Undo = i18n.Verbatim("undo it")
		}
		if p := mustBuild(t, w, undoOf(c.undone...)); stepsInOrder(p) != c.steps || !strings.Contains(fmt.Sprint(p.Warnings), c.warning) {
			t.Errorf("got %s with the warnings %v; want %s and %q", stepsInOrder(p), p.Warnings, c.steps, c.warning)
		} else if _, omits := p.Omitted(); omits != (c.undone == nil) {
			t.Errorf("with %d objects in the undo, the plan counts as partial: %v", len(c.undone), omits)
		}
	}
}

func TestRepairIsWholeIfOnlyTheLostBindingsWereDeleted(t *testing.T) {
	for link, deleted := range map[cluster.LinkName]int{cluster.LinkControllers: 2, cluster.LinkDNS: 3} {
		w := stories.HealthyControlPlane().WithPrograms().EachObjects(func(o *cluster.APIObjects) {
			o.LostBindings = cluster.Is([]cluster.Binding{{Name: "system:kube-scheduler"}, {Name: "system:kube-controller-manager"}})
		})
		w.Facts.Suspects = cluster.Is(cluster.Suspects{Link: link, Changes: make([]cluster.SetupChange, deleted)})
		if warning, omits := mustBuild(t, w, undoOf()).Omitted(); omits {
			t.Errorf("%d changes for the link %s: got the warning %q, want none", deleted, link, warning)
		}
	}
}
