package plan_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// fromSnapshot returns the plan for a cluster whose disks are gone, from an intact snapshot on hm1.
// Other snapshots are stored at the same path on another host, and at another path on hm1.
func fromSnapshot(t *testing.T, chosen, others cluster.DB) plan.Plan {
	t.Helper()
	w := stories.Serving().Gone("m1", "m2", "m3").Snapshot(80)
	s := &w.Facts.Hosts[0].Snapshots[0]
	s.DB.Value.Size, s.DB.Value.InUse = chosen.Size, chosen.InUse
	if chosen.Members != nil {
		s.DB.Value.Members = chosen.Members
	}
	other := *s
	others.Revision = 10
	if others.Members == nil {
		others.Members = s.DB.Value.Members
	}
	other.DB = cluster.Is(others)
	w.Facts.Hosts[1].Snapshots = append(w.Facts.Hosts[1].Snapshots, other)
	other.Path = "/b/older.db"
	w.Facts.Hosts[0].Snapshots = append(w.Facts.Hosts[0].Snapshots, other)
	for i := range w.Facts.Config.Members {
		w.Facts.Config.Members[i].Run = cluster.Supervisor{Process: &cluster.Process{Command: []string{"/usr/bin/etcd", "--name=x"}}}
	}
	c := choices()
	c.Source = "snapshot:hm1:/b/s.db"
	p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), c)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// Only the chosen snapshot is compared with the quota.
func TestQuotaWarningUsesChosenSnapshot(t *testing.T) {
	big, small := cluster.DB{Size: 3 << 30, InUse: 3 << 30}, cluster.DB{Size: 3 << 30, InUse: 1 << 30}
	for _, c := range []struct {
		chosen, others cluster.DB
		warns          bool
	}{{big, small, true}, {small, big, false}, {cluster.DB{Size: 3 << 30}, small, true}} {
		p := fromSnapshot(t, c.chosen, c.others)
		if got := strings.Contains(fmt.Sprint(p.Warnings), "may exceed the quota of m1"); got != c.warns {
			t.Errorf("%d of %d MiB in use: got %v, want a quota warning: %t", c.chosen.InUse>>20, c.chosen.Size>>20, p.Warnings, c.warns)
		}
	}
}

// Many clusters use the same member names, and the revision of another cluster's snapshot says nothing
// about the loss.
func TestForeignSnapshotHasUnknownLoss(t *testing.T) {
	strangers := []cluster.MemberEntry{{ID: 99, Name: "m1", PeerURLs: []string{"https://x:2380"}}}
	ours := []cluster.MemberEntry{{ID: 98, Name: "renamed", PeerURLs: []string{"https://m1:2380"}}}
	if p := fromSnapshot(t, cluster.DB{Members: strangers}, cluster.DB{Members: ours}); p.Loss.Revisions.OK || p.Loss.Proven || !strings.Contains(p.Loss.Revisions.Why, "another cluster") {
		t.Errorf("another cluster's members: got %+v, want an unknown loss", p.Loss)
	}
	if p := fromSnapshot(t, cluster.DB{Members: ours}, cluster.DB{Members: strangers}); strings.Contains(p.Loss.Revisions.Why, "another cluster") {
		t.Errorf("our members: got %+v, want no mention of another cluster", p.Loss)
	}
}

// Each unusable source has its own message, and the sentinel error that selects the exit code.
func TestUnusableSources(t *testing.T) {
	w := stories.Serving().NoQuorum("m1").Gone("m2", "m3").Snapshot(10)
	bad := selection.Candidate{ID: "snapshot:hm1:/b/bad.db", Kind: selection.FromSnapshot, Integrity: selection.Unusable,
		Why: i18n.Stored("candidate.digest-wrong")}
	vault := selection.Candidate{ID: "vault:x", Kind: selection.FromVault, Integrity: selection.Intact}
	for _, c := range []struct {
		name, source, says string
		want               error
		change             func(*diagnose.Diagnosis)
	}{
		{"an unusable candidate", bad.ID, "unusable", plan.ErrNoCandidate, nil},
		{"an unknown one", "snapshot:hm1:/b/typo.db", "unknown candidate", nil, nil},
		{"one that was not fetched", vault.ID, "has not been fetched", plan.ErrNoCandidate, nil},
		{"nothing is recommended", "", "", plan.ErrNoCandidate, func(d *diagnose.Diagnosis) { d.Candidates = []selection.Candidate{bad} }},
		{"too little was seen to recommend", "", "", plan.ErrInsufficientFacts, func(d *diagnose.Diagnosis) {
			d.Candidates, d.Level.Data = []selection.Candidate{bad}, diagnose.DUnknown
		}},
		{"only page recovery is possible", "", "--source remains:m1", plan.ErrNoCandidate, func(d *diagnose.Diagnosis) {
			doubt := i18n.Stored("candidate.digest-wrong")
			d.Candidates = []selection.Candidate{bad, {ID: "remains:m1", Kind: selection.FromPages, Integrity: selection.Intact, Loss: selection.Loss{Doubt: &doubt}}}
		}},
	} {
		d := diagnose.Diagnose(w.Facts)
		d.Candidates = append(d.Candidates, bad, vault)
		if c.change != nil {
			c.change(&d)
		}
		ch := choices()
		ch.Source = c.source
		_, err := plan.Build(w.Facts, d, ch)
		if err == nil || c.want != nil && !errors.Is(err, c.want) || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: got %v, want %v with %q", c.name, err, c.want, c.says)
		}
	}
}

// The db is copied only after both members are stopped.
func TestDBIsCopiedToHostOfWAL(t *testing.T) {
	w := stories.Serving().NoQuorum("m1", "m2").Gone("m3").Dead("m1", "m2")
	w.Damaged("m1", cluster.DamageDB)
	w.Damaged("m2", cluster.DamageWAL)
	p := kubePlan(t, w)
	s, ok := p.Step("salvage@m1")
	a, is := s.Action.(action.Salvage)
	if !ok || !is || p.Source.DB != "m2" || p.Source.Log != "m1" {
		t.Fatalf("got %+v from %+v, want a salvage of m2's db with m1's WAL", s, p.Source)
	}
	c, ok := p.Step("copy-files@m2-db")
	if copied, is := c.Action.(action.CopyFiles); !ok || !is || c.Host != "hm1" || copied.FromHost != "hm2" || copied.To != a.DB || copied.From != "/d/m2/member/snap/db" || a.WALDir != "/d/m1/member/wal" {
		t.Errorf("got %+v and then %+v, want m2's db copied to hm1 and salvaged there", c, a)
	}
	for _, stop := range []plan.StepID{"stop-member@m1", "stop-member@m2"} {
		if !comesAfter(p, c.ID, stop) || !comesAfter(p, s.ID, c.ID) {
			t.Errorf("files are read before %s", stop)
		}
	}
}

// A snapshot whose members share only their names with ours has an unknown loss, because many
// clusters have an m1. A snapshot without a member list is not considered foreign.
func TestForeignSnapshotDetection(t *testing.T) {
	stranger := []cluster.MemberEntry{{ID: 77, Name: "m1", PeerURLs: []string{"https://x:2380"}}}
	for name, c := range map[string]struct {
		members []cluster.MemberEntry
		another bool
	}{"ours": {nil, false}, "another's": {stranger, true}, "without a list": {[]cluster.MemberEntry{}, false}} {
		loss := fromSnapshot(t, cluster.DB{Members: c.members}, cluster.DB{}).Loss
		if got := strings.Contains(loss.Revisions.Why, "from another cluster"); got != c.another {
			t.Errorf("%s: got %+v, want another cluster: %t", name, loss, c.another)
		}
	}
}

func TestNewWALOfRunningMemberIsNotReplayed(t *testing.T) {
	for running, want := range map[bool]string{true: "", false: "/d/m1/member/wal"} {
		w := stories.Serving().Gone("m2", "m3").Dead("m1").Damaged("m1", cluster.DamageBehind)
		w.Member("m1").Process.Value.Running = running
		p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), choices())
		if err != nil {
			t.Fatal(err)
		}
		step, _ := p.Step("salvage@m1")
		if a, ok := step.Action.(action.Salvage); !ok || a.WALDir != want || a.DB == "" {
			t.Errorf("running is %v: the salvage is %+v, want the WAL %q", running, step.Action, want)
		}
	}
}

func TestWALSalvageIgnoresForeignDB(t *testing.T) {
	w := stories.Serving().Gone("m1", "m3").Dead("m2").Damaged("m2", cluster.DamageOtherLog)
	log := &w.Member("m2").Disk.Value.Log.Value
	log.FromBootstrap, log.Writes = true, 100
	named := choices()
	named.Source = "survivor:m2"
	p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), named)
	if err != nil {
		t.Fatal(err)
	}
	s, _ := p.Step("salvage@m2")
	if a, _ := s.Action.(action.Salvage); a.DB != "" || a.WALDir != "/d/m2/member/wal" {
		t.Errorf("got %+v, want m2's WAL and no db", s.Action)
	}
}
