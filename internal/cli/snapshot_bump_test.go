package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

func TestIntegrationSnapshotRestoreBumpsKubernetesData(t *testing.T) {
	s := newBackupOnlyFixture(t)
	s.waitApplied()
	snapshot, id := s.snapshot(), s.backUp(exit.OK)
	restore := func(source, name, flags string) (r datadir.Restored) {
		args := []string{"snapshot", "restore", source, "--data-dir", filepath.Join(t.TempDir(), "etcd"), "--name", name,
			"--initial-cluster", "a=http://a:1,b=http://b:1", "--initial-advertise-peer-urls", "http://" + name + ":1"}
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
