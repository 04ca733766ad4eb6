package diagnose

import (
	"cmp"
	"math"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// When copies of the data conflict, Salvor does not choose one by itself. It lists every
// copy as a source, and prints the command for the one with the most writes.

// Conflicts is what the diagnosis rules have found out about copies of the data that disagree.
type Conflicts struct {
	// Rewound is true if another source has seen writes that the members lack.
	Rewound bool
	// LeftBehind is true if the cluster was recreated, and its old data is still on the hosts.
	LeftBehind bool
	// Diverged is true if serving members hold different data.
	Diverged bool
	// CorruptAlarm is true if etcd itself has noticed such a difference.
	CorruptAlarm bool
	// RestoredAlone is true if members were restored as clusters of one.
	RestoredAlone bool
	// Forked names a member that has committed writes which the serving members lack, if any.
	Forked string
}

// rivalHistory reports whether another history has writes that the members lack.
func (k Conflicts) rivalHistory() bool { return k.Rewound || k.LeftBehind }

// membersDiffer reports whether serving members are known to hold different data.
func (k Conflicts) membersDiffer() bool { return k.Diverged || k.CorruptAlarm }

// DataMayDiffer reports whether members of one cluster hold, or may hold, different data. No copy
// is then known to be correct, even if a quorum is serving.
func (k Conflicts) DataMayDiffer() bool { return k.membersDiffer() || k.Forked != "" }

// conflicting reports whether no copy of the data is known to include all the others.
func (v view) conflicting(k Conflicts) bool {
	return k.rivalHistory() || k.DataMayDiffer() || k.RestoredAlone || v.quorumReliesOnOtherData()
}

// mustChooseHistory reports whether there are two histories or two clusters, of which only the
// operator can decide which to keep.
func (v view) mustChooseHistory(k Conflicts) bool {
	return k.rivalHistory() || v.replacementMayBeWanted() || v.quorumReliesOnOtherData()
}

// offerMembers adds the data dir of every member that is not a candidate yet, whatever its
// cluster ID, and whether it runs or not.
func (v view) offerMembers(cs []Candidate) []Candidate {
	for _, m := range v.members {
		listed := slices.ContainsFunc(cs, func(c Candidate) bool {
			return c.Member == m.cfg.Name && (c.Kind == FromSurvivor || c.Kind == FromPages)
		})
		if listed || m.replaced || m.facts.Disk.Value.State != cluster.DirData {
			continue
		}
		if v.hasDBWithoutWAL(m) {
			cs = append(cs, pageRecoveryOf(m))
			continue
		}
		// Another member's db may belong to another history, so it must not be borrowed.
		c := v.survivor(m, uncountedLoss())
		borrowsDB := c.DB != "" && c.DB != m.cfg.Name
		if c.Integrity == Unusable || c.Base != nil || borrowsDB {
			continue
		}
		c.Loss, c.Why = uncountedLoss(), i18n.New("candidate.one-history", c.ID)
		if v.foreign(m) {
			c.Why = i18n.New("candidate.other-history", c.ID)
		}
		cs = append(cs, c)
	}
	return cs
}

// MemberSources returns the data dir of every member as a source, for a restore that names
// one which the diagnosis has no reason to list.
func MemberSources(f cluster.Facts) []Candidate { return newView(f).memberSources() }

// memberSources returns the data dir of every member as a source, without borrowing another's db.
func (v view) memberSources() []Candidate {
	sources := v.offerMembers(nil)
	for i, c := range sources {
		if v.member(c.Member).state == StateServing { // in a conflict, the diagnosis lists it
			unknown := cluster.Unknown[int64]("the cluster is still accepting writes")
			sources[i].Loss, sources[i].Why = Loss{Revisions: unknown, Objects: unknown}, i18n.New("candidate.chosen.quorum")
		}
	}
	v.countSeparateWrites(sources)
	return sources
}

// doubtForked marks the loss of the members' disks as unproven if a snapshot contradicts their
// WALs. All disks were then reverted, and other writes have replaced those in the snapshot.
func (v view) doubtForked(cs []Candidate) {
	for _, b := range v.backups() {
		if !v.isIntactBackup(b) || !slices.ContainsFunc(v.members, func(m memberView) bool { return v.forkedFrom(b, m) }) {
			continue
		}
		doubt := i18n.New("candidate.forked", b.id())
		for i, c := range cs {
			if c.Loss.Proven && (c.Kind == FromDisks || c.Kind == FromSurvivor) {
				cs[i].Loss.Proven, cs[i].Loss.Doubt = false, &doubt
			}
		}
	}
}

// forkedFrom reports whether a snapshot and a member's WAL cannot come from one history. Restored
// WALs and other clusters are skipped, because they count entries and terms from the start.
func (v view) forkedFrom(b backup, m memberView) bool {
	db, log := b.DB.Value, m.facts.Disk.Value.Log.Value
	otherCluster := leaseTime{kubeSystemUID: m.facts.Hazards.Value.System}.otherCluster(leaseTime{kubeSystemUID: b.Hazards.Value.System})
	if !v.sameLineage(m) || otherCluster || log.Restored > 0 || !listsMember(db, m) || db.Term == 0 {
		return false
	}
	switch term := log.TermAt(db.ConsistentIndex); {
	case term == db.Term:
		return slices.Contains(b.ForkedFromLogs, m.cfg.Name)
	case db.ConsistentIndex <= committedUpTo(m):
		return term > 0
	}
	// Terms never decrease. A WAL that has lost its beginning may still follow a restore.
	return log.FromBirth && log.TermAt(committedUpTo(m)) > db.Term
}

// markForked records that the time of a source does not limit its loss, because the histories may
// have split before that time. An empty replacement cluster does not count: it started later.
func (v view) markForked(cs []Candidate, k Conflicts) {
	if len(v.replaced()) > 0 {
		return
	}
	_, stoppedFork := v.twoHistories()
	forked := stoppedFork || v.conflicting(k)
	for i, c := range cs {
		l := &cs[i].Loss
		if l.Since.IsZero() {
			continue
		}
		// The conflict is no longer reported once the cluster passes the copy's revision.
		leftByRestore := c.Kind == FromCopy && v.restoredByHand()
		l.Forked = forked || leftByRestore
		if forked && l.NoneKnown() { // the highest revision need not include the other history's writes
			l.Revisions, l.Proven = uncountedLoss().Revisions, false
		}
	}
}

// uncountedLoss is the loss of one of two histories, whose revisions cannot be subtracted.
func uncountedLoss() Loss {
	doubt, unknown := i18n.New("candidate.other-life"), cluster.Unknown[int64]("there are two histories")
	return Loss{Doubt: &doubt, Revisions: unknown, Objects: unknown}
}

// resolve returns the command that ends a conflict by keeping the most writes, and its source.
// onlyReplacements says that every member that is not serving has to be replaced.
func (v view) resolve(cs []Candidate, k Conflicts, onlyReplacements bool) (command string, source Candidate, ok bool) {
	// A cluster that was simply replaced is recovered from its backup, with no choice to make.
	plainReplacement := len(v.replaced()) > 0 && !v.mustChooseHistory(k)
	if !v.conflicting(k) || plainReplacement {
		return "", source, false
	}
	oneLog := shareOneLog(v.inState(StateServing)) && k.Forked == ""
	source, ok = v.mostWrites(cs, k)
	// Replacing the one member that differs needs no outage, and is right if the others have more.
	majorityHasMost := source.Kind == FromSurvivor && slices.ContainsFunc(v.members, func(m memberView) bool { return v.outvoted(m, k) && m.cfg.Name != source.Member })
	hashesDecide := k.membersDiffer() && !v.mustChooseHistory(k) && (oneLog || majorityHasMost)
	switch {
	case hashesDecide:
		return v.resolveByMajority(cs, k)
	case !ok:
		return "", source, false
	case source.Kind != FromQuorum:
		return RestoreCommand(source.ID), source, true
	case onlyReplacements && len(v.inState(StateServing)) >= v.quorum && v.canAddMember():
		return "salvor recover --source quorum", source, true
	}
	return restoreSurvivor(cs, source.Member)
}

// resolution returns the command that ends the diagnosis's conflict, if it has one, and its source.
func (v view) resolution(d Diagnosis) (command string, source Candidate, ok bool) {
	return v.resolve(d.Candidates, conflictsIn(d.Findings), onlyReplacements(d))
}

// resolveByMajority handles members that have applied the same writes and hold different
// data. Their revisions cannot show which is damaged, but a majority of hashes can.
func (v view) resolveByMajority(cs []Candidate, k Conflicts) (command string, source Candidate, ok bool) {
	if slices.ContainsFunc(v.members, func(m memberView) bool { return v.outvoted(m, k) }) {
		source, ok = firstCandidate(cs, isChosen)
		return "salvor recover --hash --source quorum", source, ok
	}
	_, groups := v.hashGroups()
	for _, names := range groups {
		if len(names) >= v.quorum {
			return restoreSurvivor(cs, names[0])
		}
	}
	if m, found := v.tieBreaker(); found {
		return restoreSurvivor(cs, m.facts.HashComparison.Same[0])
	}
	return "", source, false
}

// mostWrites returns the usable source with the most writes. Among equals it prefers a member,
// then one whose hash more members share, and then the first.
func (v view) mostWrites(cs []Candidate, k Conflicts) (best Candidate, found bool) {
	members, stored := v.contenders(cs, k)
	if len(members) > 0 {
		best, found = slices.MaxFunc(members, func(a, b Candidate) int {
			return cmp.Or(v.compareMemberWrites(a, b), cmp.Compare(v.sharingHash(a.Member), v.sharingHash(b.Member)))
		}), true
	}
	_, bumped := v.lostByBump()
	own := v.ownRevision()
	writes := func(c Candidate) int64 {
		if bumped && HiddenByBump(own, c.Revision.Value) {
			return c.Revision.Value + revisionBump
		}
		return c.Revision.Value
	}
	for _, c := range stored {
		if !found || writes(c) > writes(best) {
			best, found = c, true
		}
	}
	return best, found
}

// sharingHash returns how many members have a member's hash, or 0 if no hashes differ.
func (v view) sharingHash(member string) int {
	_, groups := v.hashGroups()
	for _, names := range groups {
		if slices.Contains(names, member) {
			return len(names)
		}
	}
	return 0
}

// contenders returns the sources that could end a conflict: the members' data, and the backups
// and copies of this cluster.
func (v view) contenders(cs []Candidate, k Conflicts) (members, stored []Candidate) {
	// A quorum stands for its members only if they agree.
	agreed := v.quorumServing && !k.membersDiffer() && !k.RestoredAlone
	superseded, expected := v.superseded(), leaseTime{kubeSystemUID: v.facts.ExpectedIdentity().KubeSystemUID}
	for _, c := range cs {
		inQuorum := c.Kind == FromSurvivor && v.member(c.Member).state == StateServing
		switch {
		case c.Integrity == Unusable, !c.Revision.OK, superseded[c.ID]:
		case c.Kind == FromDisks, c.Kind == FromQuorum && !agreed, inQuorum && agreed:
		case !c.stored():
			members = append(members, c)
		case !expected.otherCluster(v.leaseTimeOf(c)):
			stored = append(stored, c)
		}
	}
	return members, stored
}

// compareMemberWrites orders two members' data by the number of writes.
//
// A restore can raise a member's revision without a write; the manuals of etcd and Kubernetes
// add one billion. Whole billions are therefore left out. That does not apply to a backup or a
// copy that is a billion behind: it belongs to a history that the restore ended. The exception
// is lostByBump.
func (v view) compareMemberWrites(a, b Candidate) int {
	return cmp.Compare(math.Remainder(float64(v.withoutRepeats(a)-v.withoutRepeats(b)), revisionBump), 0)
}

// withoutRepeats returns a source's revision without the writes that it has applied twice. A
// member that was restored on its own and then rejoined has applied the leader's whole log on
// top of the snapshot. It has at least the snapshot's writes, and more than the leader's.
func (v view) withoutRepeats(c Candidate) int64 {
	m := v.member(c.Member)
	if c.Kind != FromSurvivor || m.facts.Disk.Value.Log.Value.Restored == 0 {
		return c.Revision.Value
	}
	for _, o := range v.inState(StateServing) {
		if r := revisionOf(o).Value; o.facts.Disk.Value.Log.Value.FromBirth && shareRequest(m, o) && r < c.Revision.Value {
			return max(c.Revision.Value-r, r) + 1
		}
	}
	return c.Revision.Value
}

// onlyReplacements reports whether some members have to be replaced, and all others serve.
func onlyReplacements(d Diagnosis) bool {
	replaceable := []State{StateLost, StateDamaged, StateOtherCluster, StateRemoved, StateReverted, StateHeld}
	others := slices.DeleteFunc(slices.Clone(d.Members), func(m MemberState) bool { return m.State == StateServing })
	return len(others) > 0 && !slices.ContainsFunc(others, func(m MemberState) bool { return !slices.Contains(replaceable, m.State) })
}

// restoreSurvivor returns the command that rebuilds the cluster from a member, if its data is usable.
func restoreSurvivor(cs []Candidate, member string) (command string, source Candidate, ok bool) {
	source, ok = firstCandidate(cs, func(c Candidate) bool { return c.Kind == FromSurvivor && c.Member == member && c.Integrity != Unusable })
	return RestoreCommand(source.ID), source, ok
}

// countSeparateWrites adds to every loss the writes that members have accepted as clusters
// of one. Replacing such a member moves them aside.
func (v view) countSeparateWrites(cs []Candidate) {
	for _, m := range v.inState(StateOtherCluster) {
		for i := range cs {
			if len(memberList(m)) == 1 && cs[i].Member != m.cfg.Name {
				cs[i].Loss.Separate += m.facts.Disk.Value.Log.Value.Writes
			}
		}
	}
}
