package fetch

import (
	"context"
	"errors"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow/progress"
)

// SameCluster returns a filter for the backups of a Kubernetes cluster. If the cluster's UID is
// unknown, the filter accepts every backup.
func SameCluster(of catalog.Cluster) func(backup.Candidate) bool {
	return func(c backup.Candidate) bool { return of.KubeSystemUID == "" || c.Cluster.Match(of) == nil }
}

// Replay builds a snapshot file for a recovery point in a scratch directory below dir, which done
// removes. If of has a UID, only the backups and log of that Kubernetes cluster are used.
func Replay(ctx context.Context, out progress.Reporter, v *backup.Vault, of catalog.Cluster, m pitr.RecoveryPoint, dir string) (img pitr.Image, done func() error, err error) {
	log, err := pitr.Open(ctx, v, of.Name)
	if err != nil {
		return img, nil, err
	}
	log.Remark = out.Print
	log.Only(SameCluster(of))
	if dir, done, err = durable.MakeTempDir(durable.LargeTempDir(dir), "salvor-replay-"); err != nil {
		return img, nil, err
	}
	out.Remark("fetching a backup and the shipped log from the vault …")
	if img, err = log.Image(ctx, m, dir); err != nil {
		return img, nil, errors.Join(err, done())
	}
	out.Remark("replayed %s", img.Text())
	if img.Base.Trust != catalog.TrustConfigured {
		out.Print("the backup's signature was checked only against a key stored in the vault itself, because vault.trusted is not set")
	}
	return img, done, nil
}
