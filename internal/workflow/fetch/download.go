package fetch

import (
	"context"
	"errors"
	"strings"
	"sync"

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
// removes. If want has a UID, only the backups and log of that Kubernetes cluster are used. delegate may be nil.
func Replay(ctx context.Context, out progress.Reporter, v *backup.Vault, want catalog.Cluster, point pitr.RecoveryPoint, dir string, delegate pitr.Delegate) (img pitr.Image, done func() error, err error) {
	log, err := pitr.Open(ctx, v, want.Name)
	if err != nil {
		return img, nil, err
	}
	log.Only(SameCluster(want))
	return ReplayLog(ctx, out, log, point, dir, delegate)
}

// ReplayLog is Replay for a log that is already open.
func ReplayLog(ctx context.Context, out progress.Reporter, log *pitr.Log, point pitr.RecoveryPoint, dir string, delegate pitr.Delegate) (img pitr.Image, done func() error, err error) {
	log.Remark, log.Delegate = out.Print, delegate
	if dir, done, err = durable.MakeTempDir(durable.LargeTempDir(dir), "salvor-replay-"); err != nil {
		return img, nil, err
	}
	out.Remark("preparing the data from a backup and the shipped log …")
	if img, err = log.Image(ctx, point, dir); err != nil {
		return img, nil, errors.Join(err, done())
	}
	out.Remark("replayed %s", img.Text())
	if img.Base.Trust != catalog.TrustConfigured {
		out.Print("the backup's signature was checked only against a key stored in the vault itself, because vault.trusted is not set")
	}
	return img, done, nil
}

// Transfer tracks the progress of a snapshot download.
type Transfer struct {
	// Show receives the progress. It may be nil.
	Show func(done, total int64)

	mu    sync.Mutex
	total int64
	done  int64
}

// Expect sets the total size. Nothing is shown until it is called.
func (t *Transfer) Expect(c backup.Candidate) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.total = c.Fetch
}

// AddBytes counts transferred bytes. It is meant for backup.Options.Progress.
func (t *Transfer) AddBytes(_, object string, n int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.Show == nil || t.total == 0 || !strings.Contains(object, "/"+backup.SnapshotPart) {
		return
	}
	t.done = min(t.done+n, t.total)
	t.Show(t.done, t.total)
}
