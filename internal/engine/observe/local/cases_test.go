package local

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/observe/snapshots"
)

func TestMirroredCases(t *testing.T) {
	m := newFakeHost(t, newCA(t))
	write := func(name, plan, journal string) {
		m.write("/var/lib/salvor/cases/"+name+"/plan.json", []byte(plan))
		m.write("/var/lib/salvor/cases/"+name+"/journal.jsonl", []byte(journal))
	}
	const (
		began = `{"seq":1,"at":"2026-01-02T03:04:05Z","event":"began"}` + "\n"
		built = `{"seq":2,"event":"done","step":"build-member@cp-1","result":{"clusterID":"b1","revision":1000000080}}` + "\n"
		ended = `{"seq":3,"event":"ended"}` + "\n"
	)
	write("1", `{"id":"x","source":{"kind":"survivor"},"steps":[`, began+built+ended)
	write("2", `{"id":"x","task":"undelete","source":{}}`, began)
	write("3", `{"id":"x","task":"repair","source":{}}`, began+`{"seq":2,"event":"ended","error":"disk full"}`+"\n")
	write("3-rollback-1", `{"task":"repair","undoes":"3","source":{}}`, `{"seq":1,"at":"2026-01-02T03:00:00Z","after":"2026-01-02T03:04:05Z","event":"began"}`+"\ncut off")
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	want := []cluster.CaseRecord{
		{Name: "3-rollback-1", Began: at.Add(time.Millisecond), Entries: 1, Repair: true, Undoes: "3"},
		{Name: "3", Began: at, Entries: 2, Repair: true},
		{Name: "1", Began: at, Entries: 3, Finished: true, BuiltRevision: 1000000080},
	}
	if diff := cmp.Diff(want, m.mirroredCases().records()); diff != "" {
		t.Errorf("cases (-want +got):\n%s", diff)
	}
}

func TestLeftoversThatNobodyGaveUp(t *testing.T) {
	const old, built = "/d.salvor-a", "/d.salvor-a.new"
	rebuild := func(finished, fromMembers, moved bool) mirroredCase {
		return mirroredCase{Name: "a", Finished: finished, BuiltRevision: 1e9, sourceRevision: 80, keptMembersData: fromMembers, movedData: moved}
	}
	for name, c := range map[string]struct {
		cases      mirroredCases
		old, built bool
	}{
		"unfinished":                {mirroredCases{rebuild(false, false, true)}, true, true},
		"only built":                {mirroredCases{rebuild(false, false, false)}, true, false},
		"only built from a member":  {mirroredCases{rebuild(false, true, false)}, true, true},
		"rebuilt from the members":  {mirroredCases{rebuild(true, true, true)}, true, true},
		"restored from a backup":    {mirroredCases{rebuild(true, false, true)}, false, false},
		"restore being rolled back": {mirroredCases{rebuild(true, false, true), {Name: "a-rollback-1"}}, true, true},
		"rolled back":               {mirroredCases{rebuild(false, true, true), {Name: "a-rollback-1", Finished: true}}, false, false},
		"replaced for other data":   {mirroredCases{{Name: "a", movedData: true, sourceRevision: 80}}, false, false},
		"replaced for older data":   {mirroredCases{{Name: "a", movedData: true, sourceRevision: 80, replacedMember: true}}, true, false},
	} {
		var paths []string
		for _, l := range c.cases.leftoversOf(cluster.Member{DataDir: "/d"}) {
			paths = append(paths, l.Path)
		}
		if slices.Contains(paths, old) != c.old || slices.Contains(paths, built) != c.built {
			t.Errorf("%s: got %q, want the old data dir: %v, and the built one: %v", name, paths, c.old, c.built)
		}
	}
}

func TestOtherHistoryOfASurvivorWasGivenUp(t *testing.T) {
	s := planSource{Kind: "survivor", Host: "a"}
	if !s.hasDataOf("a") || s.hasDataOf("b") {
		t.Error("with an unknown loss, want only the source's own old data to be offered")
	}
	if s.Loss.Revisions = cluster.Is[int64](0); !s.hasDataOf("b") {
		t.Error("without a loss, want every member's old data to be offered")
	}
}

func TestARestoreOrRollbackGivesUpWhatEarlierRepairsHaveLeft(t *testing.T) {
	hour := func(n int) time.Time { return time.Date(2026, 1, 2, n, 0, 0, 0, time.UTC) }
	repair := mirroredCase{Name: "a", Began: hour(5), Finished: true, movedData: true, sourceRevision: 80, replacedMember: true, snapshot: "/a/before.db"}
	restore := func(at int) mirroredCase {
		return mirroredCase{Name: "b", Began: hour(at), Finished: true, BuiltRevision: 1e9, placedData: true}
	}
	rollback := func(at int, finished bool) mirroredCase {
		return mirroredCase{Name: "b-rollback-1", Undoes: "b", Began: hour(at), Finished: finished}
	}
	for name, c := range map[string]struct {
		others  mirroredCases
		offered bool
	}{
		"no restore":                    {nil, true},
		"an earlier restore":            {mirroredCases{restore(4)}, true},
		"a later restore":               {mirroredCases{restore(6)}, false},
		"a later one that is undone":    {mirroredCases{rollback(7, true), restore(6)}, true},
		"an earlier one, undone before": {mirroredCases{rollback(4, true), restore(3)}, true},
		"an earlier one, undone later":  {mirroredCases{rollback(6, true), restore(4)}, false},
		"its rollback is unfinished":    {mirroredCases{rollback(6, false), restore(4)}, true},
		"an earlier start is undone":    {mirroredCases{rollback(6, true), {Name: "b", Began: hour(4), Finished: true}}, true},
		"a rebuild with itself":         {mirroredCases{{Name: "b", Began: hour(6), Finished: true, BuiltRevision: 1e9, keptMembersData: true}}, true},
	} {
		all := append(c.others, repair)
		hasDir := slices.ContainsFunc(all.leftoversOf(cluster.Member{DataDir: "/d"}), func(l snapshots.Leftover) bool { return l.Path == "/d.salvor-a" })
		if hasSnapshot := len(all.snapshots()) > 0; hasDir != c.offered || hasSnapshot != c.offered {
			t.Errorf("%s: the data dir is offered: %v, and the snapshot: %v; want %v", name, hasDir, hasSnapshot, c.offered)
		}
	}
}

// One case can replace both a lost member and one that has failed etcd's corruption check.
func TestOnlyAMemberThatLackedDataLeavesASource(t *testing.T) {
	path := filepath.Join(t.TempDir(), "diagnosis.json")
	text := `{"scenario": "member-lost", "members": [{"host": "a", "state": "reverted"}, {"host": "b", "state": "stopped"}]}`
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for host, want := range map[string]bool{"a": true, "b": false, "c": false} {
		if got := hadLostData(path, host); got != want {
			t.Errorf("%s: got %v, want %v", host, got, want)
		}
	}
}
