package objectdiff_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube/objectdiff"
)

// Container runtimes show which Pods were created, recreated and deleted, but only on their own nodes.
func TestCompareRunning(t *testing.T) {
	pod := func(name, node, phase, annotations string) objectdiff.Entry {
		return object(objectdiff.PodPrefix+"shop/"+name, `{"apiVersion":"v1","kind":"Pod","metadata":{"namespace":"shop","name":"`+name+`","uid":"`+name+`","annotations":{`+annotations+`}},
			"spec":{"nodeName":"`+node+`","containers":[{"image":"web:1"}]},"status":{"phase":"`+phase+`"}}`, 7)
	}
	runs := func(name, uid string) cluster.RunningPod {
		return cluster.RunningPod{Namespace: "shop", Name: name, UID: uid, Created: born(), Images: []string{"web:2"}}
	}
	stored := stream(pod("db-0", "n1", "Running", ""), pod("elsewhere", "n2", "Running", ""), pod("ended", "n1", "Succeeded", ""), pod("gone", "n1", "Running", ""),
		pod("same", "n1", "Running", ""), pod("static", "n1", "Running", `"kubernetes.io/config.mirror":"x"`), pod("waited", "", "Pending", ""))
	var out strings.Builder
	sum, err := objectdiff.CompareRunning(t.Context(), stored, map[string][]cluster.RunningPod{
		"n1": {runs("new", "new"), runs("same", "same"), runs("db-0", "another"), runs("waited", "waited")}}, objectdiff.NewText(&out).Change)
	if err != nil || sum.Same != 2 {
		t.Errorf("%d are the same, want 2: %v", sum.Same, err)
	}
	want := `pods
		~ shop/db-0 recreated, created 2026-02-03T04:05:06Z, images web:1 -> web:2
		- shop/gone revision 7, images web:1
		+ shop/new created 2026-02-03T04:05:06Z, images web:2`
	if d := cmp.Diff(strings.Fields(want), strings.Fields(out.String())); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}
