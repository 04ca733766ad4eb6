package backup

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/retention"
)

// Identity returns the cluster that the backups belong to, as seen from home. Only manifests
// with a trusted signature count, unless anySigner is set.
func (l Listing) Identity(home retention.Home, anySigner bool) cluster.Identity {
	origins := l.origins(home)
	trusted := slices.DeleteFunc(l.ownEntries(origins), func(e catalog.Entry) bool { return !anySigner && e.Trust != catalog.TrustConfigured })
	m, _ := acceptedBackup(trusted, l.Name, l.listedAt)
	return cluster.Identity{KubeSystemUID: m.Cluster.KubeSystemUID, Backup: m.ID, Partial: len(l.Down) > 0 || origins[m.ID] == retention.Contested}
}

// ownEntries returns the backups, newest first, without those of rehearsals and second clusters.
func (l Listing) ownEntries(origins map[string]retention.Origin) []catalog.Entry {
	return slices.DeleteFunc(slices.Clone(l.entries), func(e catalog.Entry) bool { return origins[e.Manifest.ID].Excluded() })
}

// acceptedBackup returns the newest backup under a name that is known to be of the right
// cluster and has a kube-system UID. entries are sorted newest first.
func acceptedBackup(entries []catalog.Entry, name string, now time.Time) (catalog.Manifest, bool) {
	for _, e := range entries {
		m := e.Manifest
		// A misdated backup would stay the newest.
		if m.Cluster.Name == name && m.Cluster.KubeSystemUID != "" && !m.OfOtherCluster() && !catalog.Misdated(m.Created, now) && !m.Unchecked {
			return m, true
		}
	}
	return catalog.Manifest{}, false
}
