package plan

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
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

// checkCanStart refuses to start or replace a member that failed the corruption check, if a serving
// member is the damaged one, or if the comparison that would show this did not finish.
func (b *builder) checkCanStart() error {
	if name, ok := diagnose.TieBreaker(b.facts); ok {
		return i18n.Errorf("%w: %s cannot start while %s serves different data; all members have to be rebuilt: run `%s`",
			ErrRefused, name, b.memberFacts(name).HashComparison.Different[0], diagnose.RebuildCommand(b.facts, b.diag))
	}
	var serving []string
	for _, m := range b.within(diagnose.StateServing) {
		serving = append(serving, m.Name)
	}
	for _, m := range b.within(diagnose.StateStopped, diagnose.StateStuck) {
		if c := b.memberFacts(m.Name).HashComparison; c != nil && c.Error != "" && b.alive() {
			return i18n.Errorf("%w: %s failed etcd's corruption check, but which member is damaged is unknown (%s); run `salvor recover --budget 5m`, and if that fails too, rebuild from a member that you trust: %s",
				ErrUnseen, m.Name, c.Error, diagnose.RebuildChoices(serving))
		}
	}
	return nil
}

// checkNoTie refuses a new voter while the serving members differ and none has a majority.
// The diagnosis lists the commands to run instead.
func (b *builder) checkNoTie() error {
	tied := diagnose.TiedMembers(b.facts)
	if len(tied) == 0 {
		return nil
	}
	return i18n.Errorf("%w: %s serve different data, and a new member could give the damaged data a majority",
		ErrRefused, strings.Join(tied, " and "))
}
