package selection

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Loss is the data that a recovery from a candidate would lose. No loss is known if Revisions is
// known and 0. That is certain only if Proven is also true.
type Loss struct {
	// Revisions is the number of revisions that would be lost. Unless Proven is true, it is a lower bound.
	Revisions cluster.Known[int64] `json:"revisions"`
	// PossibleRevisions is Revisions plus the lost WAL entries that may or may not have changed anything.
	// Only the plans of earlier releases have it, and --accept-loss must then cover it.
	PossibleRevisions int64 `json:"possibleRevisions,omitempty"`
	// Objects is the number of distinct objects that differ. Unless Proven is true, it is a lower bound.
	Objects cluster.Known[int64] `json:"objects"`
	// Sample lists the first of those objects, up to cluster.MaxChangedObjects.
	Sample []cluster.ChangedObject `json:"sample,omitempty"`
	// UnknownPods lists the pods that run on the hosts but are missing from the data. They show what
	// was deployed later, even if no disk has a record of it.
	UnknownPods []UnknownPod `json:"running,omitempty"`
	// OtherHistories lists the conflicting sources with changes by users that this data lacks.
	OtherHistories []OtherHistory `json:"otherHistories,omitempty"`
	// SeparateWrites is the number of writes that members have accepted as single-member clusters.
	// They are moved aside with those members' data, and are not counted in Revisions.
	SeparateWrites int64 `json:"separate,omitempty"`
	// SeparateSQLite is true if a server has run a separate cluster on SQLite. Its writes are moved
	// aside too, but their number is unknown.
	SeparateSQLite bool `json:"separateSQLite,omitempty"`
	// Since is the time after which writes are lost, if any are.
	Since time.Time `json:"since,omitzero"`
	// SinceIsFileTime is true when Since is only the modification time of a file. If that file
	// is a copy, its data is older.
	SinceIsFileTime bool `json:"sinceIsFileTime,omitempty"`
	// Forked is true when Since is set but does not limit the loss: earlier writes that exist
	// only in another history are also lost.
	Forked bool `json:"forked,omitempty"`
	// Proven is true when no acknowledged write outside this count can exist.
	Proven bool `json:"proven"`
	// Facts names the facts that the proof rests on.
	Facts []string `json:"facts,omitempty"`
	// Bounded is true if Revisions is also an upper bound, because the cluster's last acknowledged revision is known.
	Bounded bool `json:"bounded,omitempty"`
	// Doubt explains why the loss is not proven.
	Doubt *i18n.Text `json:"doubt,omitempty"`
}

// None reports whether it is proven that nothing is lost.
func (l Loss) None() bool { return l.NoneKnown() && l.Proven }

// NoneKnown reports whether the counted loss is zero, even if that is not proven.
func (l Loss) NoneKnown() bool {
	n, known := l.Revisions.Get()
	return known && n == 0
}

// isCounted reports whether a known number of revisions is lost, and at least one.
func (l Loss) isCounted() bool { return l.Revisions.OK && !l.NoneKnown() }

// Undetected reports whether nothing shows a loss, although that is not proven.
func (l Loss) Undetected() bool {
	return l.NoneKnown() && l.ToAccept() == 0 && !l.Proven && len(l.UnknownPods)+len(l.OtherHistories) == 0
}

// ToAccept returns the number of revisions that an approval must cover: the most that the remaining
// copies show. It limits the loss only if HasLimit is true.
func (l Loss) ToAccept() int64 {
	if n, known := l.Revisions.Get(); known {
		return max(n, l.PossibleRevisions)
	}
	return l.PossibleRevisions
}

// HasLimit reports whether at most ToAccept revisions are lost, so that a number can approve the loss.
func (l Loss) HasLimit() bool {
	if l.isCounted() {
		return l.Bounded
	}
	return l.None()
}

// WhileServing returns the loss if the cluster accepts more writes before it is stopped.
func (l Loss) WhileServing() Loss {
	if n, known := l.Revisions.Get(); known {
		l.discardCount(i18n.Textf("%d {revision|revisions} so far, and the cluster is still accepting writes", n))
	}
	l.Objects = cluster.Unknown[int64]("the cluster is still accepting writes")
	return l
}

// discardCount makes the number of revisions unknown, which leaves nothing to be proven.
func (l *Loss) discardCount(why i18n.Text) {
	l.Revisions, l.PossibleRevisions, l.Proven, l.Facts = cluster.Unknown[int64]("%s", why), 0, false, nil
}

// evidence is what the losses are derived from. It holds the results that are the same for all sources.
type evidence struct {
	*sources
	decision
	// toContain has the copies that a source must contain to be proven complete: all the members' data,
	// usable or not, and each stored source that is not an earlier backup of another.
	toContain []*source
	// members are the contenders that are the members' data.
	members []*source
	// highest is the highest revision that may have existed, and counted the highest that certainly did.
	highest cluster.Known[int64]
	counted int64
	// membersForked is true if members have committed different writes.
	membersForked bool
	// replaced are the members that hold another cluster, and forcedOut those that forced has removed.
	replaced, forcedOut []view.Member
	forced              view.Member
	// unreadPlaces describes the vault targets or snapshot locations that could not be read.
	unreadPlaces, danglingLinks i18n.Text
	newestForeign               cluster.BackupFacts
	idNotBackedUp               bool
	// knowsEnd is true if no write after the counted revision was acknowledged.
	knowsEnd bool
}

func newEvidence(s *sources, d decision) *evidence {
	v := s.v
	_, twoHistories := history.TwoHistories(v)
	e := &evidence{sources: s, decision: d, highest: history.HighestRevision(v),
		membersForked: twoHistories || s.conflicts.ForkedMember != "", replaced: v.Replaced(),
		unreadPlaces: unreadPlaces(v), danglingLinks: danglingLinks(v), idNotBackedUp: clusterIDNotBackedUp(v)}
	e.forced, e.forcedOut = history.ForcedAlone(v)
	if confirmed, known := history.ConfirmedRevision(v).Get(); known {
		e.counted = confirmed
	}
	for _, x := range s.all {
		isEarlierBackup := x.isBackup() && !x.isShippedLog() && slices.ContainsFunc(e.toContain, func(later *source) bool { return later.isBackup() && s.relate(x, later).Covered() })
		hasOwnWAL := x.Kind == FromSurvivor && x.hasWAL() && (v.SameLineage(x.wal) || s.isOtherHistory(x))
		mayHaveMost := x.competes && !isEarlierBackup
		if x == d.best || slices.Contains(d.rivals, x) || mayHaveMost || hasOwnWAL {
			e.toContain = append(e.toContain, x)
		}
		if x.competes && x.isMembersData() {
			e.members = append(e.members, x)
		}
		if x.Kind == FromSurvivor && v.SameLineage(x.wal) && x.Integrity != Unusable {
			e.counted = max(e.counted, x.Reached())
		}
	}
	for _, b := range v.ListedBackups() {
		if b.Foreign && b.Created.After(e.newestForeign.Created) {
			e.newestForeign = b
		}
	}
	last, isFinal := finalWitness(v)
	isComplete := func(x *source) bool { return x.Revision.OK && !x.wal.Running() && e.loss(x).Proven }
	endIsWitnessed := isFinal && last.Revision == e.counted
	e.knowsEnd = endIsWitnessed || slices.ContainsFunc(e.members, isComplete)
	return e
}

// loss states what a recovery from x would lose. It is the only function that grants a proof.
func (e *evidence) loss(x *source) Loss {
	l := e.count(x)
	var doubt i18n.Text
	switch {
	case x.Integrity == Unusable && !x.OnlyByName && x.Kind != FromVault: // its Why says enough
	case x.isMembersData():
		var facts verdict.Evidence
		facts, doubt = e.prove(x)
		nothingMissing := doubt.IsZero() && l.NoneKnown() && len(l.OtherHistories) == 0
		if l.Proven = nothingMissing && verdict.Pass[verdict.Plain](facts).Passed(); l.Proven {
			l.Facts = facts.Names()
		}
	default:
		caveat, uncounted := e.originCaveat(x)
		if !uncounted.IsZero() {
			l.discardCount(uncounted)
			l.Objects, l.Sample = l.Revisions, nil
		}
		doubt = view.FirstText(caveat, e.otherHistoryCaveat(x), e.hiddenBackup(x), e.endOfRecords(x))
	}
	hidesLoss := slices.ContainsFunc(e.toContain, func(other *source) bool { return e.isHiddenByBump(other, x) })
	mayBeOtherHistory := l.Forked || len(l.OtherHistories) > 0 || hidesLoss || x.Kind == FromVault // a backup is read before a plan uses it
	l.Bounded = e.knowsEnd && l.isCounted() && !mayBeOtherHistory
	if !doubt.IsZero() {
		l.Doubt = &doubt
	}
	// A survivor's WAL has newer writes than the db that was inspected, so only a snapshot shows its pods.
	if objects, read := e.v.SnapshotFiles[x.ID].Hazards.Get(); read && x.Kind == FromSnapshot {
		l.UnknownPods = PodsMissingFrom(e.v, objects)
	}
	return l
}

// otherHistoryCaveat names data that is neither before nor after saved data.
func (e *evidence) otherHistoryCaveat(x *source) i18n.Text {
	if len(e.replaced) > 0 {
		return view.FirstText(e.hiddenBackup(x), discardsReplacement(e.replaced))
	}
	if other := e.unrelatedTo(x); other != nil {
		return e.notContained(other, x)
	}
	return textIf(e.conflicting && x.Stored() && e.counted <= x.Reached(), otherHistoryDoubt())
}

// textIf returns t if found is true, and the zero Text otherwise.
func textIf(found bool, t i18n.Text) i18n.Text {
	if !found {
		return i18n.Text{}
	}
	return t
}

// UnknownPod is a pod that runs on a host but is missing from a candidate's data.
type UnknownPod struct {
	// Host is the host whose container runtime runs the pod.
	Host string `json:"host"`
	cluster.RunningPod
}

// PodsMissingFrom returns the running pods that are missing from data. It returns nil if the data's
// objects were not read, or if its pods may be encrypted.
func PodsMissingFrom(v view.Cluster, data cluster.Hazards) []UnknownPod {
	if mayHidePods := len(data.Pods) == 0 && len(data.Encrypted) > 0; mayHidePods || data.Objects == 0 {
		return nil
	}
	known := map[string]bool{}
	for _, uids := range data.Pods {
		for _, u := range uids {
			known[u] = true
		}
	}
	var out []UnknownPod
	for _, host := range v.Facts.Hosts {
		running, listed := host.Node.Pods.Get()
		if _, node := v.Facts.Config.Node(host.Name); !node || !host.Reached.OK || !listed {
			continue // the data's pods were collected only for configured nodes
		}
		for _, p := range running {
			if !known[p.UID[:min(len(p.UID), 8)]] { // the data records only a prefix of each UID
				out = append(out, UnknownPod{host.Name, p})
			}
		}
	}
	return out
}
