package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/workflow/objects/objectstest"
)

func TestIntegrationSnapshotRestoreBumpsKubernetesData(t *testing.T) {
	s := newBackupOnlyFixture(t)
	s.waitApplied()
	snapshot, id := s.snapshot(), s.backUp(exit.OK)
	restore := func(source, name, flags string) (r datadir.Restored) {
		args := []string{"snapshot", "restore", source, "--data-dir", filepath.Join(t.TempDir(), "etcd"), "--name", name,
			"--initial-cluster", "a=http://a:1,b=http://b:1", "--initial-advertise-peer-urls", "http://" + name + ":1"}
		check(t, os.RemoveAll(s.path("state"))) // each is the first restore on its machine
		s.document(exit.OK, &r, append(args, strings.Fields(flags)...)...)
		return r
	}
	for _, source := range []string{snapshot, "vault:" + id} {
		plain := restore(source, "a", "--bump-revision 0")
		if plain.Revision >= plan.DefaultBump || plain.CompactRevision >= plain.Revision {
			t.Errorf("%s with --bump-revision 0: got %+v, want neither a bump nor a compaction", source, plain)
		}
		for flags, bump := range map[string]int64{"": plan.DefaultBump, "--compact": plan.DefaultBump, "--bump-revision 5": 5} {
			a, b := restore(source, "a", flags), restore(source, "b", flags)
			if want := plain.Revision + bump; a.Revision != want || a.CompactRevision != want || b.Revision != want || a.ClusterID != b.ClusterID {
				t.Errorf("%s %s: got %+v and %+v, want one cluster that is compacted at %d", source, flags, a, b, want)
			}
		}
	}
}

func TestSnapshotRestoredTwiceStartsAboveTheFirstRestore(t *testing.T) {
	world := objectstest.New(t)
	snapshot := world.Snapshot()
	restore := func(cases, flags string) (r datadir.Restored) {
		t.Helper()
		flags = strings.Replace(flags, "DIR", filepath.Join(t.TempDir(), "out"), 1)
		result := runInProcess(t, append([]string{"snapshot", "restore", snapshot, "--cases", cases, "-o", "json"}, strings.Fields(flags)...)...)
		if err := json.Unmarshal([]byte(result.out), &r); err != nil || result.code != exit.OK {
			t.Fatalf("%s: got %+v, %v", flags, result, err)
		}
		return r
	}
	const all = "--all-members DIR --initial-cluster a=http://a:1,b=http://b:1"
	for flags, want := range map[string]struct{ higher, otherCluster bool }{
		"--data-dir DIR":                   {higher: true},
		all:                                {higher: true, otherCluster: true},
		all + " --initial-cluster-token t": {}, // each host may run this, and keep its own data dir
		all + " --bump-revision 0":         {},
	} {
		cases, otherHost := filepath.Join(t.TempDir(), "cases"), filepath.Join(t.TempDir(), "cases")
		if want.higher {
			otherHost = cases
		}
		first, second := restore(cases, flags), restore(otherHost, flags)
		if want.higher != (second.Revision > first.Revision) || want.otherCluster != (second.ClusterID != first.ClusterID) {
			t.Errorf("%s: got %+v and then %+v, want %+v", flags, first, second, want)
		}
		// A diagnosis must still see that a backup with one more write has data that the cluster lacks.
		bumped := second.Revision > plan.DefaultBump
		if cluster.HiddenByBump(second.Revision, world.Newest+1) != bumped || cluster.HiddenByBump(second.Revision, world.Newest) {
			t.Errorf("%s: got revision %d, want %d plus whole billions", flags, second.Revision, world.Newest)
		}
	}
}

func TestSecondRestoreOfOneMemberAsksForAHigherRevision(t *testing.T) {
	snapshot, cases := objectstest.New(t).Snapshot(), filepath.Join(t.TempDir(), "cases")
	restore := func(want int, name string, flags ...string) string {
		t.Helper()
		dir := filepath.Join(t.TempDir(), "etcd")
		result := runInProcess(t, append([]string{"snapshot", "restore", snapshot, "--cases", cases, "--data-dir", dir, "--name", name,
			"--initial-cluster", "a=http://a:1,b=http://b:1", "--initial-advertise-peer-urls", "http://" + name + ":1"}, flags...)...)
		if result.code != want || exists(dir) != (want == exit.OK) {
			t.Fatalf("member %s with %v: got %+v, want exit code %d", name, flags, result, want)
		}
		return result.err
	}
	restore(exit.OK, "a")
	restore(exit.OK, "b")
	for _, bump := range []string{"2000000000", "3000000000"} {
		if said := restore(exit.Error, "a"); !strings.Contains(said, "every member with --bump-revision "+bump) {
			t.Errorf("got %q, want a bump of %s", said, bump)
		}
		restore(exit.OK, "a", "--bump-revision", bump)
	}
}
