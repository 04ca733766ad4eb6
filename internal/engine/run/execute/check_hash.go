package execute

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

type checkHash struct{ action.CheckHash }

func (checkHash) done(context.Context, Env) (action.State, any, error) { return action.No, nil, nil }

func (a checkHash) do(ctx context.Context, env Env, progress Progress) (any, error) {
	built, err := datadir.ReadBuilt(a.Built)
	if err != nil {
		return nil, err
	}
	if _, err := (awaitQuorum{action.AwaitQuorum{Member: a.Member, Voters: 1}}).do(ctx, env, progress); err != nil {
		return nil, err
	}
	c, err := env.dial(ctx, a.Member)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	want := built.Hash
	got, err := c.HashKV(ctx, want.Revision)
	if err != nil {
		if state, _, _ := c.WatchFrom(ctx, want.Revision); state == etcd.WatchCompacted {
			return datadir.KVHash{}, nil // a late resume must not keep the API down
		}
		return nil, err
	}
	if got.Hash != want.Hash || got.CompactRevision != want.CompactRevision {
		return nil, i18n.Errorf("%s does not serve the source's data: its hash at revision %d is %d instead of %d", a.Member, want.Revision, got.Hash, want.Hash)
	}
	return want, nil
}
