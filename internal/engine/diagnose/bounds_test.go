package diagnose

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestLineageOrder(t *testing.T) {
	order := []lineage{{serving: true, id: 9}, {listed: 1, id: 8}, {holders: 1, id: 7}, {index: 1, id: 6}, {revision: 1, id: 5}, {id: 1}, {id: 2}}
	for i := range order {
		for j := range order {
			if got := order[i].before(&order[j]); got != (i < j) {
				t.Errorf("%+v before %+v = %v, want %v", order[i], order[j], got, i < j)
			}
		}
	}
}

func TestFingerprintIgnoresTransientAndCausedFindings(t *testing.T) {
	for i, f := range []Finding{{Code: DataDirLost}, {Code: DataDirLost, CausedBy: []Code{NodeReset}}, {Code: NamespaceStuck}} {
		if changed := (Diagnosis{Findings: []Finding{f}}).Fingerprint() != (Diagnosis{}).Fingerprint(); changed != (i == 0) {
			t.Errorf("%+v makes a plan stale: got %v, want %v", f, changed, i == 0)
		}
	}
}

func onDisk(db cluster.DB, damage ...cluster.Damage) memberView {
	return memberView{facts: cluster.MemberFacts{Disk: cluster.Is(cluster.DataDir{State: cluster.DirData, DB: cluster.Is(db), Damage: damage})}}
}

func TestRestoredDisksAreComparedExactly(t *testing.T) {
	whole := func(index uint64, revision int64) memberView {
		m := onDisk(cluster.DB{ConsistentIndex: index, Revision: revision})
		m.facts.Disk.Value.Log = cluster.Is(cluster.Log{Restored: 3})
		return m
	}
	for revision, two := range map[int64]bool{49: true, 50: false, 60: false, 61: true} {
		if got := impossibleRevision(whole(100, 50), whole(110, revision)); got.IsZero() == two {
			t.Errorf("revision %d: got %q, want a contradiction = %t", revision, got, two)
		}
	}
	busy := whole(0, 0)
	busy.facts.Live = cluster.Is(cluster.LiveMember{AppliedIndex: 110, Revision: 70})
	if got := impossibleRevision(whole(100, 50), busy); !got.IsZero() {
		t.Errorf("a member that wrote between two queries: got %q, want no contradiction", got)
	}
}

func TestImpossibleRevision(t *testing.T) {
	early := onDisk(cluster.DB{ConsistentIndex: 100, Revision: 5000})
	for _, x := range []struct {
		index    uint64
		revision int64
		two      bool
	}{{110, 5010 + revisionSlack, false}, {110, 5011 + revisionSlack, true}, {110, 5000 - revisionSlack, false}, {100, 4999 - revisionSlack, true}, {99, 1, false}} {
		if got := impossibleRevision(early, onDisk(cluster.DB{ConsistentIndex: x.index, Revision: x.revision})); got.IsZero() == x.two {
			t.Errorf("%+v: got contradiction %q", x, got)
		}
	}
}

func TestHasOnlyBlankDB(t *testing.T) {
	noLog := cluster.Damage{Kind: cluster.DamageWALMissing}
	answering := onDisk(cluster.DB{Revision: 1}, noLog)
	answering.facts.Live = cluster.Is(cluster.LiveMember{})
	for i, m := range []memberView{
		onDisk(cluster.DB{Revision: 1}, noLog),
		answering,
		onDisk(cluster.DB{Revision: 1}, cluster.Damage{Kind: cluster.DamageWAL}),
		onDisk(cluster.DB{Revision: 2}, noLog),
		onDisk(cluster.DB{ConsistentIndex: 1}, noLog),
		onDisk(cluster.DB{Members: []cluster.MemberEntry{{}}}, noLog),
	} {
		if got := hasOnlyBlankDB(m); got != (i == 0) {
			t.Errorf("hasOnlyBlankDB(%+v) = %v, want %v", m.facts.Disk.Value, got, i == 0)
		}
	}
}

func TestMemberFarAheadOfARestoreWasLeftOutOfIt(t *testing.T) {
	member := func(index, restoredAt uint64, term cluster.TermStart) memberView {
		m := onDisk(cluster.DB{})
		m.facts.Live = cluster.Is(cluster.LiveMember{Index: index, Linearizable: cluster.Is(true)})
		m.facts.Disk.Value.Log = cluster.Is(cluster.Log{Restored: restoredAt, Terms: []cluster.TermStart{term}})
		return m
	}
	shared, unrelated := cluster.TermStart{Term: 2, Sum: 7}, cluster.TermStart{Term: 2, Sum: 8}
	restored := member(100, 3, shared)
	const limit = 2*100 + revisionSlack
	for name, c := range map[string]struct {
		other memberView
		want  bool
	}{
		"at the limit":        {member(limit, 0, unrelated), false},
		"past the limit":      {member(limit+1, 0, unrelated), true},
		"in the same restore": {member(limit+1, 3, shared), false},
		"in an older restore": {member(limit+1, 3, unrelated), true},
	} {
		if got := restoredWithout(restored, c.other); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestWasForcedReadsCommandLine(t *testing.T) {
	for arg, want := range map[string]bool{"--force-new-cluster": true, "-force-new-cluster=true": true, "--force-new-cluster=false": false, "force-new-cluster": false, "--name=m1": false} {
		m := memberView{facts: cluster.MemberFacts{Process: cluster.Is(cluster.ProcessFacts{Command: []string{"etcd", arg}})}}
		if m.wasForced() != want {
			t.Errorf("wasForced with %s = %v, want %v", arg, !want, want)
		}
	}
}

func TestOnlyEtcdsExitCodesAreExplained(t *testing.T) {
	for _, component := range []string{"etcd", "kubelet"} {
		for exit, words := range map[int]string{1: "a fatal error", 2: "an unknown flag"} {
			r := cluster.Run{Component: component}
			r.Last.Value.Exit = exit
			if got := describeExit(r).String(); strings.Contains(got, words) != (component == "etcd") {
				t.Errorf("%s: got %q, want %q only for etcd", component, got, words)
			}
		}
	}
}
