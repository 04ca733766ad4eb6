package selection

import (
	"cmp"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// A higher revision does not always mean newer data. After an older backup is restored, revisions
// continue from that backup, and the backups of the abandoned history remain. File times cannot
// distinguish them, because copying a file changes its time. This file therefore compares the
// lease time (the last Lease renewal in the data) and the time that the vault records for a backup.

// leaseTime is the last Lease renewal in a copy of the data, with the kube-system UID of the cluster
// that wrote it. Either may be unknown.
type leaseTime struct {
	kubeSystemUID string
	renewed       time.Time
}

func leaseTimeOf(v view.Cluster, c Candidate) leaseTime {
	_, h := ContentsOf(v, c)
	return leaseTime{h.Value.System, h.Value.Renewed}
}

func (a leaseTime) comparableWith(b leaseTime) bool {
	return a.kubeSystemUID == b.kubeSystemUID && !a.renewed.IsZero() && !b.renewed.IsZero()
}

func (a leaseTime) after(b leaseTime) bool {
	return a.comparableWith(b) && view.ClearlyAfter(a.renewed, b.renewed)
}

func (a leaseTime) differsInCluster(b leaseTime) bool {
	return a.kubeSystemUID != b.kubeSystemUID && a.kubeSystemUID != "" && b.kubeSystemUID != ""
}

// hasSubstituteBase reports whether a survivor's WAL is replayed on the db of a member that lost its
// WAL, or on a snapshot that is not from the shipped log. Nothing then shows when the WAL ended, so
// the survivor loses to a backup with a higher revision that may be from the same history.
func hasSubstituteBase(v view.Cluster, c Candidate) bool {
	if c.Base == nil {
		return v.HasDBWithoutWAL(v.Member(c.DB))
	}
	return !v.OriginOf(c.Base.Host, c.Base.Path).Replayed
}

// ownLeaseTime returns the lease time of a survivor's data, or zero if its WAL starts with a
// restore. A restored db keeps the backup's lease time until Kubernetes runs again.
func ownLeaseTime(v view.Cluster, c Candidate) leaseTime {
	if v.Member(c.Member).Facts.Disk.Value.Log.Value.Restored > 0 {
		return leaseTime{}
	}
	return leaseTimeOf(v, c)
}

// snapshotIsNewer reports whether the snapshot b, which may have writes that the survivor c lacks,
// continues the survivor's history instead of belonging to an abandoned one.
func snapshotIsNewer(v view.Cluster, b view.Snapshot, c Candidate) bool {
	m, db := v.Member(c.Member), b.DB.Value
	snapshotTime := leaseTime{b.Hazards.Value.System, b.Hazards.Value.Renewed}
	survivorTime := leaseTimeOf(v, c)
	switch {
	case survivorTime.after(snapshotTime), survivorTime.differsInCluster(snapshotTime):
		return false // it is from an earlier history, or from another cluster on these hosts
	case v.HasDBWithoutWAL(v.Member(c.DB)):
		return true // nothing proves that the survivor's WAL and the borrowed db belong together
	case !listsMember(db, m), db.Term > 0 && db.Term < c.LastTerm:
		return false // it is from a rebuild that was rolled back, or from an abandoned history
	}
	// The snapshot shares writes with the survivor's WAL and has applied entries beyond its end.
	continuesWAL := sharesHistory(v, b, m) && db.ConsistentIndex > c.LastIndex
	// Kubernetes was still renewing Leases after the survivor's last renewal.
	renewedLater := snapshotTime.after(ownLeaseTime(v, c))
	return hasSubstituteBase(v, c) || continuesWAL || renewedLater
}

// backupIsNewer reports whether the vault backup b may have writes that the survivor c lacks, and
// was taken after the survivor stopped receiving writes.
func backupIsNewer(v view.Cluster, b cluster.BackupFacts, c Candidate) bool {
	restorable := !b.Failed && len(b.OnlineTargets) > 0
	// Only the shipped log has a LastIndex. It must pass the survivor's index as well.
	shippedLogNotAhead := b.IsLogEnd() && b.LastIndex <= c.LastIndex
	further := passes(v, b.Revision, !b.WithoutQuorum && view.ClearlyAfter(b.Created, c.At), c)
	if !hasReliableTime(v, b) || !restorable || !further || shippedLogNotAhead {
		return false
	}
	// The end of a WAL on a substitute base cannot be dated, so the backup wins unless the base
	// itself is more recent.
	beatsSubstitute := hasSubstituteBase(v, c) && !view.ClearlyAfter(leaseTimeOf(v, c).renewed, b.Created)
	takenAfterLastWrite := b.Created.After(c.At)
	// Starting etcd or copying its files changes their times, but not the lease time.
	takenAfterLastLease := view.ClearlyAfter(b.Created, ownLeaseTime(v, c).renewed)
	return beatsSubstitute || takenAfterLastWrite || takenAfterLastLease
}

// isLatestCopy reports whether c is a copied data dir of this cluster with more recent data than every backup.
func (s *sources) isLatestCopy(c Candidate) bool {
	own, expected := leaseTimeOf(s.v, c), leaseTime{kubeSystemUID: s.v.Facts.ExpectedIdentity().KubeSystemUID}
	isRival := func(b Candidate) bool {
		isOlder := own.renewed.After(cmp.Or(leaseTimeOf(s.v, b).renewed, b.At))
		return b.isBackup() && b.Integrity != Unusable && (!isOlder || Abandoned(s.v, c, b))
	}
	return c.Kind == FromCopy && !own.differsInCluster(expected) && !slices.ContainsFunc(s.stored, isRival)
}

// listsMember reports whether a db's member list contains the member ID on m's disk.
func listsMember(db cluster.DB, m view.Member) bool {
	return slices.ContainsFunc(db.Members, func(e cluster.MemberEntry) bool { return e.ID == m.Facts.Disk.Value.MemberID.Value })
}

// hasReliableTime reports whether a backup's creation time shows how recent its data is.
func hasReliableTime(v view.Cluster, b cluster.BackupFacts) bool {
	return !b.Salvaged && !b.Untrusted && !b.Superseded && !view.ClearlyAfter(b.Created, v.Facts.At)
}

// mergeOvertaken orders the overtaken survivors and the stored candidates. If a survivor is behind
// the shipped log, all stored candidates come first. Otherwise only those that are known to be newer
// than the best survivor do.
func mergeOvertaken(v view.Cluster, behind, stored []Candidate, newer map[string]bool) []Candidate {
	if len(newer) == 0 || slices.ContainsFunc(behind, func(c Candidate) bool { return behindShipped(v, c) }) {
		return slices.Concat(stored, behind)
	}
	var before, after []Candidate
	for _, c := range stored {
		if newer[c.ID] {
			before = append(before, c)
		} else {
			after = append(after, c)
		}
	}
	return slices.Concat(before, behind, after)
}

// chooseRecentData looks for a stored candidate with a lower revision but more recent data than the
// chosen one. If the lease times show this, the most recent candidate is chosen instead. If only a
// file or vault time suggests it, the candidate is mentioned and the choice stands.
func (s *sources) chooseRecentData(candidates []Candidate) {
	chosen := slices.IndexFunc(candidates, func(c Candidate) bool { return c.Chosen && c.isBackup() })
	if chosen < 0 {
		return
	}
	var lower []*Candidate
	for i, c := range candidates {
		if c.isBackup() && c.Integrity != Unusable && c.Revision.Value < candidates[chosen].Revision.Value {
			lower = append(lower, &candidates[i])
		}
	}
	highest := &candidates[chosen]
	recent := s.mostRecent(highest, lower)
	if recent != highest {
		for _, c := range lower {
			c.Why = olderThan(recent.Location())
		}
		highest.Chosen, highest.Why = false, i18n.New("candidate.earlier-and-more",
			"%[1]s is older but has a higher revision, so the cluster was restored in between or a clock was wrong. To keep that history instead, use --source %[1]s", highest.ID)
		recent.Chosen, recent.Why = true, i18n.New("candidate.chosen.later",
			"chosen: it has the most recently written data, although not the highest revision")
		s.passedOver[recent.ID] = highest.Why
	}
	if c := possiblyMoreRecent(s.v, *recent, lower); c != nil {
		c.Why = i18n.New("candidate.later-and-less",
			"%[1]s was written later but has a lower revision. If the cluster was restored in between, it is the newer data; use --source %[1]s", c.ID)
		if c.Revision.Value >= recent.Revision.Value {
			c.Why = i18n.New("candidate.later-undated",
				"%[1]s was written later, but the age of its data is unknown. If it is the newer data, use --source %[1]s", c.ID)
		}
		s.passedOver[recent.ID] = c.Why
	}
}

// mostRecent returns the candidate with the latest lease time. If that is not chosen, it prefers a
// vault backup that continues that candidate: one that was taken later and has a higher revision.
func (s *sources) mostRecent(chosen *Candidate, lower []*Candidate) *Candidate {
	v, recent := s.v, chosen
	for _, c := range lower {
		if s.relate(*c, *recent).newer {
			recent = c
		}
	}
	if recent == chosen {
		return chosen
	}
	continues := map[string]bool{}
	for _, b := range v.Facts.Backups.Value {
		continues[view.VaultID(b)] = hasReliableTime(v, b) && view.ClearlyAfter(b.Created, leaseTimeOf(v, *recent).renewed) && b.Revision > recent.Revision.Value
	}
	if i := slices.IndexFunc(lower, func(c *Candidate) bool { return continues[c.ID] }); i >= 0 {
		return lower[i]
	}
	return recent
}

// possiblyMoreRecent returns a candidate whose lease time cannot be compared, but whose file or
// vault time is over an hour later. It returns nil if there is none.
func possiblyMoreRecent(v view.Cluster, chosen Candidate, lower []*Candidate) *Candidate {
	superseded := supersededIDs(v)
	for _, c := range lower {
		if !leaseTimeOf(v, *c).comparableWith(leaseTimeOf(v, chosen)) && c.At.After(chosen.At.Add(time.Hour)) && !superseded[c.ID] {
			return c
		}
	}
	return nil
}
