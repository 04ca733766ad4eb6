package plan

import (
	"reflect"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

func TestApprovalDoesNotCoverALargerLoss(t *testing.T) {
	var shown Plan
	shown.Loss.Revisions, shown.Loss.SeparateWrites, shown.Loss.Proven = cluster.Is[int64](5), 2, true
	for name, tc := range map[string]struct {
		change func(*Plan)
		want   bool
	}{
		"same loss":            {func(*Plan) {}, true},
		"fewer revisions":      {func(p *Plan) { p.Loss.Revisions.Value-- }, true},
		"more revisions":       {func(p *Plan) { p.Loss.Revisions.Value++ }, false},
		"possibly more":        {func(p *Plan) { p.Loss.PossibleRevisions = 6 }, false},
		"unknown loss":         {func(p *Plan) { p.Loss.Revisions = cluster.Known[int64]{} }, false},
		"more separate writes": {func(p *Plan) { p.Loss.SeparateWrites++ }, false},
		"no longer proven":     {func(p *Plan) { p.Loss.Proven = false }, false},
	} {
		now := shown
		tc.change(&now)
		if got := losesNoMore(shown, now); got != tc.want {
			t.Errorf("%s: losesNoMore = %t, want %t", name, got, tc.want)
		}
	}
}

func TestApprovalDoesNotCoverALessCertainLoss(t *testing.T) {
	undetected := selection.Loss{Revisions: cluster.Is[int64](0)}
	withPods := selection.Loss{Revisions: cluster.Is[int64](0), UnknownPods: make([]selection.UnknownPod, 1)}
	five := func(proven, bounded bool) selection.Loss {
		return selection.Loss{Revisions: cluster.Is[int64](5), Proven: proven, Bounded: bounded}
	}
	for name, tc := range map[string]struct {
		shown, now selection.Loss
		want       bool
	}{
		"still undetected":  {undetected, undetected, true},
		"proven to be none": {undetected, lossless(), true},
		"pods show a loss":  {undetected, withPods, false},
		"pods were shown":   {withPods, withPods, true},
		"still bounded":     {five(false, true), five(false, true), true},
		"never bounded":     {five(false, false), five(false, false), true},
		"no longer bounded": {five(false, true), five(false, false), false},
		"no longer proven":  {five(true, true), five(false, true), false},
		"no longer counted": {five(false, false), selection.Loss{}, false},
	} {
		if got := losesNoMore(Plan{Loss: tc.shown}, Plan{Loss: tc.now}); got != tc.want {
			t.Errorf("%s: losesNoMore = %t, want %t", name, got, tc.want)
		}
	}
}

func TestCurrentLossChangesOnlyForARewindThatKeptServing(t *testing.T) {
	for name, tc := range map[string]struct {
		change  func(*Plan, *diagnose.Diagnosis)
		updated bool
		pods    int
	}{
		"more pods":     {func(*Plan, *diagnose.Diagnosis) {}, true, 2},
		"fewer pods":    {func(_ *Plan, d *diagnose.Diagnosis) { d.Candidates[1].Loss.UnknownPods = nil }, true, 1},
		"source gone":   {func(_ *Plan, d *diagnose.Diagnosis) { d.Candidates = d.Candidates[:1] }, false, 1},
		"no quorum":     {func(_ *Plan, d *diagnose.Diagnosis) { d.Candidates = d.Candidates[1:] }, false, 1},
		"a fixed loss":  {func(p *Plan, _ *diagnose.Diagnosis) { p.Loss.Revisions = cluster.Is[int64](5) }, false, 1},
		"from a member": {func(p *Plan, _ *diagnose.Diagnosis) { p.Source.Kind = selection.FromSurvivor }, false, 1},
	} {
		p := rebuildOfOne()
		p.Loss.UnknownPods = make([]selection.UnknownPod, 1)
		d := diagnose.Diagnosis{Candidates: []selection.Candidate{{Kind: selection.FromQuorum}, p.Source}}
		d.Candidates[1].Loss = selection.Loss{Revisions: cluster.Is[int64](7), UnknownPods: make([]selection.UnknownPod, 2)}
		tc.change(&p, &d)
		got := p.CurrentLoss(d)
		if strings.Contains(got.Revisions.Why, "7 revisions so far") != tc.updated || len(got.UnknownPods) != tc.pods || !tc.updated && !reflect.DeepEqual(got, p.Loss) {
			t.Errorf("%s: got %+v, want updated = %t and %d pods", name, got, tc.updated, tc.pods)
		}
	}
}

func TestCurrentLossNamesAPodThatWasNotShown(t *testing.T) {
	p := rebuildOfOne()
	p.Loss.UnknownPods = []selection.UnknownPod{{UID: "ended"}}
	d := diagnose.Diagnosis{Candidates: []selection.Candidate{{Kind: selection.FromQuorum}, p.Source}}
	d.Candidates[1].Loss.UnknownPods = []selection.UnknownPod{{UID: "started"}}
	if got := p.CurrentLoss(d).UnknownPods; len(got) != 1 || got[0].UID != "started" {
		t.Errorf("got %+v, want the pod that runs now", got)
	}
}
