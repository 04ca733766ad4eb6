package survey

import (
	"context"
	"slices"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow"
)

// Backups holds the manifests in a vault, newest first.
type Backups []catalog.Manifest

// ListBackups lists the vault of cfg. If that fails it returns nothing, and the diagnosis reports why.
func ListBackups(ctx context.Context, w *workflow.Workflow, cfg cluster.Config) (all Backups) {
	v, err := backup.OpenVault(cfg, backup.Options{ListWithin: w.ObserveTimeout()})
	if err != nil {
		return nil
	}
	defer v.Close()
	listed, _ := v.List(ctx)
	for _, e := range listed.Entries {
		if !e.Manifest.OfOtherCluster() { // such as the empty cluster that replaced the real one
			all = append(all, e.Manifest)
		}
	}
	slices.SortFunc(all, func(a, b catalog.Manifest) int { return b.Created.Compare(a.Created) })
	return all
}

// newestOf returns the newest backup with a member that has one of the peer URLs.
func (b Backups) newestOf(urls []string) (catalog.Manifest, bool) {
	for _, m := range b {
		if slices.ContainsFunc(m.Members, func(x catalog.Member) bool { return cluster.SharesURL(x.PeerURLs, urls) }) {
			return m, true
		}
	}
	return catalog.Manifest{}, false
}

// clusterName returns the name under which the members were backed up, or else the only name in the
// vault, or else "".
func (b Backups) clusterName(urls []string) string {
	if m, ok := b.newestOf(urls); ok {
		return m.Cluster.Name
	}
	if len(b) == 0 || slices.ContainsFunc(b, func(m catalog.Manifest) bool { return m.Cluster.Name != b[0].Cluster.Name }) {
		return ""
	}
	return b[0].Cluster.Name
}

// addMembers adds the members of the cluster's newest backup to the results, unless a db lists them.
func (b Backups) addMembers(all []discover.Surveyed) {
	m, ok := b.newestOf(peerURLs(all))
	if !ok || slices.ContainsFunc(all, func(s discover.Surveyed) bool { return s.Found.Listed }) {
		return
	}
	found := &all[slices.IndexFunc(all, func(s discover.Surveyed) bool { return s.Err == nil })].Found
	found.Listed = true
	for _, x := range m.Members {
		found.Strangers = append(found.Strangers, discover.RemoteMember{Name: x.Name, PeerURLs: x.PeerURLs})
	}
}
