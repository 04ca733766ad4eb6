package plan_test

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/run/action"
)

const theSnapshot = "snapshot:hm1:/b/s.db"

func TestGoingBackInTime(t *testing.T) {
	for story, says := range map[string]string{"healthy": "", "stopped": "", "given-up-spare": "", "certs-expired": "refuses", "disk-full": "refuses"} {
		p, err := from(stories.Named(story).World.Snapshot(70), theSnapshot, func(c *plan.Choices) { c.Rewind = true })
		refused(t, story, err, says)
		if err == nil && (!warns(p, "warning.rewind") || p.Loss.Revisions.OK != (story == "stopped") || p.TakesOver()) {
			t.Errorf("%s: it loses %+v: %v", story, p.Loss.Revisions, p.Warnings)
		}
	}
	w := stories.Serving().Unreached("m3").Snapshot(70)
	_, err := from(w, theSnapshot, func(c *plan.Choices) { c.Rewind = true })
	refused(t, "a member out of sight", err, "m3 cannot be seen")
	w.GivenUp("m3").Facts.Hosts[2].Heard = []string{"m3:2380"}
	_, err = from(w, theSnapshot, func(c *plan.Choices) { c.Rewind = true })
	refused(t, "one that is given up and answers", err, "m3 cannot be seen")
}

// TestATakeoverSendsNodesOnlyToItsNewData: a kubelet ends every pod that its API server does not know.
func TestATakeoverSendsNodesOnlyToItsNewData(t *testing.T) {
	w := kubeadm(stories.Serving().Snapshot(70))
	takeover := plan.Takeover{At: w.Facts.At.Add(-time.Minute), Pools: plan.Pools{"worker": action.SetPool{To: []string{"standby"}}}}
	take := func(c *plan.Choices) { c.Takeover = &takeover }
	p, err := from(w, theSnapshot, take)
	if err != nil || !p.TakesOver() || p.Loss.Revisions.OK || p.Loss.Since != takeover.At || warns(p, "warning.redirect") {
		t.Fatalf("%v; from %+v: %v", err, p.Source, p.Warnings)
	}
	inOrder(t, p, "canary@m1", "set-pool@worker", "release-component@kube-apiserver.hm1")
	if p.Undoes = "case-0"; p.TakesOver() {
		t.Error("its rollback is taken for a takeover")
	}
	takeover.Pools = nil
	if p, _ := from(w, theSnapshot, take); !warns(p, "warning.redirect") {
		t.Errorf("nobody is told to send the nodes here: %v", p.Warnings)
	}
}
