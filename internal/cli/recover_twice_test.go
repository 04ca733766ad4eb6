package cli

import (
	"os"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
)

// The same backup is restored three times. Only the earlier case, and then only the hosts' journals,
// show the revisions that were served in between.
func TestIntegrationRestoringAgainRaisesTheRevision(t *testing.T) {
	s := newShippingFixture(newVaultFixture(t))
	s.backUp(exit.OK)
	restore := func() int64 {
		s.must(exit.OK, "recover", "--accept-loss", "unknown")
		s.connect()
		revision := s.put("written", "after the restore")
		s.lose(allMembers...)
		return revision
	}
	s.lose(allMembers...)
	s.must(exit.OK, "plan")
	earlyPlan := s.newestCase().Dir
	first := restore()
	s.must(exit.Stale, "apply", earlyPlan, "--accept-loss", "unknown").wantStderr(t, "has superseded it")
	for _, h := range s.cluster.Config().Hosts {
		check(t, os.RemoveAll(h.StatePath()))
	}
	s.must(exit.Stale, "apply", earlyPlan, "--accept-loss", "unknown").wantStderr(t, "set the revision back")
	second := restore()
	check(t, os.RemoveAll(s.path("cases")))
	if third := restore(); !cluster.OneBumpBehind(second, first) || !cluster.OneBumpBehind(third, second) {
		t.Errorf("the restores reached the revisions %d, %d and %d, want a bump between each two", first, second, third)
	}
}
