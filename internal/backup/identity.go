package backup

import (
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// Identity returns the cluster that the backups under a name belong to. Only manifests
// with a trusted signature count.
func (v *Vault) Identity(ctx context.Context, name string) (cluster.Identity, error) {
	cat, err := v.List(ctx)
	if err != nil {
		return cluster.Identity{}, err
	}
	down, err := Down(cat)
	if err != nil {
		return cluster.Identity{}, err
	}
	trusted := slices.DeleteFunc(slices.Clone(cat.Entries), func(e catalog.Entry) bool { return e.Trust != catalog.TrustConfigured })
	m, _ := acceptedBackup(trusted, name, time.Now())
	return cluster.Identity{KubeSystemUID: m.Cluster.KubeSystemUID, Backup: m.ID, Partial: len(down) > 0}, nil
}

// acceptedBackup returns the newest backup under a name that is known to be of the right
// cluster and has a kube-system UID. entries are sorted newest first.
func acceptedBackup(entries []catalog.Entry, name string, now time.Time) (catalog.Manifest, bool) {
	for _, e := range entries {
		m := e.Manifest
		marked := slices.ContainsFunc(m.Missing, func(n catalog.Note) bool { return n.Code == OtherCluster })
		misdated := m.Created.After(now.Add(time.Minute)) // it would stay the newest
		if m.Cluster.Name == name && m.Cluster.KubeSystemUID != "" && !marked && !misdated && !m.Unchecked {
			return m, true
		}
	}
	return catalog.Manifest{}, false
}
