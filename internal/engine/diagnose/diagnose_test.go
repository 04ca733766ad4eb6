package diagnose_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/test/sample"
)

func has(fs []rules.Finding, c rules.Code) bool {
	for _, f := range fs {
		if f.Code == c {
			return true
		}
	}
	return false
}

func TestStories(t *testing.T) {
	for name, s := range stories.All() {
		t.Run(name, func(t *testing.T) {
			d := diagnose.Diagnose(s.World.Facts)
			if d.Scenario != s.Scenario || d.Level.String() != s.Level {
				t.Errorf("got %s %s, want %s %s", d.Scenario, d.Level, s.Scenario, s.Level)
			}
			if c, _ := d.Chosen(); c.ID != s.Source {
				t.Errorf("chose %q, want %q", c.ID, s.Source)
			}
			if s.Code != "" && !has(d.Findings, s.Code) {
				t.Errorf("finding %s is missing: %v", s.Code, d.Findings)
			}
			for _, f := range d.Findings {
				if len(f.Evidence) == 0 {
					t.Errorf("finding %s has no evidence", f.Code)
				}
			}
		})
	}
}

// The same facts always produce the same bytes.
func TestDeterministic(t *testing.T) {
	for name, s := range stories.All() {
		a, _ := json.Marshal(diagnose.Diagnose(s.World.Facts))
		for range sample.Size(8, 20) {
			if b, _ := json.Marshal(diagnose.Diagnose(s.World.Facts)); string(a) != string(b) {
				t.Fatalf("%s: two diagnoses of the same facts differ", name)
			}
		}
	}
}

// Making a fact unknown must not turn a broken cluster healthy, or make a snapshot the choice when
// the data is intact.
func TestUnknownIsNeverHealthy(t *testing.T) {
	take := map[string]func(*cluster.MemberFacts){
		"process": func(m *cluster.MemberFacts) { m.Process = cluster.Unknown[cluster.ProcessFacts]("taken") },
		"disk":    func(m *cluster.MemberFacts) { m.Disk = cluster.Unknown[cluster.DataDir]("taken") },
		"live":    func(m *cluster.MemberFacts) { m.Live = cluster.Unknown[cluster.LiveMember]("taken") },
		"space":   func(m *cluster.MemberFacts) { m.Space = cluster.Unknown[cluster.Space]("taken") },
		"certs":   func(m *cluster.MemberFacts) { m.Certificates = nil },
		"db":      func(m *cluster.MemberFacts) { m.Disk.Value.DB = cluster.Unknown[cluster.DB]("taken") },
		"log":     func(m *cluster.MemberFacts) { m.Disk.Value.Log = cluster.Unknown[cluster.Log]("taken") },
	}
	for name, story := range stories.All() {
		before := diagnose.Diagnose(story.World.Facts)
		for what, away := range take {
			for _, m := range story.World.Facts.Config.Members {
				n := m.Name
				if len(story.World.Facts.Hosts[n[1]-'1'].Members) == 0 {
					continue // nothing is known about this member anyway
				}
				t.Run(fmt.Sprintf("%s/%s/%s", name, what, n), func(t *testing.T) {
					s := stories.Named(name)
					s.World.Snapshot(70)
					away(s.World.Member(n))
					after := diagnose.Diagnose(s.World.Facts)
					if before.Scenario != diagnose.Healthy && after.Scenario == diagnose.Healthy {
						t.Errorf("%s became healthy", before.Scenario)
					}
					if c, ok := after.Chosen(); ok && c.Kind == selection.FromSnapshot && before.Level.Data == diagnose.D0 {
						t.Errorf("a snapshot became the choice though the data was intact: %s %s", after.Scenario, after.Level)
					}
				})
			}
		}
	}
}

func TestLossOfASnapshotIsCountedFromTheWitness(t *testing.T) {
	d := diagnose.Diagnose(stories.Serving().Gone("m1", "m2", "m3").Snapshot(70).Witness(99).Facts)
	c, _ := d.Chosen()
	if !c.Loss.Revisions.OK || c.Loss.Revisions.Value != 29 {
		t.Fatalf("loss is %+v, want 29 revisions", c.Loss.Revisions)
	}
	d = diagnose.Diagnose(stories.Serving().Gone("m1", "m2", "m3").Snapshot(70).Facts)
	if c, _ := d.Chosen(); c.Loss.Revisions.OK {
		t.Fatalf("without a witness the loss is unknown, not %d", c.Loss.Revisions.Value)
	}
}

func TestRevisionBumpIsNotCountedAsLoss(t *testing.T) {
	const bump = cluster.RevisionBump
	for name, x := range map[string]struct {
		snapshot, seen int64
		counted        bool
	}{
		"restored from this snapshot": {70, bump + 99, false},
		"restored from an older one":  {70, bump + 50, false},
		"restored twice":              {70, 2*bump + 99, false},
		"saved after the restore":     {bump + 70, bump + 99, true},
		"many writes":                 {70, 70 + bump/2, true},
	} {
		_, c := chosen(stories.Serving().Gone("m1", "m2", "m3").Snapshot(x.snapshot).Witness(x.seen))
		if got := c.Loss.Revisions; c.Kind != selection.FromSnapshot || got.OK != x.counted || got.OK && got.Value != x.seen-x.snapshot {
			t.Errorf("%s: %q loses %+v, want the snapshot with counted = %t", name, c.ID, got, x.counted)
		}
	}
}

func TestSurvivorsArePairedAcrossMembers(t *testing.T) {
	w := stories.Serving().Dead("m1", "m2", "m3").Gone("m1").Damaged("m2", cluster.DamageDB).Damaged("m3", cluster.DamageWAL)
	w.Member("m2").Disk.Value.Log.Value.LastIndex = 150
	w.Member("m3").Disk.Value.Log.Value.LastIndex = 60
	d := diagnose.Diagnose(w.Facts)
	c, ok := d.Chosen()
	if !ok || c.Log != "m2" || c.DB != "m3" {
		t.Fatalf("chose %+v, want the log of m2 with the db of m3", c)
	}
}

func TestForbiddenActionsSayWhy(t *testing.T) {
	for name, s := range stories.All() {
		d := diagnose.Diagnose(s.World.Facts)
		if d.Level.Data != diagnose.D0 || d.Scenario == diagnose.Healthy {
			continue
		}
		found := false
		for _, f := range d.Forbidden {
			found = found || f.Action == diagnose.ActRestore && strings.HasPrefix(f.Text.Key, "forbid.")
		}
		if !found {
			t.Errorf("%s: data is intact, but a restore is not forbidden", name)
		}
	}
}

// A witness or a snapshot may have its revision from either cluster.
func TestEachClusterHasItsOwnRevision(t *testing.T) {
	w := stories.Serving().Witness(5000)
	stories.OwnCluster(w, "m3")
	setPosition(w, "m3", 100, 3, 5000)
	f, _ := find(diagnose.Diagnose(w.Facts), rules.ClusterIDMismatch)
	const want = "[m3: cluster c2, members 1, revision 5000 the others: cluster c1, members 3, revision 90]"
	if got := fmt.Sprint(f.Evidence); got != want {
		t.Errorf("got the evidence %s, want %s", got, want)
	}
}

func TestSummaryBesideAPlanDoesNotSayThatNothingIsToBeDone(t *testing.T) {
	if got := diagnose.Diagnose(stories.Serving().Facts).WithPlan().Summary.String(); got != "All 3 members are serving." {
		t.Errorf("healthy: got %q", got)
	}
	if d := diagnose.Diagnose(stories.Serving().Gone("m3").Facts); d.WithPlan().Summary.String() != d.Summary.String() {
		t.Errorf("a lost member: got %q, want %q", d.WithPlan().Summary, d.Summary)
	}
}

func TestNoRebuildIsSuggestedWithoutASource(t *testing.T) {
	f := stories.Serving().Gone("m1", "m2", "m3").Facts
	if got := diagnose.RebuildCommand(f, diagnose.Diagnose(f)); got != "salvor diagnose --verbose" {
		t.Errorf("got %q, want the command that lists the sources", got)
	}
}

// Only the dbs say who votes, and a learner's disk does not count toward the quorum that a replacement needs.
func TestNoMemberIsReplacedWithoutAMemberList(t *testing.T) {
	for name, c := range map[string]struct {
		world  *stories.World
		unread []string
		want   diagnose.Scenario
	}{
		"no db is read":     {stories.Serving().Gone("m1").Dead("m2", "m3"), []string{"m2", "m3"}, diagnose.Unreachable},
		"one db is read":    {stories.Serving().Gone("m1").Dead("m2", "m3"), []string{"m2"}, diagnose.Stopped},
		"no member is lost": {stories.Serving().Dead("m1", "m2", "m3"), []string{"m1", "m2", "m3"}, diagnose.Stopped},
	} {
		for _, m := range c.unread {
			c.world.Member(m).Disk.Value.DB = cluster.Unknown[cluster.DB]("timed out")
		}
		d := diagnose.Diagnose(c.world.Facts)
		if d.Scenario != c.want || strings.HasPrefix(d.Next, "salvor diagnose") != (c.want == diagnose.Unreachable) {
			t.Errorf("%s: got %s with next step %q, want %s", name, d.Scenario, d.Next, c.want)
		}
		t.Log(d.Summary, d.Level, d.Allowed)
	}
}
