package selection

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// sources holds the copies of the data for one selection, and what is known about how they relate.
type sources struct {
	v view.Cluster
	// survivors and stored are each in order, best first.
	survivors, stored []Candidate
	// backups has the vault's entries for each backup, and for each file that was made from one.
	backups map[string][]*cluster.BackupFacts
	// relations caches relate, by the two IDs.
	relations map[[2]string]relation
	// newer has the stored sources that were saved while the best survivor was down and the others continued.
	newer map[string]bool
	// passedOver describes, for a chosen backup, another one that may be from a more recent history.
	passedOver map[string]i18n.Text
}

func newSources(v view.Cluster) *sources {
	s := &sources{v: v, stored: StoredCandidates(v), backups: backupsBySource(v),
		relations: map[[2]string]relation{}, newer: map[string]bool{}, passedOver: map[string]i18n.Text{}}
	if v.QuorumServing {
		return s
	}
	s.survivors = survivors(v)
	if len(s.survivors) == 0 || len(v.IntactVoters()) >= v.Quorum {
		return s
	}
	best := s.survivors[0]
	for _, c := range s.stored {
		if best.Integrity != Unusable && best.Revision.OK && s.relate(c, best).newer {
			s.newer[c.ID] = true
		}
	}
	// A backup that is ahead of the survivor limits its estimated revision, so others may now pass it too.
	// A copied data dir never replaces a survivor by itself, but it competes with such a backup.
	if backup, found := First(s.stored, func(c Candidate) bool { return s.newer[c.ID] }); found {
		best.Revision.Value = min(best.Revision.Value, backup.Revision.Value)
		for _, c := range s.stored {
			if c.Revision.Value > backup.Revision.Value && (s.compare(c, best).newer || s.isLatestCopy(c)) {
				s.newer[c.ID] = true
			}
		}
	}
	return s
}

// isOvertaken reports whether the shipped log, a snapshot or a backup is ahead of a survivor.
func (s *sources) isOvertaken(c Candidate) bool {
	behindBackup := len(s.newer) > 0 && c.Integrity != Unusable
	return behindBackup || behindShipped(s.v, c)
}

// replacesStaleSurvivor reports whether c is newer than every member, and no shipped log shows what
// was written after it.
func (s *sources) replacesStaleSurvivor(c Candidate) bool {
	return s.newer[c.ID] && !behindShipped(s.v, s.survivors[0])
}

// splitSurvivors separates the survivors that no stored source is ahead of from the overtaken ones.
func (s *sources) splitSurvivors() (current, overtaken []Candidate) {
	for _, c := range s.survivors {
		if s.isOvertaken(c) {
			overtaken = append(overtaken, c)
		} else {
			current = append(current, c)
		}
	}
	return current, overtaken
}

func (s *sources) usableSurvivors() []Candidate {
	current, _ := s.splitSurvivors()
	return slices.DeleteFunc(current, func(c Candidate) bool { return c.Integrity == Unusable })
}

// UsableSurvivors returns the survivors that a salvage could start from, if no quorum is serving.
func UsableSurvivors(v view.Cluster) []Candidate { return newSources(v).usableSurvivors() }

// AnyOvertaken reports whether the shipped log, a snapshot or a backup is ahead of any survivor.
func AnyOvertaken(v view.Cluster) bool {
	s := newSources(v)
	return slices.ContainsFunc(s.survivors, s.isOvertaken)
}

// AnyBehindShipped reports whether the shipped log is ahead of any survivor.
func AnyBehindShipped(v view.Cluster) bool {
	return slices.ContainsFunc(survivors(v), func(c Candidate) bool { return behindShipped(v, c) })
}

// isProvable reports whether c is the best data that the members have. Nothing else can be proven complete.
func (s *sources) isProvable(c Candidate) bool {
	return c.Kind == FromQuorum || c.Kind == FromDisks || s.isBestSurvivor(c)
}
