package backup

import (
	"context"
	"slices"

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
	if _, err := Down(cat); err != nil {
		return cluster.Identity{}, err
	}
	trusted := slices.DeleteFunc(slices.Clone(cat.Entries), func(e catalog.Entry) bool { return e.Trust != catalog.TrustConfigured })
	m, _ := acceptedBackup(trusted, name)
	return cluster.Identity{KubeSystemUID: m.Cluster.KubeSystemUID, Backup: m.ID}, nil
}

// acceptedBackup returns the newest backup under a name that has a kube-system UID and is
// not marked as another cluster's. entries are sorted newest first.
func acceptedBackup(entries []catalog.Entry, name string) (catalog.Manifest, bool) {
	for _, e := range entries {
		m := e.Manifest
		marked := slices.ContainsFunc(m.Missing, func(n catalog.Note) bool { return n.Code == OtherCluster })
		if m.Cluster.Name == name && m.Cluster.KubeSystemUID != "" && !marked {
			return m, true
		}
	}
	return catalog.Manifest{}, false
}
