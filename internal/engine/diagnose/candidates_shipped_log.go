package diagnose

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// shipped returns the vault entry for the end of the shipped log.
func (v view) shipped() (cluster.BackupFacts, bool) {
	for _, b := range v.facts.Backups.Value {
		if b.LastIndex > 0 {
			return b, true
		}
	}
	return cluster.BackupFacts{}, false
}

// ownShipped is like shipped, but reports false unless the log is from the members' history.
func (v view) ownShipped() (cluster.BackupFacts, bool) {
	b, ok := v.shipped()
	return b, ok && !b.Superseded && v.lineage.OK && b.ClusterID == v.lineage.Value.String()
}

// behindShipped reports whether a survivor lacks entries that the shipped log has. Shipped entries
// were committed, so any entries that the survivor has in their place were not.
func (v view) behindShipped(c Candidate) bool {
	b, ok := v.ownShipped()
	// A survivor that continued after shipping ended may have been restored under the same cluster
	// ID. Its raft index then restarted and cannot be compared.
	if c.At.Sub(b.Created) > time.Minute || c.Revision.Value > b.Revision+observationLead {
		return false
	}
	if v.forkedFromShipped(c) && c.Revision.Value >= b.Revision {
		return false
	}
	shippedIsAhead := b.LastIndex > c.LastIndex || b.LastTerm > c.LastTerm
	return ok && !b.Untrusted && c.Integrity != Unusable && shippedIsAhead
}

// forkedFromShipped reports whether the shipped log ends in a later term than a survivor, at an
// index that the survivor has committed. Both entries were committed, so there are two histories:
// members on old disks have elected each other and continued to ship their log.
func (v view) forkedFromShipped(c Candidate) bool {
	b, ok := v.ownShipped()
	if !ok || b.Untrusted || c.Kind != FromSurvivor {
		return false
	}
	mayBeRestored := c.At.Sub(b.Created) > time.Minute // a restore starts again at term 1
	return !mayBeRestored && b.LastTerm > c.LastTerm && b.LastIndex <= committedUpTo(v.member(c.Member))
}

// doubtShippedFork marks the loss of both sides of such a fork as unknown.
func (v view) doubtShippedFork(cs []Candidate) {
	if !slices.ContainsFunc(cs, v.forkedFromShipped) {
		return
	}
	b, _ := v.ownShipped()
	for i, c := range cs {
		if _, replayed := cluster.ReplayedAt(c.Path); replayed || c.ID == vaultID(b) || v.forkedFromShipped(c) {
			cs[i].Loss = uncountedLoss()
		}
	}
}

// dateReplayed sets the time and the doubts of a candidate that comes from the shipped log.
func (v view) dateReplayed(c *Candidate) {
	at, replayed := cluster.ReplayedAt(c.Path)
	if replayed {
		c.setTime(at)
	}
	if !replayed && (c.Kind != FromVault || c.LastIndex == 0) {
		return
	}
	b, ok := v.shipped()
	if !ok {
		return
	}
	if c.Loss.Doubt == nil && c.Revision.Value >= b.Revision {
		doubt := i18n.New("candidate.log-end", b.Created.UTC().Format(time.RFC3339))
		c.Loss.Doubt = &doubt
	}
	v.doubtOrigin(c, b, v.clusterIDNotBackedUp())
}

// superseded returns the IDs of backups whose timeline was replaced by a later one. They can have
// higher revisions than the current timeline, for example after a recovery was rolled back.
func (v view) superseded() map[string]bool {
	ids := map[string]bool{}
	for _, b := range v.facts.Backups.Value {
		ids[vaultID(b)] = b.Superseded && b.LastIndex == 0
	}
	return ids
}
