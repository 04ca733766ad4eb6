package plan_test

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func choices() plan.Choices { return plan.Choices{Case: "case-1", Token: "token-1"} }

func build(t *testing.T, name string) (plan.Plan, error) {
	t.Helper()
	f := stories.Named(name).World.Facts
	return plan.Build(f, diagnose.Diagnose(f), choices())
}

// The plan for every story is safe and deterministic, and survives a JSON round trip. Otherwise it is
// refused for the expected reason.
func TestEveryStory(t *testing.T) {
	refused := map[string]error{
		"healthy": plan.ErrHealthy, "given-up-alive": plan.ErrHealthy, "given-up-spare": plan.ErrRefused, "certs-expired": plan.ErrRefused, "one-barred": plan.ErrRefused, "rewound": plan.ErrRefused, "twin": plan.ErrRefused, "auth": plan.ErrRefused, "not-configured": plan.ErrInsufficientFacts, "disk-full": plan.ErrRefused, "partition": plan.ErrRefused,
		"diverged": plan.ErrRefused, "two-unreached": plan.ErrInsufficientFacts, "given-up-heard": plan.ErrInsufficientFacts, "all-unreached": plan.ErrInsufficientFacts, "nothing-left": plan.ErrNoCandidate,
	}
	for name := range stories.All() {
		t.Run(name, func(t *testing.T) {
			p, err := build(t, name)
			if want := refused[name]; want != nil {
				if !errors.Is(err, want) {
					t.Fatalf("got %v, want %v", err, want)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			again, err := build(t, name)
			if err != nil || again.ID != p.ID {
				t.Fatalf("the same facts gave plan %s, then %s (%v)", p.ID, again.ID, err)
			}
			b, err := json.Marshal(p)
			if err != nil {
				t.Fatal(err)
			}
			var back plan.Plan
			if err := json.Unmarshal(b, &back); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(p.Steps, back.Steps); diff != "" {
				t.Fatalf("the plan does not survive a JSON round trip:\n%s", diff)
			}
			if err := back.VerifyID(); err != nil {
				t.Fatal(err)
			}
		})
	}
}

// TestSteps pins the order of the steps.
func TestSteps(t *testing.T) {
	want := map[string]string{
		"stopped":     "start-member@m1 start-member@m2 start-member@m3 await-quorum@m1 canary@m1",
		"member-lost": "save-snapshot@m1 stop-member@m3 remove-member@m3 set-aside@m3 add-learner@m3 start-member@m3 promote-learner@m3 await-quorum@m1 canary@m1",
		"majority-lost": "stop-member@m1 stop-member@m2 stop-member@m3 salvage@m1 build-member@m1 copy-files@hm2-image build-member@m2 copy-files@hm3-image build-member@m3 " +
			"set-aside@m1 put-in-place@m1 set-aside@m2 put-in-place@m2 set-aside@m3 put-in-place@m3 start-member@m1 start-member@m2 start-member@m3 await-quorum@m1 canary@m1",
		"all-lost": "check-image@hm1 stop-member@m1 stop-member@m2 stop-member@m3 build-member@m1 copy-files@hm2-image build-member@m2 copy-files@hm3-image build-member@m3 " +
			"set-aside@m1 put-in-place@m1 set-aside@m2 put-in-place@m2 set-aside@m3 put-in-place@m3 start-member@m1 start-member@m2 start-member@m3 await-quorum@m1 canary@m1",
		"no-space": "save-snapshot@m1 compact@m1 defragment@m2 defragment@m3 defragment@m1 disarm-alarm@m1 await-quorum@m1 canary@m1",
		"impostor": "save-snapshot@m1 stop-member@m3 remove-member@m3 set-aside@m3 add-learner@m3 start-member@m3 promote-learner@m3 await-quorum@m1 canary@m1",
	}
	for name, steps := range want {
		p, err := build(t, name)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		var got []string
		for _, s := range p.Steps {
			got = append(got, string(s.ID))
		}
		if diff := cmp.Diff(strings.Fields(steps), got); diff != "" {
			t.Errorf("%s:\n%s", name, diff)
		}
	}
}

// The test breaks a valid plan in each way that Check detects.
func TestUnsafePlansAreRefused(t *testing.T) {
	find := func(p plan.Plan, id plan.StepID) *plan.Step {
		for i := range p.Steps {
			if p.Steps[i].ID == id {
				return &p.Steps[i]
			}
		}
		t.Fatalf("no step %s", id)
		return nil
	}
	for name, breakIt := range map[string]func(*plan.Plan){
		"moved before it is built": func(p *plan.Plan) { find(*p, "set-aside@m1").Needs = []plan.StepID{"stop-member@m1"} },
		"does not come before":     func(p *plan.Plan) { find(*p, "salvage@m1").Needs = []plan.StepID{"canary@m1"} },
		"not stopped":              func(p *plan.Plan) { find(*p, "salvage@m1").Needs = nil },
		"unknown host":             func(p *plan.Plan) { find(*p, "canary@m1").Host = "nowhere" },
		"one name twice":           func(p *plan.Plan) { find(*p, "set-aside@m2").ID = "set-aside@m1" },
	} {
		p, err := build(t, "majority-lost")
		if err != nil {
			t.Fatal(err)
		}
		breakIt(&p)
		if err := p.Check(); err == nil {
			t.Errorf("%s: Check passed, want an error", name)
		}
		if err := p.VerifyID(); err == nil {
			t.Errorf("%s: the plan's ID still matches", name)
		}
	}
	p, err := build(t, "no-space")
	if err != nil {
		t.Fatal(err)
	}
	find(p, "defragment@m3").Needs = []plan.StepID{"compact@m1"}
	if err := p.Check(); err == nil {
		t.Error("two members were defragmented at the same time")
	}
}

// An unreadable backup location does not prevent page recovery if the operator asks for it.
func TestPageRecoveryDespiteUnreadableBackups(t *testing.T) {
	w := stories.Serving().Dead("m1", "m2", "m3")
	for _, m := range []string{"m1", "m2", "m3"} {
		w.Damaged(m, cluster.DamageDB)
		w.Damaged(m, cluster.DamageWALMissing)
		d := &w.Member(m).Disk.Value
		d.Log, d.ClusterID, d.MemberID = cluster.Unknown[cluster.Log]("no log"), cluster.Unknown[cluster.ID]("no log"), cluster.Unknown[cluster.ID]("no log")
	}
	w.Facts.Config.Snapshots = []cluster.SnapshotPlace{{Host: "nas", Path: "/b"}}
	d := diagnose.Diagnose(w.Facts)
	c := choices()
	c.Source = "remains:m1"
	if p, err := plan.Build(w.Facts, d, c); err != nil || d.Level.Data != diagnose.DUnknown {
		t.Errorf("got level %s, error %v, %d steps; want unknown data and a plan", d.Level, err, len(p.Steps))
	}
}

// Defragmentation writes a second db, which would use up a serving member's last free space.
func TestNoDefragmentationWithoutFreeSpace(t *testing.T) {
	w := stories.Named("no-space").World
	w.Member("m2").Space = cluster.Is(cluster.Space{Path: "/", TotalBytes: 8 << 30, FreeBytes: 4096})
	if _, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), choices()); !errors.Is(err, plan.ErrRefused) {
		t.Fatalf("got %v, want a refusal", err)
	}
}

func TestRollbackRestoresOnlyMovedDirectories(t *testing.T) {
	f := stories.Named("majority-lost").World.Facts
	p, err := plan.Build(f, diagnose.Diagnose(f), choices())
	if err != nil {
		t.Fatal(err)
	}
	back, err := plan.Rollback(p, f, map[plan.StepID]plan.Effect{"stop-member@m1": plan.EffectApplied,
		"set-aside@m1": plan.EffectApplied, "set-aside@m2": plan.EffectNothingThere}, plan.Choices{Case: "case-2"})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, s := range back.Steps {
		got = append(got, string(s.ID))
	}
	want := "stop-member@m1 stop-member@m2 stop-member@m3 set-aside@m2 set-aside@m1 put-in-place@m1 start-member@m1"
	if diff := cmp.Diff(strings.Fields(want), got); diff != "" {
		t.Error(diff)
	}
	f = stories.Named("member-lost").World.Facts
	if p, err = plan.Build(f, diagnose.Diagnose(f), choices()); err != nil {
		t.Fatal(err)
	}
	if _, err := plan.Rollback(p, f, map[plan.StepID]plan.Effect{"remove-member@m3": plan.EffectApplied}, plan.Choices{Case: "case-3"}); !errors.Is(err, plan.ErrIrreversible) {
		t.Errorf("got %v, want ErrIrreversible", err)
	}
}

// A quorum is serving, so at least one of the members that do not respond is healthy. Neither may
// be stopped.
func TestUnresponsiveMembersOfLiveQuorumAreNotStopped(t *testing.T) {
	w := stories.Serving()
	for _, n := range []string{"m2", "m3"} {
		w.Member(n).Live = cluster.Unknown[cluster.LiveMember]("no answer in time")
	}
	if _, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), choices()); !errors.Is(err, plan.ErrInsufficientFacts) {
		t.Fatalf("got %v, want ErrInsufficientFacts", err)
	}
}

// salvor.yaml has two member names swapped. The plan must remove the member whose disk is lost, not
// the one with its name.
func TestSwappedMemberNames(t *testing.T) {
	w := stories.Serving().Gone("m3")
	w.Facts.Config.Members[2].Name, w.Facts.Config.Members[1].Name = "m2", "m3"
	w.Member("m3").Name, w.Member("m2").Name = "tmp", "m3"
	w.Member("tmp").Name = "m2"
	p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), choices())
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range p.Steps {
		if a, ok := s.Action.(action.RemoveMember); ok && a.ID != cluster.ID('3') {
			t.Fatalf("would remove member %s, the lost one is %s", a.ID, cluster.ID('3'))
		}
	}
}

// m1 is stopped, m2 is serving, and m3 is serving from deleted files. m3 may be stopped only after
// m1 has been started.
func TestQuorumIsNeverBroken(t *testing.T) {
	w := stories.Serving().Dead("m1")
	w.Member("m3").Disk = cluster.Is(cluster.DataDir{Path: "/d/m3", State: cluster.DirAbsent})
	p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), choices())
	if err != nil {
		t.Fatal(err)
	}
	if p.Steps[0].ID != "start-member@m1" {
		t.Fatalf("the first step is %s, want start-member@m1", p.Steps[0].ID)
	}
	w = stories.Serving().Gone("m1")
	w.Member("m3").Disk = cluster.Is(cluster.DataDir{Path: "/d/m3", State: cluster.DirAbsent})
	p, err = plan.Build(w.Facts, diagnose.Diagnose(w.Facts), choices())
	if err != nil {
		t.Fatal(err)
	}
	var order []string
	for _, s := range p.Steps {
		if s.Action.Kind() == action.KindRemoveMember {
			order = append(order, string(s.ID))
		}
	}
	if diff := cmp.Diff([]string{"remove-member@m1", "remove-member@m3"}, order); diff != "" {
		t.Error(diff)
	}
}
