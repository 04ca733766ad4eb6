package diagnose

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

func (v view) summary(d Diagnosis) i18n.Text {
	s := d.Scenario
	if i := slices.IndexFunc(d.Findings, func(f Finding) bool { return f.Code == ClusterReplaced }); i >= 0 {
		return d.Findings[i].Text
	}
	if s == AllLost && d.Level.Data == D3 {
		return v.summaryWithoutData(d)
	}
	if s == AllLost && d.Level.Data == DUnknown {
		return v.summaryOfUnreadBackups(d)
	}
	if c, _ := v.newerPages(d); c.ID != "" {
		return i18n.New("scenario.pages-newer", c.Member)
	}
	if c, _ := d.Chosen(); s == AllLost && d.choseDBWithoutWAL() {
		return i18n.New("scenario.logs-gone", c.Member)
	}
	if s == AllLost && v.anyBehindShipped() {
		return i18n.New("scenario.log-ahead")
	}
	if s == AllLost && v.anyOvertaken() {
		return i18n.New("scenario.backup-ahead")
	}
	if back := v.inState(StateReverted); len(back) > 0 && (s == DataDamaged || s == MajorityLost) {
		return i18n.New("scenario.reverted", names(back))
	}
	if i := slices.IndexFunc(d.Findings, func(f Finding) bool { return f.Code == DataLeftBehind }); i >= 0 && !has(d.Findings, HistoryRewound) {
		return i18n.New("scenario.left-behind", d.Findings[i].Subject)
	}
	switch s {
	case AllLost, Healthy:
		return i18n.New("scenario."+string(s), len(v.members))
	case Stopped:
		return v.summaryOfStopped()
	case MajorityLost, MemberLost:
		if s == MajorityLost && len(v.unstarted) > 0 {
			return i18n.New("scenario.never-started", strings.Join(entryNames(v.unstarted...), ", "), names(v.inState(StateLost, StateDamaged, StateRemoved, StateReverted)))
		}
		return i18n.New("scenario."+string(s), names(v.inState(StateLost, StateDamaged, StateRemoved, StateReverted)))
	case DataDamaged:
		if broken := v.damagedMembers(); len(broken) > 0 {
			return i18n.New("scenario.data-damaged", names(broken))
		}
		return i18n.New("scenario.no-quorum-left", names(slices.DeleteFunc(slices.Clone(v.members), v.isIntactVoter)))
	case Readdressed:
		return i18n.New("scenario.readdressed", strings.Join(v.movedNames(d.Findings), ", "))
	case OtherCluster:
		return i18n.New("scenario.impostor", names(v.inState(StateOtherCluster)))
	case Unreachable:
		if v.quorumServing && len(v.partlyObserved()) > 0 {
			return i18n.New("scenario.hidden", strings.Join(v.partlyObserved(), ", "))
		}
		if away := v.unreachableMembers(); len(away) > 0 && v.unobservedVoters() < v.quorum && len(v.unreadableMembers()) == 0 && !v.quorumServing {
			return i18n.New("scenario.quorum-needs", strings.Join(away, ", "))
		}
		return i18n.New("scenario.unreachable", strings.Join(slices.Concat(v.unreachableMembers(), entryNames(v.unconfigured...), v.unreadableMembers()), ", "))
	}
	if f, ok := rootCause(d.Findings); ok && (s == Degraded || s == Blocked) && (f.Severity == Critical || explainsCritical(d.Findings, f) || v.onlyLearners()) {
		return f.Text
	}
	if unseen := slices.Concat(v.unreachableMembers(), v.unreadableMembers()); s == Degraded && v.quorumServing && len(unseen) > 0 {
		return i18n.New("scenario.unseen", strings.Join(unseen, ", "))
	}
	return i18n.New("scenario." + string(s))
}

// summaryOfUnreadBackups says which backups could not be read, when no member has data.
func (v view) summaryOfUnreadBackups(d Diagnosis) i18n.Text {
	if id, ok := d.waitsFor(); ok {
		return i18n.New("scenario.newest-unread", len(v.members), id)
	}
	if b, ok := v.newestPacked(); ok && b.inPieces() {
		return i18n.New("scenario.in-pieces", len(v.members), b.host, b.Path)
	} else if ok {
		return i18n.New("scenario.packed", len(v.members), b.host, b.Path, b.Packed)
	}
	if places := v.unreadLocations(); len(places) > 0 && !v.vaultHides() {
		return i18n.New("scenario.places-unread", len(v.members), firstFewTexts(places))
	}
	return i18n.New("scenario.vault-silent", len(v.members))
}

// summaryWithoutData says what the operator can still try when nothing is recommended.
func (v view) summaryWithoutData(d Diagnosis) i18n.Text {
	if c, ok := d.PageRecovery(); ok {
		return i18n.New("scenario.remains", len(v.members), c.Member, c.ID)
	}
	if c, ok := d.contested(); ok {
		return i18n.New("scenario.contested", len(v.members), RestoreCommand(c.ID))
	}
	if c, ok := d.onlyByName(); ok {
		return i18n.New("scenario.other-members", len(v.members), c.Path, RestoreCommand(c.ID))
	}
	return i18n.New("scenario.nothing-left", len(v.members))
}

// damagedMembers returns the members whose files prevent a quorum from forming, including members
// that hang on such files.
func (v view) damagedMembers() []memberView {
	return slices.DeleteFunc(slices.Clone(v.members), func(m memberView) bool {
		return m.state != StateDamaged && m.state != StateRemoved && !hasFatalDamage(m)
	})
}

// onlyLearners reports whether all members are serving, except for one or more learners.
func (v view) onlyLearners() bool {
	learners := len(v.inState(StateLearner))
	return learners > 0 && learners+len(v.inState(StateServing)) == len(v.members)
}

// explainsCritical reports whether f is the cause of a critical finding.
func explainsCritical(fs []Finding, f Finding) bool {
	return slices.ContainsFunc(fs, func(o Finding) bool { return o.Severity == Critical && slices.Contains(o.CausedBy, f.Code) })
}

func (v view) summaryOfStopped() i18n.Text {
	if m, ok := v.tieBreaker(); ok {
		c := m.facts.HashComparison
		return i18n.New("scenario.damaged-peer", m.cfg.Name, strings.Join(c.Same, ", "), strings.Join(c.Different, ", "))
	}
	return i18n.New("scenario.stopped", len(v.inState(StateServing, StateNoQuorum)), v.voters)
}
