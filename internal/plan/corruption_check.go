package plan

import (
	"fmt"

	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/diagnose"
)

// isCondemned reports whether a member is replaced because it failed etcd's corruption check. If the
// serving members differ from each other, one of them may be the damaged one. Replacing an intact
// member could then copy the damaged data and give it a majority.
func (b *builder) isCondemned(m cluster.Member) bool {
	if !b.alive() || !b.facts.FailedCorruptionCheck(m) {
		return false
	}
	c := b.memberFacts(m.Name).HashComparison
	return c == nil || len(c.Different) >= len(b.within(diagnose.StateServing))
}

// checkCanStart refuses to start a member that would fail the corruption check again because a
// serving member is damaged. That is known only if a majority, including this member, agrees.
func (b *builder) checkCanStart() error {
	for _, m := range b.within(diagnose.StateStopped, diagnose.StateStuck) {
		if c := b.memberFacts(m.Name).HashComparison; c != nil && len(c.Same) >= b.voters/2 && len(c.Different) > 0 {
			return fmt.Errorf("%w: %s cannot start while %s serves different data; all members have to be rebuilt: run `%s`",
				ErrRefused, m.Name, c.Different[0], diagnose.RebuildCommand(b.facts, b.diag))
		}
	}
	return nil
}
