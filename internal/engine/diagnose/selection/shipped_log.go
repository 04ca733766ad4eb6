package selection

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// shippedLogEnd returns the vault entry for the end of the shipped log. It scans all backups, so
// do not call it for every candidate.
func shippedLogEnd(v view.Cluster) (cluster.BackupFacts, bool) {
	for _, b := range v.Facts.Backups.Value {
		if b.IsLogEnd() {
			return b, true
		}
	}
	return cluster.BackupFacts{}, false
}

// ownShippedLogEnd is like shippedLogEnd, but reports false unless the log is from the members' history.
func ownShippedLogEnd(v view.Cluster) (cluster.BackupFacts, bool) {
	b, ok := shippedLogEnd(v)
	return b, ok && !b.Superseded && v.Lineage.OK && b.ClusterID == v.Lineage.Value.String()
}

// behindShipped reports whether a survivor lacks entries that the shipped log has. Shipped entries
// were committed, so any entries that the survivor has in their place were not.
func behindShipped(v view.Cluster, c Candidate) bool {
	b, ok := ownShippedLogEnd(v)
	// A survivor that continued after shipping ended may have been restored under the same cluster
	// ID. Its raft index then restarted and cannot be compared.
	continuedLater := c.At.Sub(b.Created) > time.Minute || c.Revision.Value > b.Revision+history.ObservationLead
	winsFork := forkedFromShipped(v, c) && c.Revision.Value >= b.Revision
	shippedIsAhead := b.LastIndex > c.LastIndex || b.LastTerm > c.LastTerm
	return ok && !b.Untrusted && c.Integrity != Unusable && shippedIsAhead && !continuedLater && !winsFork
}

// forkedFromShipped reports whether the shipped log ends in a later term than a survivor, at an
// index that the survivor has committed. Both entries were committed, so there are two histories:
// members on old disks have elected each other and continued to ship their log.
func forkedFromShipped(v view.Cluster, c Candidate) bool {
	b, ok := ownShippedLogEnd(v)
	if !ok || b.Untrusted {
		return false
	}
	mayBeRestored := c.At.Sub(b.Created) > time.Minute // a restore starts again at term 1
	return !mayBeRestored && b.LastTerm > c.LastTerm && b.LastIndex <= v.Member(c.Member).CommittedUpTo()
}

// supersededIDs returns the IDs of backups whose timeline was replaced by a later one. They can have
// higher revisions than the current timeline, for example after a recovery was rolled back.
func supersededIDs(v view.Cluster) map[string]bool {
	ids := map[string]bool{}
	for _, b := range v.Facts.Backups.Value {
		ids[view.VaultID(b)] = b.Superseded && !b.IsLogEnd()
	}
	return ids
}
