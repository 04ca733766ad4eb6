package plan_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// The other members are repaired without the reset host, its member is removed from the list, and the
// operator is not told to fix salvor.yaml.
func TestResetHost(t *testing.T) {
	w := kubeadm(stories.Serving().Gone("m2").Reset("m2"))
	d := diagnose.Diagnose(w.Facts)
	if d.Cause == nil || d.Cause.Code != rules.NodeReset || d.Next != "salvor workloads nodes repair hm2" || len(d.Unknown) > 0 {
		t.Errorf("got cause %+v, next %q, unknown %v; want a node reset and nodes repair", d.Cause, d.Next, d.Unknown)
	}
	p, err := plan.Build(w.Facts, d, choices())
	if err != nil {
		t.Fatal(err)
	}
	if _, ok := p.Step("remove-member@m2"); !ok || !slices.Equal(p.Expect.Members, []string{"m1", "m3"}) || !warns(p, "warning.reset") || !p.Loss.None() {
		t.Errorf("got members %v, steps %+v, loss %+v, warnings %v; want m2 removed with a warning and no loss", p.Expect.Members, p.Steps, p.Loss, p.Warnings)
	}
	inOrder(t, p, "save-snapshot@m1", "remove-member@m2")
	for _, s := range p.Steps {
		if s.Host == "hm2" {
			t.Errorf("%s is planned on the host that was reset", s.ID)
		}
	}

	for _, n := range []string{"m1", "m3"} {
		l := &w.Member(n).Live.Value.Members
		l.Value = slices.DeleteFunc(slices.Clone(l.Value), func(e cluster.MemberEntry) bool { return e.Name == "m2" })
	}
	d = diagnose.Diagnose(w.Facts)
	if _, err := plan.Build(w.Facts, d, choices()); !errors.Is(err, plan.ErrRefused) || !strings.Contains(err.Error(), "was reset") || d.Next != "salvor workloads nodes repair hm2" {
		t.Errorf("after its removal: got %v and next %q, want a refusal and nodes repair", err, d.Next)
	}

	w = kubeadm(stories.Serving().NoQuorum("m1").Gone("m2", "m3").Reset("m2"))
	if p = kubePlan(t, w); !slices.Equal(p.Expect.Members, []string{"m1", "m3"}) || !warns(p, "warning.reset") {
		t.Errorf("without a quorum: got members %v and warnings %v, want m1, m3 and a reset warning", p.Expect.Members, p.Warnings)
	}
}

// A member's startup configuration is checked before the member list is changed.
func TestMemberThatCannotRejoinIsNotRemoved(t *testing.T) {
	for want, start := range map[string]cluster.NextStart{
		"cannot start without /etc/kubernetes/manifests/etcd.yaml": {MissingFiles: []string{"/etc/kubernetes/manifests/etcd.yaml"}},
		"`rm -rf /d/m2`":                 {Deletes: []string{"rm -rf /d/m2"}},
		"cannot configure it to join: x": {Refuses: "x"},
	} {
		w := stories.Serving().Gone("m2")
		w.Member("m2").Start = cluster.Is(start)
		if _, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), choices()); !errors.Is(err, plan.ErrRefused) || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want a refusal with %q", start, err, want)
		}
	}
}
