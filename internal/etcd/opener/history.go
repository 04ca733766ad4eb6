package opener

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// CompareHistories is datadir.CompareHistories for snapshots that can be in archives.
func CompareHistories(ctx context.Context, walDir string, all []cluster.SnapshotFacts) []cluster.Known[datadir.Relation] {
	return datadir.CompareHistories(ctx, walDir, all, func(path string, read func(plain string)) error {
		in, err := Open(ctx, path, Options{ForRecovery: true})
		if err != nil {
			return err
		}
		defer in.Close()
		plain, err := in.Snapshot(ctx)
		if err == nil {
			read(plain)
		}
		return err
	})
}
