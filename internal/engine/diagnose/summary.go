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
	if c, _ := d.Chosen(); s == AllLost && d.fromDB() {
		return i18n.New("scenario.logs-gone", c.Member)
	}
	if s == AllLost && slices.ContainsFunc(v.survivors(), v.behindShipped) {
		return i18n.New("scenario.log-ahead")
	}
	if s == AllLost && v.anyOvertaken() {
		return i18n.New("scenario.backup-ahead")
	}
	if back := v.with(StateReverted); len(back) > 0 && (s == DataDamaged || s == MajorityLost) {
		return i18n.New("scenario.reverted", names(back))
	}
	if i := slices.IndexFunc(d.Findings, func(f Finding) bool { return f.Code == OtherLife }); i >= 0 && !has(d.Findings, HistoryRewound) {
		return i18n.New("scenario.left-behind", d.Findings[i].Subject)
	}
	switch s {
	case AllLost, Healthy:
		return i18n.New("scenario."+string(s), len(v.members))
	case Stopped:
		return v.summaryOfStopped()
	case MajorityLost, MemberLost:
		if s == MajorityLost && len(v.ghosts) > 0 {
			return i18n.New("scenario.never-started", strings.Join(called(v.ghosts...), ", "), names(v.with(StateLost, StateDamaged, StateRemoved, StateReverted)))
		}
		return i18n.New("scenario."+string(s), names(v.with(StateLost, StateDamaged, StateRemoved, StateReverted)))
	case DataDamaged:
		if broken := v.broken(); len(broken) > 0 {
			return i18n.New("scenario.data-damaged", names(broken))
		}
		return i18n.New("scenario.no-quorum-left", names(slices.DeleteFunc(slices.Clone(v.members), v.isSound)))
	case Readdressed:
		return i18n.New("scenario.readdressed", strings.Join(v.movedNames(d.Findings), ", "))
	case OtherCluster:
		return i18n.New("scenario.impostor", names(v.with(StateOtherCluster)))
	case Unreachable:
		if v.alive && len(v.hidden()) > 0 {
			return i18n.New("scenario.hidden", strings.Join(v.hidden(), ", "))
		}
		if away := v.awayNames(); len(away) > 0 && v.unseen() < v.quorum && len(v.opaqueNames()) == 0 && !v.alive {
			return i18n.New("scenario.quorum-needs", strings.Join(away, ", "))
		}
		return i18n.New("scenario.unreachable", strings.Join(slices.Concat(v.awayNames(), called(v.strangers...), v.opaqueNames()), ", "))
	}
	if f, ok := root(d.Findings); ok && (s == Degraded || s == Blocked) && (f.Severity == Critical || explains(d.Findings, f) || v.onlyLearners()) {
		return f.Text
	}
	if unseen := slices.Concat(v.awayNames(), v.opaqueNames()); s == Degraded && v.alive && len(unseen) > 0 {
		return i18n.New("scenario.unseen", strings.Join(unseen, ", "))
	}
	return i18n.New("scenario." + string(s))
}

// summaryOfUnreadBackups says which backups could not be read, when no member has data.
func (v view) summaryOfUnreadBackups(d Diagnosis) i18n.Text {
	if id, ok := d.waitsFor(); ok {
		return i18n.New("scenario.newest-unread", len(v.members), id)
	}
	if b, ok := v.packed(); ok && b.inPieces() {
		return i18n.New("scenario.in-pieces", len(v.members), b.host, b.Path)
	} else if ok {
		return i18n.New("scenario.packed", len(v.members), b.host, b.Path, b.Packed)
	}
	if places := v.unreadPlaces(); len(places) > 0 && !v.vaultHides() {
		return i18n.New("scenario.places-unread", len(v.members), some(places))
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

// broken are the members whose files keep a quorum from coming back; those that run
// on such files without an answer are among them.
func (v view) broken() []memberView {
	return slices.DeleteFunc(slices.Clone(v.members), func(m memberView) bool {
		return m.state != StateDamaged && m.state != StateRemoved && !crippled(m)
	})
}

// onlyLearners tells that all members serve but some that wait for their vote.
func (v view) onlyLearners() bool {
	learners := len(v.with(StateLearner))
	return learners > 0 && learners+len(v.with(StateServing)) == len(v.members)
}

// explains tells that a finding is behind a critical one.
func explains(fs []Finding, f Finding) bool {
	return slices.ContainsFunc(fs, func(o Finding) bool { return o.Severity == Critical && slices.Contains(o.CausedBy, f.Code) })
}

func (v view) summaryOfStopped() i18n.Text {
	if m, ok := v.tieBreaker(); ok {
		c := m.facts.HashComparison
		return i18n.New("scenario.damaged-peer", m.cfg.Name, strings.Join(c.Same, ", "), strings.Join(c.Different, ", "))
	}
	return i18n.New("scenario.stopped", len(v.with(StateServing, StateNoQuorum)), v.voters)
}
