package plan

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// builderOf returns a builder that has diagnosed a world and counted its voters.
func builderOf(w *stories.World) *liveRepair {
	b := &liveRepair{builder: &builder{inputs: inputs{facts: w.Facts, diag: diagnose.Diagnose(w.Facts), choices: Choices{Case: "c", Token: "t"}}}}
	b.countVoters()
	return b
}

func planOf(w *stories.World) (Plan, error) {
	return Build(w.Facts, diagnose.Diagnose(w.Facts), Choices{Case: "c", Token: "t"})
}

func stepsOf(p Plan) string {
	var ids []string
	for _, s := range p.Steps {
		ids = append(ids, string(s.ID))
	}
	return strings.Join(ids, " ")
}

func TestIsServingVoter(t *testing.T) {
	b := builderOf(stories.Serving())
	home := b.diag.ClusterID.Value
	for i, live := range []cluster.LiveMember{{ClusterID: home, Leader: 1}, {ClusterID: home}, {ClusterID: home, Leader: 1, Learner: true}, {ClusterID: 9, Leader: 1}} {
		if got := b.isServingVoter(cluster.MemberFacts{Live: cluster.Is(live)}); got != (i == 0) {
			t.Errorf("isServingVoter(%+v) = %v, want %v", live, got, i == 0)
		}
	}
}

// Using another cluster's member list or member ID could remove a healthy member.
func TestForeignMemberListAndIDAreIgnored(t *testing.T) {
	w := stories.Serving().Dead("m2", "m3")
	b := builderOf(w)
	m1, f := w.Facts.Config.Members[0], w.Member("m1")
	f.Live.Value.ClusterID, f.Live.Value.Members.Value = 9, []cluster.MemberEntry{{ID: 9}}
	f.Disk.Value.ClusterID.Value, f.Disk.Value.DB.Value.Members = 9, []cluster.MemberEntry{{ID: 9}}
	w.Damaged("m3", cluster.DamageDB)
	if list := b.memberList(); len(list) != 3 {
		t.Errorf("the list is %+v, want that of m2's disk", list)
	}
	m1.Name, m1.PeerURLs, b.facts.Config.Members = "renamed", nil, nil
	if e, ok := b.entryOf(m1, *f); ok {
		t.Errorf("another cluster's disk: got entry %+v, want none", e)
	}
	f.Disk = stories.Serving().Member("m1").Disk
	if e, _ := b.entryOf(m1, *f); e.Name != "m1" {
		t.Errorf("its own disk: got entry %+v, want m1", e)
	}
}

func TestAForcedPodIsRestartedOnlyWhileAQuorumIsLeft(t *testing.T) {
	const restart = "stop-member@m1 mend-start@m1 start-member@m1"
	for _, x := range []struct {
		w                 *stories.World
		voters, answering int
		want              string
	}{
		{stories.Serving(), 3, 3, restart},
		{stories.Serving(), 1, 1, restart},
		{stories.Serving(), 3, 2, "leave only 1 of 3"},
		{stories.Serving().Dead("m1"), 3, 2, "mend-start@m1"},
		{stories.Serving().Gone("m1"), 3, 2, ""},
	} {
		b := builderOf(forcedPod(x.w))
		b.voters, b.votersUp = x.voters, x.answering
		b.correctStartups()
		if got := stepsOf(b.plan); b.err == nil && got != x.want || b.err != nil && !strings.Contains(b.err.Error(), "would "+x.want+" voters") {
			t.Errorf("%d of %d up: got %q, %v; want %q", x.answering, x.voters, got, b.err, x.want)
		}
	}
	b := builderOf(forcedPod(stories.Named("no-space").World.Dead("m3")))
	b.voters, b.votersUp = 0, 0
	if b.clearQuotaAlarm(); b.err == nil {
		t.Errorf("the plan for a quota alarm stops one of the last two voters: %s", stepsOf(b.plan))
	}
}

func forcedPod(w *stories.World) *stories.World {
	w.Facts.Config.Members[0].Run.StaticPod = "/etcd.yaml"
	w.Member("m1").Start = cluster.Is(cluster.NextStart{Forced: []string{"/etcd.yaml"}})
	return w
}

func TestHungMemberIsRestartedBeforeReplacement(t *testing.T) {
	b := builderOf(stories.Serving().Dead("m2").Gone("m3").NoQuorum("m1"))
	b.diag.Members[1].State = cluster.StateStuck
	b.diag.Findings = []rules.Finding{{Code: rules.MemberStuck, Subject: "m2", Confidence: rules.Certain}}
	b.snapshotFirst(b.startAll(nil))
	s, _ := b.plan.Step("await-quorum@m2-quorum")
	if s.Action != (action.AwaitQuorum{Member: "m2", Voters: 2}) || b.votersUp != 2 {
		t.Errorf("got %+v with %d voters up (%v), want 2 for both", s.Action, b.votersUp, b.err)
	}
	if b.removeResetMembers(b.facts.Config.Members[2:], nil); b.voters != 2 {
		t.Errorf("%d voters are left after one of three was removed, want 2", b.voters)
	}
	if got := builderOf(stories.Serving()).startAll([]StepID{"before"}); !slices.Equal(got, []StepID{"before"}) {
		t.Errorf("with no member to start, got dependencies %v, want them unchanged", got)
	}
}

func TestOnlyOwnLogMarksMemberCorrupt(t *testing.T) {
	for who, want := range map[[2]string]bool{{"etcd", "m1"}: true, {"etcd", ""}: true, {"etcd", "events"}: false, {"kubelet", ""}: false} {
		b := builderOf(stories.Serving().Dead("m1"))
		b.facts.Hosts[0].Node.Logs = []cluster.LogFacts{{Component: who[0], Member: who[1], Signs: cluster.Is([]cluster.LogMatch{{Cause: cluster.CauseCorrupt}})}}
		if got := b.isKnownCorrupt(b.facts.Config.Members[0]); got != want {
			t.Errorf("the log of %v: got %v, want %v", who, got, want)
		}
	}
}

func TestOnlyCriticalRootCausesAreReasons(t *testing.T) {
	b := builderOf(stories.Serving())
	b.diag.Findings = []rules.Finding{
		{Code: rules.ForceLeft, Subject: "m1", Severity: rules.Critical},
		{Code: "warning", Subject: "m1", Severity: rules.Warning},
		{Code: "effect", Subject: "m1", Severity: rules.Critical, CausedBy: []rules.Code{rules.ForceLeft}},
	}
	if !onlyForceFlagLeft(b.diag) {
		t.Error("a warning or an effect keeps the flag from being removed")
	}
	if b.diag.Candidates[0].Kind = selection.FromDisks; onlyForceFlagLeft(b.diag) {
		t.Error("onlyForceFlagLeft = true for a cluster that is not serving")
	}
	b.diag.Findings = append(b.diag.Findings, rules.Finding{Code: rules.SameIDOtherHistory, Subject: "m2", Severity: rules.Critical})
	for subject, want := range map[string][]rules.Code{"m1": {rules.ForceLeft}, "m3": {rules.ForceLeft, rules.SameIDOtherHistory}} {
		if got := b.findingsFor(subject); !slices.Equal(got, want) {
			t.Errorf("why(%s) = %v, want %v", subject, got, want)
		}
	}
	if got := fmt.Sprint(membersWithExtraWrites(b.diag)); got != "[m2]" {
		t.Errorf("membersWithExtraWrites = %s, want [m2]", got)
	}
}

// Only this cluster's disks count. The db of m1 still lists m3.
func TestMemberListComesFromNewestDB(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*cluster.DataDir)
		want   int
	}{
		"ahead":              {func(*cluster.DataDir) {}, 2},
		"behind":             {func(d *cluster.DataDir) { d.DB.Value.ConsistentIndex = 89 }, 3},
		"without a list":     {func(d *cluster.DataDir) { d.DB.Value.Members = nil }, 3},
		"of another cluster": {func(d *cluster.DataDir) { d.ClusterID.Value++ }, 3},
	} {
		w := stories.Serving().Dead("m1", "m2", "m3")
		d := &w.Member("m2").Disk.Value
		d.DB.Value.ConsistentIndex, d.DB.Value.Members = 95, d.DB.Value.Members[:2]
		c.change(d)
		if got := builderOf(w).memberList(); len(got) != c.want {
			t.Errorf("m2's db %s: got %v, want %d members", name, got, c.want)
		}
	}
}

// Only the member directory is moved.
func TestOtherFilesInDataDirAreNotMoved(t *testing.T) {
	db := cluster.Is(cluster.DB{})
	for name, c := range map[string]struct {
		there cluster.HostFacts
		moves string
	}{
		"a snapshot":     {cluster.HostFacts{Snapshots: []cluster.SnapshotFacts{{Path: "/d/m1/s.db", DB: db}}}, "/d/m1/member"},
		"a moved member": {cluster.HostFacts{Copies: []cluster.CopyFacts{{Path: "/d/m1/member.bak"}}}, "/d/m1/member"},
		"one beside it":  {cluster.HostFacts{Snapshots: []cluster.SnapshotFacts{{Path: "/d/m1.db", DB: db}}}, "/d/m1"},
		"one in member":  {cluster.HostFacts{Snapshots: []cluster.SnapshotFacts{{Path: "/d/m1/member/s.db", DB: db}}}, "/d/m1"},
		"no snapshot":    {cluster.HostFacts{Snapshots: []cluster.SnapshotFacts{{Path: "/d/m1/s.db"}}}, "/d/m1"},
	} {
		w := stories.Serving()
		w.Facts.Hosts[0].Snapshots, w.Facts.Hosts[0].Copies = c.there.Snapshots, c.there.Copies
		if got, _ := builderOf(w).dirSwaps(w.Facts.Config.Members[0]); got.live != c.moves {
			t.Errorf("%s: %s is moved, want %s", name, got.live, c.moves)
		}
	}
}

func TestQuotaFromTheEnvironment(t *testing.T) {
	for _, c := range []struct {
		flag, env string
		want      int64
	}{{"--name=x", "ETCD_QUOTA_BACKEND_BYTES=5", 5}, {"--quota-backend-bytes=7", "ETCD_QUOTA_BACKEND_BYTES=5", 7}, {"--name=x", "5", defaultQuota}} {
		m := cluster.Member{Name: "m1", Run: cluster.Supervisor{Process: &cluster.Process{Command: []string{"etcd", c.flag}, Env: []string{c.env}}}}
		if got := builderOf(stories.Serving()).quota(m); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

func TestStartupFilesInDataDirAreNotMoved(t *testing.T) {
	for want, w := range map[string]*stories.World{"/d/m1/member": stories.Serving(), "/d/m1": stories.Serving().Gone("m1")} {
		w.Member("m1").Start.Value.Uses = []string{"/d/m1/tls.key"}
		if got, _ := builderOf(w).dirSwaps(w.Facts.Config.Members[0]); got.live != want {
			t.Errorf("%s is moved, want %s", got.live, want)
		}
	}
}

func TestRestoreNeedsToSeeEveryPossibleQuorum(t *testing.T) {
	type diag = diagnose.Diagnosis
	unseen, unknown := []diagnose.MemberState{{State: cluster.StateUnknown}}, diagnose.Level{Availability: diagnose.TUnknown}
	for name, c := range map[string]struct {
		d    diag
		want error
	}{
		"rewound, no quorum":        {diag{Scenario: diagnose.Rewound, Members: unseen}, nil},
		"rewound, perhaps a quorum": {diag{Scenario: diagnose.Rewound, Level: unknown}, ErrInsufficientFacts},
		"unconfigured voter":        {diag{Findings: []rules.Finding{{Code: rules.VoterNotConfigured}}}, ErrInsufficientFacts},
	} {
		if err := checkRestorable(cluster.Facts{}, c.d, Choices{}); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}
