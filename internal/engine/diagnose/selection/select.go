// Package selection chooses the copy of etcd's data to recover from, and states what is lost with it.
// Select is the entry point. It depends on no rule: their findings reach it only as Conflicts.
//
// It lists the sources (sources.go), relates them to each other (relation.go), chooses once (this file), and
// proves what it can (proof.go). See docs/design/source-selection.md.
package selection

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/choice"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Select returns the sources that the data could be recovered from, each with its loss. At most one is
// chosen, and it comes first.
func Select(v view.Cluster, conflicts Conflicts) []Candidate {
	s := newSources(v, conflicts)
	d := s.preferLeftBehind(s.decide())
	e := newEvidence(s, d)
	var first, rivals, others []Candidate
	for _, x := range s.all {
		c := x.Candidate
		c.Loss, c.Awaits = e.loss(x), d.awaitedBy(x)
		c.Chosen = x == d.best && c.Awaits.ID == ""
		c.NeedsName, c.Rival = c.Chosen && d.needsName, slices.Contains(d.rivals, x)
		c.Overtaken = c.Kind == FromSurvivor && d.best != nil && d.best.Stored() && !d.hasRival(FromSurvivor) && c.Integrity != Unusable
		c.Why = s.explain(x, c, d)
		switch {
		case x == d.best:
			first = append(first, c)
		case c.Rival:
			rivals = append(rivals, c)
		case s.isListed(x, d):
			others = append(others, c)
		}
	}
	return slices.Concat(first, rivals, others)
}

// Recommended returns the candidate that Select chooses if there are no conflicts, without its loss.
func Recommended(v view.Cluster) (Candidate, bool) {
	if d := newSources(v, Conflicts{}).decide(); d.best != nil && d.unread.Path == "" {
		return d.best.Candidate, true
	}
	return Candidate{}, false
}

// decision is the one choice of a source.
type decision struct {
	// best is nil if there is nothing to recommend.
	best *source
	// rivals has one source of each history that best is not known to contain.
	rivals    []*source
	needsName bool
	// unread is a snapshot that may be newer than best. Nothing is recommended until it is read.
	unread view.Snapshot
}

// decide chooses the data, and then the source that provides it: the members as they are if they can
// continue, or else a rebuild.
func (s *sources) decide() (d decision) {
	// The operator should look for a backup before settling for a db alone.
	if !slices.ContainsFunc(s.contenders, func(x *source) bool { return x.Kind != FromPages }) {
		return d
	}
	copies := make([]choice.Copy, len(s.contenders))
	for i, x := range s.contenders {
		copies[i] = x.data
	}
	result := choice.Choose(copies, s)
	d.best, d.needsName = s.contenders[result.Best], result.NeedsName || ReplacementMayBeWanted(s.v)
	if inPlace := s.contenders[0]; inPlace.Kind == FromQuorum || inPlace.Kind == FromDisks {
		d.needsName = d.needsName || d.best != inPlace // members that can continue are never replaced unasked
	}
	for _, i := range result.Rivals {
		d.rivals = append(d.rivals, s.contenders[i])
	}
	if s.dropOutlived(append([]*source{d.best}, d.rivals...)) {
		return s.decide()
	}
	d = s.resolve(d)
	d.rivals = slices.DeleteFunc(d.rivals, func(x *source) bool { return x == d.best })
	if unread, found := unreadNewerSnapshot(s.v, d.best); found && !newEvidence(s, d).loss(d.best).Proven {
		d.unread = unread
	}
	return d
}

func (d decision) hasRival(kind CandidateKind) bool {
	return slices.ContainsFunc(d.rivals, func(x *source) bool { return x.Kind == kind })
}

func (d decision) awaitedBy(x *source) UnreadSnapshot {
	if d.unread.Path == "" || !x.competes {
		return UnreadSnapshot{}
	}
	return UnreadSnapshot{view.SnapshotID(d.unread.Host, d.unread.Path), d.unread.Packed != ""}
}

// isListed reports whether a source that is neither chosen nor a rival is worth showing.
func (s *sources) isListed(x *source, d decision) bool {
	v, m := s.v, s.v.Member(x.Member)
	switch {
	case x.Kind == FromPages:
		hasBetter := d.best != nil && d.best.isMembersData()
		return !hasBetter || !x.NeedsPageRecovery && !s.relate(x, d.best).Covered()
	case x.Kind != FromSurvivor, !v.QuorumServing && v.SameLineage(m):
		return true
	}
	return s.conflicting && x.Integrity != Unusable
}

// explain says why a source was or was not chosen. c has its loss and its marks.
func (s *sources) explain(x *source, c Candidate, d decision) i18n.Text {
	switch {
	case c.Awaits.ID != "":
		return awaitsText(c.ID, d.unread)
	case c.NeedsName:
		return i18n.New("candidate.needs-name", "recommended, but used only if you name it: --source %s", cmdline.QuoteShell(c.ID))
	case c.Chosen && x.wal.RunsOnDeletedFiles() && c.Kind == FromSurvivor:
		return i18n.Textf("chosen: its process still has the deleted files open")
	case c.Chosen:
		return whyChosen(c)
	case c.Rival:
		return oneOfTwoHistories(c.ID)
	case !x.Why.IsZero():
		return x.Why
	case x.outlived:
		return i18n.Textf("not chosen: its data is from %s, and the cluster has long gone on without it", x.data.Written.UTC().Format(time.DateOnly))
	case x.isSuperseded():
		return i18n.Textf("not chosen: the cluster was restored after it was taken")
	case d.best == nil:
		return i18n.Textf("used only if you name it: --source %s", cmdline.QuoteShell(c.ID))
	case c.Kind == FromSurvivor && d.best.Kind == FromSurvivor && s.v.Member(c.Member).State != cluster.StateOtherCluster:
		return behindText(c, d.best.Candidate)
	case c.Stored() && d.best.Stored():
		return olderThan(d.best.Location())
	}
	return losesMore(d.best.ID)
}

// MemberSources returns the data dir of every member as a source, without borrowing another's db.
func MemberSources(v view.Cluster) (out []Candidate) {
	s := newSources(v, Conflicts{})
	e := newEvidence(s, s.decide())
	for _, x := range s.all {
		if x.Kind == FromSurvivor && x.usesOwnFiles() {
			c := x.Candidate
			c.Loss, c.Why = e.loss(x), oneOfTwoHistories(c.ID)
			if x.wal.State == cluster.StateServing { // in a conflict, the diagnosis lists it
				c.Why = whyChosen(Candidate{Kind: FromQuorum})
			}
			out = append(out, c)
		}
	}
	return out
}
