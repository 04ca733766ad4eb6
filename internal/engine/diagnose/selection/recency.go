package selection

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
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

// isOvertaken reports whether the shipped log, a snapshot or a backup is ahead of a survivor. newer is
// the result of backupsNewerThanSurvivor.
func isOvertaken(v view.Cluster, c Candidate, newer map[string]bool) bool {
	behindBackup := len(newer) > 0 && c.Integrity != Unusable
	return behindShipped(v, c) || behindBackup
}

// AnyOvertaken reports whether the shipped log, a snapshot or a backup is ahead of any survivor.
func AnyOvertaken(v view.Cluster) bool {
	_, overtaken := splitSurvivors(v, backupsNewerThanSurvivor(v))
	return len(overtaken) > 0
}

// AnyBehindShipped reports whether the shipped log is ahead of any survivor.
func AnyBehindShipped(v view.Cluster) bool {
	return slices.ContainsFunc(survivors(v), func(c Candidate) bool { return behindShipped(v, c) })
}

// backupsNewerThanSurvivor returns the IDs of the snapshots and backups that were taken while the
// best survivor was down and the other members continued.
func backupsNewerThanSurvivor(v view.Cluster) map[string]bool {
	if v.QuorumServing || len(v.IntactVoters()) >= v.Quorum {
		return nil
	}
	ranked := survivors(v)
	if len(ranked) == 0 || ranked[0].Integrity == Unusable || !ranked[0].Revision.OK {
		return nil
	}
	best, out, newerDigests := ranked[0], map[string]bool{}, map[string]bool{}
	shippedLogIsNewer := false
	for _, b := range history.OwnBackups(v) {
		if backupIsNewer(v, b, best) {
			out[view.VaultID(b)], newerDigests[b.SHA256] = true, b.SHA256 != ""
			shippedLogIsNewer = shippedLogIsNewer || b.IsLogEnd()
		}
	}
	for _, h := range v.Facts.Hosts {
		for _, s := range h.Snapshots {
			b := view.Snapshot{Host: h.Name, SnapshotFacts: s}
			// A file that was fetched or replayed from a newer vault backup is newer too.
			fromNewerBackup := newerDigests[b.SHA256] || shippedLogIsNewer && b.Origin.Replayed
			if v.IsIntactSnapshot(b) && b.DB.Value.Revision > best.Revision.Value && (fromNewerBackup || snapshotIsNewer(v, b, best)) {
				out[view.SnapshotID(b.Host, b.Path)] = true
			}
		}
	}
	return out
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

// snapshotIsNewer reports whether the snapshot b, which has a higher revision than the survivor c,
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

// backupIsNewer reports whether the vault backup b has a higher revision than the survivor c, and
// was taken after the survivor stopped receiving writes.
func backupIsNewer(v view.Cluster, b cluster.BackupFacts, c Candidate) bool {
	restorable := !b.Failed && len(b.OnlineTargets) > 0
	// Only the shipped log has a LastIndex. It must pass the survivor's index as well.
	shippedLogNotAhead := b.IsLogEnd() && b.LastIndex <= c.LastIndex
	if !hasReliableTime(v, b) || !restorable || b.Revision <= c.Revision.Value || shippedLogNotAhead {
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

// explainOvertaken explains why a stored candidate was chosen although a member has data. That
// member is out of date, so the loss cannot be measured against it.
func explainOvertaken(v view.Cluster, candidates []Candidate, newer map[string]bool) {
	chosen := slices.IndexFunc(candidates, func(c Candidate) bool { return c.Chosen && newer[c.ID] })
	survivor := slices.IndexFunc(candidates, func(c Candidate) bool { return c.Kind == FromSurvivor && c.Integrity != Unusable })
	if chosen < 0 || survivor < 0 || behindShipped(v, candidates[survivor]) {
		return
	}
	c := &candidates[chosen]
	c.Why = i18n.New("candidate.chosen.further", candidates[survivor].Member, candidates[survivor].Revision.Value)
	if c.Loss.NoneKnown() {
		c.Loss.Revisions = cluster.Unknown[int64]("no up-to-date member is left to compare with")
	}
	c.Loss.Objects, c.Loss.Sample = cluster.Unknown[int64]("no copy of the lost data is left to compare with"), nil
}

// preferRecentData looks for a stored candidate with a lower revision but more recent data than the
// chosen one. If the lease times show this, the most recent candidate is chosen instead. If only a
// file or vault time suggests it, the candidate is mentioned and the choice stands.
func preferRecentData(v view.Cluster, candidates []Candidate) {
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
	var doubt i18n.Text
	recent := mostRecent(v, &candidates[chosen], lower)
	if recent != &candidates[chosen] {
		for _, c := range lower {
			c.Why = i18n.New("candidate.older", recent.Location())
		}
		doubt = i18n.New("candidate.earlier-and-more", candidates[chosen].ID)
		candidates[chosen].Chosen, candidates[chosen].Why = false, doubt
		recent.Chosen, recent.Why = true, i18n.New("candidate.chosen.later")
	}
	if c := possiblyMoreRecent(v, *recent, lower); c != nil {
		doubt = i18n.New("candidate.later-and-less", c.ID)
		if c.Revision.Value >= recent.Revision.Value {
			doubt = i18n.New("candidate.later-undated", c.ID)
		}
		c.Why = doubt
	}
	if !doubt.IsZero() {
		unknown := cluster.Unknown[int64]("there may be two histories")
		l := &recent.Loss
		l.Doubt, l.Revisions, l.Objects, l.Sample = &doubt, unknown, unknown, nil
	}
}

// mostRecent returns the candidate with the latest lease time. If that is not chosen, it prefers a
// vault backup that continues that candidate: one that was taken later and has a higher revision.
func mostRecent(v view.Cluster, chosen *Candidate, lower []*Candidate) *Candidate {
	recent := chosen
	for _, c := range lower {
		if leaseTimeOf(v, *c).after(leaseTimeOf(v, *recent)) {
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
