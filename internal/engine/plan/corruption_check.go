package plan

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// isKnownCorrupt reports whether a member must be replaced because it failed etcd's corruption check.
// It is false if the member matches some of the serving members: one of the others may be the damaged
// one, and replacing an intact member could then copy the damaged data and give it a majority.
func (in *inputs) isKnownCorrupt(m cluster.Member) bool {
	if !in.diag.HasQuorum() || !in.facts.FailedCorruptionCheck(m) {
		return false
	}
	c := in.memberFacts(m.Name).HashComparison
	return c == nil || len(c.Different) >= len(in.membersIn(cluster.StateServing))
}

// checkCanStart refuses to start or replace a member that failed the corruption check, if a running
// member is the damaged one, or if the comparison that would show this did not finish.
func (in *inputs) checkCanStart() error {
	if name, ok := diagnose.TieBreaker(in.facts); ok {
		return i18n.Errorf("%w: %s cannot start while %s serves different data; to rebuild all members, run `%s`",
			ErrRefused, name, in.memberFacts(name).HashComparison.Different[0], diagnose.RebuildCommand(in.facts, in.diag))
	}
	if diagnose.BlockedMajority(in.facts) {
		return i18n.Errorf("%w: most members would fail etcd's corruption check again; to rebuild all members, run `%s`",
			ErrRefused, diagnose.RebuildCommand(in.facts, in.diag))
	}
	if tied := diagnose.BlockedTie(in.facts); tied != nil {
		return i18n.Errorf("%w: %s would fail etcd's corruption check again; rebuild from a member that you trust: %s",
			ErrRefused, tied[1], selection.RebuildChoices(tied))
	}
	var serving []string
	for _, m := range in.membersIn(cluster.StateServing) {
		serving = append(serving, m.Name)
	}
	for _, m := range in.membersIn(cluster.StateStopped, cluster.StateStuck) {
		if c := in.memberFacts(m.Name).HashComparison; c != nil && c.Error != "" && in.diag.HasQuorum() {
			return i18n.Errorf("%w: %s failed etcd's corruption check, but which member is damaged is unknown (%s); run `salvor recover --budget 5m`, and if that fails too, rebuild from a member that you trust: %s",
				ErrInsufficientFacts, m.Name, c.Explain(), selection.RebuildChoices(serving))
		}
	}
	return nil
}

// checkNoTie refuses a new voter while the serving members differ and none has a majority.
// The diagnosis lists the commands to run instead.
func (in *inputs) checkNoTie() error {
	tied := diagnose.TiedMembers(in.facts)
	if len(tied) == 0 {
		return nil
	}
	names := i18n.Verbatim(tied[0])
	for _, name := range tied[1:] {
		names = i18n.Textf("%s and %s", names, name)
	}
	return i18n.Errorf("%w: %s serve different data, and a new member could give the damaged data a majority",
		ErrRefused, names)
}
