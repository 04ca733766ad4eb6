package plan_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// TestAMachineThatWasReset: the others are repaired without it, it leaves the list, and
// nobody is told to mend salvor.yaml.
func TestAMachineThatWasReset(t *testing.T) {
	w := kubeadm(stories.Serving().Gone("m2").Reset("m2"))
	d := diagnose.Diagnose(w.Facts)
	if d.Cause == nil || d.Cause.Code != diagnose.NodeReset || d.Next != "salvor nodes repair hm2" || len(d.Unknown) > 0 {
		t.Errorf("cause %+v, next %q, unknown %v", d.Cause, d.Next, d.Unknown)
	}
	p, err := plan.Build(w.Facts, d, choices())
	if err != nil {
		t.Fatal(err)
	}
	if _, ok := p.Step("remove-member@m2"); !ok || !slices.Equal(p.Expect.Members, []string{"m1", "m3"}) || !warns(p, "warning.reset") || !p.Loss.None() {
		t.Errorf("%v: %+v, loss %+v, warnings %v", p.Expect.Members, p.Steps, p.Loss, p.Warnings)
	}
	inOrder(t, p, "save-snapshot@m1", "remove-member@m2")
	for _, s := range p.Steps {
		if s.Host == "hm2" {
			t.Errorf("%s is planned on the machine that was reset", s.ID)
		}
	}

	for _, n := range []string{"m1", "m3"} {
		l := &w.M(n).Live.Value.Members
		l.Value = slices.DeleteFunc(slices.Clone(l.Value), func(e cluster.MemberEntry) bool { return e.Name == "m2" })
	}
	d = diagnose.Diagnose(w.Facts)
	if _, err := plan.Build(w.Facts, d, choices()); !errors.Is(err, plan.ErrRefused) || !strings.Contains(err.Error(), "was reset") || d.Next != "salvor nodes repair hm2" {
		t.Errorf("once it is out of the list: %v, next %q", err, d.Next)
	}

	w = kubeadm(stories.Serving().Alone("m1").Gone("m2", "m3").Reset("m2"))
	if p = kubePlan(t, w); !slices.Equal(p.Expect.Members, []string{"m1", "m3"}) || !warns(p, "warning.reset") {
		t.Errorf("without a quorum %v are rebuilt, warnings %v", p.Expect.Members, p.Warnings)
	}
}

// TestNobodyIsRemovedWhoCannotJoin: what starts a member is looked at before the list is
// changed.
func TestNobodyIsRemovedWhoCannotJoin(t *testing.T) {
	for want, start := range map[string]cluster.NextStart{
		"put /etc/kubernetes/manifests/etcd.yaml back first": {Gone: []string{"/etc/kubernetes/manifests/etcd.yaml"}},
		"`rm -rf /d/m2`":       {Deletes: []string{"rm -rf /d/m2"}},
		"cannot be told to: x": {Refuses: "x"},
	} {
		w := stories.Serving().Gone("m2")
		w.M("m2").Start = cluster.Is(start)
		if _, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), choices()); !errors.Is(err, plan.ErrRefused) || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v", start, err)
		}
	}
}
