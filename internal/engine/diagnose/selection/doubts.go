package selection

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// doubt is one reason why a source may lose more than was counted. Every doubt cancels the proof that
// nothing is lost.
type doubt struct {
	// situation describes the row in the design page.
	situation string
	affects   scope
	// find returns the message for the operator, or the zero Text if the doubt does not apply.
	find   func(*evidence, Candidate) i18n.Text
	effect effect
	// whyUnknown replaces a count that the effect discards.
	whyUnknown i18n.Text
}

// doubts returns the table. The effects of all matching rows apply, and the first one's message is shown.
func doubts() []doubt {
	var (
		none         i18n.Text
		twoHistories = i18n.Textf("there are two histories")
		notCompared  = i18n.Textf("not compared")
	)
	return []doubt{
		{"The quorum is one member that was started with `--force-new-cluster`, and others may still have data.",
			membersData, (*evidence).forcedAlone, countUnknown, i18n.Textf("there may be two histories")},
		{"A member's WAL and db are from different histories, and no quorum of disks is intact.",
			anySource, (*evidence).mismatchedWAL, countUnknown, notCompared},
		{"Another backup may be from a more recent history.",
			savedData, (*evidence).rivalBackup, countUnknown, i18n.Textf("there may be two histories")},
		{"A snapshot or the shipped log has forked from a member.",
			anySource, (*evidence).forkedBackup, countUnknown, twoHistories},
		{"The backup's signature is untrusted.",
			savedData, (*evidence).untrusted, countKept, none},
		{"The backup was taken on other hosts.",
			savedData, (*evidence).otherHosts, countUnknown, i18n.Textf("the backup may belong to another cluster")},
		{"The snapshot shares no member with the cluster.",
			savedData, (*evidence).otherMembers, reasonReplaced, i18n.Textf("the snapshot has other members: it may be from another cluster")},
		{"No backup has the members' etcd cluster ID.",
			savedData, (*evidence).otherClusterID, countUnknown, i18n.Textf("the members' data has a different etcd cluster ID")},
		{"Another WAL, the shipped log, a db without its WAL or a copied data dir is ahead, or may be.",
			anySource, (*evidence).copyAhead, zeroUnknown, notCompared},
		{"The copies conflict, or the member is outside the cluster.",
			anySource, (*evidence).otherHistory, countUnknown, twoHistories},
		{"A newer backup may be in a place that could not be read, or among another cluster's.",
			savedData, (*evidence).hiddenBackup, countKept, none},
		{"Nothing shows what was written after the source, or after a witness's last record.",
			savedData, (*evidence).endOfRecords, countKept, none},
		{"The WAL is replayed on the db of a member that has lost its own WAL.",
			membersData, (*evidence).borrowedDB, countKept, none},
		{"The complete WALs do not intersect every possible quorum, and no witness confirms the survivor.",
			membersData, (*evidence).tooFewWALs, countKept, none},
		{"Members have applied one log, but hold different data.",
			membersData, (*evidence).differentData, countKept, none},
		{"Members hold another cluster's data, which is discarded too.",
			anySource, (*evidence).replacement, countUnknown, i18n.Textf("the cluster was replaced")},
	}
}

// scope is the kinds of sources that a doubt can affect.
type scope string

const (
	anySource   scope = "All"
	membersData scope = "Ranks 1 to 3"
	savedData   scope = "Ranks 4 and 5"
)

func (s scope) includes(c Candidate) bool {
	return s == anySource || c.isMembersData() == (s == membersData)
}

// effect is what a doubt does to the counted loss.
type effect string

const (
	countKept    effect = "Kept"
	zeroUnknown  effect = "Unknown if 0"
	countUnknown effect = "Unknown"
	// reasonReplaced also applies to a count that is unknown already, so that no other doubt hides it.
	reasonReplaced effect = "Unknown, always with this reason"
)

func (e effect) discards(l Loss) bool {
	switch e {
	case zeroUnknown:
		return l.NoneKnown()
	case countUnknown:
		return l.Revisions.OK
	default:
		return e == reasonReplaced
	}
}

// evidence is what the doubts are found in. It holds the results that are the same for all candidates.
type evidence struct {
	*sources
	table     []doubt
	conflicts Conflicts
	// highest is the highest revision that may have existed, and counted the highest that certainly did.
	highest cluster.Known[int64]
	counted int64
	// membersForked is true if members have committed different writes, and conflicting in any conflict.
	membersForked, conflicting bool
	replaced                   []view.Member
	// bareDB is the best intact db without a WAL, if there is one.
	bareDB Candidate
	// unreadPlaces describes the vault targets or snapshot locations that could not be read.
	unreadPlaces, danglingLinks i18n.Text
	newestForeign               cluster.BackupFacts
	idNotBackedUp               bool
}

func newEvidence(s *sources, conflicts Conflicts, candidates []Candidate, table []doubt) *evidence {
	v := s.v
	_, twoHistories := history.TwoHistories(v)
	e := &evidence{sources: s, table: table, conflicts: conflicts,
		highest: history.HighestRevision(v), counted: history.CountedRevision(v), replaced: v.Replaced(),
		membersForked: twoHistories || conflicts.ForkedMember != "", conflicting: twoHistories || Conflicting(v, conflicts),
		unreadPlaces: unreadPlaces(v), danglingLinks: danglingLinks(v), idNotBackedUp: clusterIDNotBackedUp(v)}
	e.bareDB, _ = First(candidates, s.isDBWithoutWAL)
	for _, b := range v.Facts.Backups.Value {
		if b.Foreign && b.Created.After(e.newestForeign.Created) {
			e.newestForeign = b
		}
	}
	return e
}

// textIf returns t if found is true, and the zero Text otherwise.
func textIf(found bool, t i18n.Text) i18n.Text {
	if !found {
		return i18n.Text{}
	}
	return t
}
