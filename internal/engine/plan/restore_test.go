package plan_test

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func TestANamedSourceStopsTheMembers(t *testing.T) {
	for story, says := range map[string]string{"one-stopped": "", "member-lost": "", "no-space": "", "stopped": "",
		"healthy": "nothing to recover", "certs-expired": "refusing", "disk-full": "refusing", "not-configured": "not enough information"} {
		p, err := planFrom(stories.Named(story).World.Snapshot(70), theSnapshot)
		wantError(t, story, err, says)
		if err != nil {
			continue
		}
		if inOrder(t, p, "stop-member@m1", "set-aside@m1"); p.Loss.None() {
			t.Errorf("%s: --yes would approve the plan", story)
		}
	}
}

func TestASnapshotOfOtherMembersIsRestoredOnlyByName(t *testing.T) {
	w := stories.Serving().Gone("m1", "m2", "m3").Snapshot(70)
	s := &w.Facts.Hosts[0].Snapshots[0]
	s.DB.Value.Members = []cluster.MemberEntry{{ID: 9, Name: "old", PeerURLs: []string{"https://old:2380"}}}
	_, err := planFrom(w, "")
	wantError(t, "not named", err, "no usable candidate")
	if next := diagnose.Diagnose(w.Facts).Next; next != "salvor restore "+theSnapshot {
		t.Errorf("the next command is %q, want a restore of the snapshot", next)
	}
	if p, err := planFrom(w, theSnapshot); err != nil || p.Loss.Revisions.OK {
		t.Errorf("named: error %v, loss %+v; want a plan with an unknown loss", err, p.Loss)
	}
	s.Trailer = cluster.TrailerMissing
	_, err = planFrom(w, theSnapshot)
	wantError(t, "without a checksum", err, "no usable candidate")
}

func TestACopiedSnapshotIsAsOldAsItsData(t *testing.T) {
	w := stories.Serving().Gone("m1", "m2", "m3").Snapshot(70)
	saved := w.Facts.At.Add(-72 * time.Hour)
	w.Facts.Hosts[0].Snapshots[0].Hazards = cluster.Is(cluster.Hazards{Renewed: saved})
	if p, err := planFrom(w, ""); err != nil || !p.Loss.Since.Equal(saved) {
		t.Errorf("error %v; writes are lost since %s, want %s", err, p.Loss.Since, saved)
	}
}

func TestSourceTimeOnlyMakesASourceOlder(t *testing.T) {
	w := stories.Serving().Gone("m1", "m2", "m3").Snapshot(70)
	file := w.Facts.Hosts[0].Snapshots[0].Modified
	earlier := file.Add(-time.Hour)
	for given, want := range map[time.Time]time.Time{{}: file, earlier: earlier, file.Add(time.Minute): file} {
		p, err := planFrom(w, theSnapshot, func(c *plan.Choices) { c.SourceTime = given })
		if err != nil || !p.Source.At.Equal(want) || !p.Loss.Since.Equal(want) {
			t.Errorf("given %s: source of %s, loss since %s, error %v; want %s", given, p.Source.At, p.Loss.Since, err, want)
		}
	}
}

func TestRestoreWarnsOfAnotherCluster(t *testing.T) {
	for name, c := range map[string]struct {
		expected, source string // kube-system UIDs
		want             bool
	}{
		"same UID":        {"a", "a", false},
		"other UID":       {"a", "b", true},
		"source has none": {"a", "", false},
		"none expected":   {"", "b", false},
	} {
		w := stories.Serving().Gone("m1", "m2", "m3").Snapshot(70).Snapshot(60)
		w.Facts.Config.Identity.KubeSystemUID = c.expected
		files := w.Facts.Hosts[0].Snapshots
		files[0].Hazards = cluster.Is(cluster.Hazards{System: c.source})
		files[1].Path, files[1].Hazards = "/b/unused.db", cluster.Is(cluster.Hazards{System: "c"})
		if p, err := planFrom(w, theSnapshot); err != nil || p.RestoresOtherCluster() != c.want {
			t.Errorf("%s: got %t, %v; want %t", name, p.RestoresOtherCluster(), err, c.want)
		}
	}
}
