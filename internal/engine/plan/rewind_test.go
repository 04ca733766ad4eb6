package plan_test

import (
	"slices"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

const theSnapshot = "snapshot:hm1:/b/s.db"

func TestRewind(t *testing.T) {
	for story, says := range map[string]string{"healthy": "", "stopped": "", "given-up-spare": "", "certs-expired": "refusing", "disk-full": "refusing"} {
		p, err := planFrom(stories.Named(story).World.Snapshot(70), theSnapshot, func(c *plan.Choices) { c.Rewind = true })
		wantError(t, story, err, says)
		if err == nil && (!warns(p, "warning.rewind") || p.Loss.Revisions.OK != (story == "stopped") || p.TakesOver()) {
			t.Errorf("%s: got loss %+v and warnings %v, want a rewind warning, and a known loss only if stopped", story, p.Loss.Revisions, p.Warnings)
		}
	}
	w := stories.Serving().Unreached("m3").Snapshot(70)
	_, err := planFrom(w, theSnapshot, func(c *plan.Choices) { c.Rewind = true })
	wantError(t, "an unreachable member", err, "m3 is unreachable")
	w.GivenUp("m3").Facts.Hosts[2].StillListening = []string{"m3:2380"}
	_, err = planFrom(w, theSnapshot, func(c *plan.Choices) { c.Rewind = true })
	wantError(t, "a member marked as gone that still responds", err, "m3 is unreachable")
}

// A kubelet terminates every pod that its API server does not know, so the data must be replaced
// first.
func TestTakeoverRedirectsAfterRebuild(t *testing.T) {
	w := kubeadm(stories.Serving().Snapshot(70))
	takeover := plan.Takeover{At: w.Facts.At.Add(-time.Minute), Pools: plan.Pools{"worker": action.SetPool{To: []string{"standby"}}}}
	take := func(c *plan.Choices) { c.Takeover = &takeover }
	p, err := planFrom(w, theSnapshot, take)
	if err != nil || !p.TakesOver() || p.Loss.Revisions.OK || p.Loss.Since != takeover.At || warns(p, "warning.redirect") {
		t.Fatalf("got error %v, source %+v, warnings %v; want a takeover with an unknown loss", err, p.Source, p.Warnings)
	}
	inOrder(t, p, "canary@m1", "set-pool@worker", "release-component@kube-apiserver.hm1")
	if p.Undoes = "case-0"; p.TakesOver() {
		t.Error("its rollback is reported as a takeover")
	}
	takeover.Pools = nil
	if p, _ := planFrom(w, theSnapshot, take); !warns(p, "warning.redirect") {
		t.Errorf("got warnings %v, want one about redirecting the nodes", p.Warnings)
	}
}

// A rebuild is no rewind only if the diagnosis has advised it, and it loses nothing.
func TestRebuildOfRejectedFilesIsNoRewind(t *testing.T) {
	blocked := func() *stories.World {
		w := stories.HealthyControlPlane().Dead("m1", "m2", "m3").Snapshot(70)
		for _, name := range []string{"m1", "m2", "m3"} {
			w.Logged(name, "etcd", cluster.CauseOldStore, 1)
		}
		return w
	}
	for name, x := range map[string]struct {
		w            *stories.World
		source, want string
	}{
		"the advised member": {blocked(), "survivor:m1", "warning.rewind-rejected"},
		"a snapshot":         {blocked(), theSnapshot, "warning.rewind"},
		"nothing is blocked": {stories.Serving().Dead("m1", "m2", "m3"), "survivor:m1", "warning.rewind"},
	} {
		if p, err := planFrom(x.w, x.source, func(c *plan.Choices) { c.Rewind = true }); err != nil || !warns(p, x.want) {
			t.Errorf("%s: got the warnings %v and %v, want %s", name, p.Warnings, err, x.want)
		}
	}
}

func TestRewindSaysWhereTheNewerDataStays(t *testing.T) {
	for revision, isKept := range map[int64]bool{70: true, 1_000_000: false} {
		w := stories.Named("stopped").World.Snapshot(70)
		p, err := planFrom(w, theSnapshot, func(c *plan.Choices) { c.Rewind = true })
		p.Source.Revision.Value = revision
		if s, found := p.ReplacedData(w.Facts); err != nil || found != isKept || found && s.Kind != cluster.SourceCopy {
			t.Errorf("back to revision %d: got %v, %v, %v; want a copy: %v", revision, s, found, err, isKept)
		}
		if p.Source.Revision.OK = false; isKept {
			if s, found := p.ReplacedData(w.Facts); found {
				t.Errorf("got %v, want nothing without the source's revision", s)
			}
		}
	}
}

// A WAL on a dead volume never becomes readable, so a source that the operator names must be accepted.
func TestRestoreBesideAnUnreadWAL(t *testing.T) {
	for source, w := range map[string]*stories.World{
		theSnapshot:   stories.Serving().Gone("m2", "m3").Dead("m1").Snapshot(70),
		"remains:m1":  stories.Serving().Gone("m2", "m3").Dead("m1"),
		"survivor:m2": stories.Serving().Gone("m3").Dead("m1", "m2"),
	} {
		disk := &w.Member("m1").Disk.Value
		disk.Log, disk.ClusterID, disk.MemberID = cluster.Unknown[cluster.Log]("input/output error"), cluster.Known[cluster.ID]{}, cluster.Known[cluster.ID]{}
		if p, err := planFrom(w, source, func(c *plan.Choices) { c.Rewind = true }); err != nil || p.Loss.None() {
			t.Errorf("%s: got %v and the loss %+v, want a plan that asks to accept a loss", source, err, p.Loss)
		}
		if p, err := planFrom(w, ""); err == nil && p.HasStep(action.KindSetAside) {
			t.Errorf("beside %s: data is replaced although no source was named", source)
		}
		disk.DB.Value.Members = append(slices.Clip(disk.DB.Value.Members), cluster.MemberEntry{ID: 4, Name: "m4", PeerURLs: []string{"https://m4:2380"}})
		if _, err := planFrom(w, source, func(c *plan.Choices) { c.Rewind = true }); err == nil {
			t.Errorf("%s: got a plan, although the db lists a voter that may be serving", source)
		}
	}
}
