package datadir

import (
	"context"

	"github.com/salvor-project/salvor/internal/kube/bootstrap"
)

// ReadBootstrap returns the encrypted bootstrap data in a stopped member's db or a snapshot file. The
// result is empty if there is none. It reads the whole file, and fails with ErrInUse if etcd has it open.
func ReadBootstrap(ctx context.Context, dbPath string) (bootstrap.Entries, error) {
	o := ObjectsOf(dbPath)
	defer o.Close()
	return o.Bootstrap(ctx)
}

// Bootstrap is like [ReadBootstrap] for a db that has already been inspected.
func (o *Objects) Bootstrap(ctx context.Context) (bootstrap.Entries, error) {
	entries := bootstrap.Entries{}
	err := o.Each(ctx, func(key, value []byte) error {
		entries.Add(string(key), value)
		return nil
	})
	return entries, err
}
