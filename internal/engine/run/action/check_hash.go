package action

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// KindCheckHash is the Kind of CheckHash.
const KindCheckHash Kind = "check-hash"

// CheckHash waits until a seed member serves, and compares its hash with the one that was computed from
// its source. It must precede the API servers, which compact that revision.
// Its result is the hash, or zero if that came too late.
type CheckHash struct {
	Member string `json:"member"`
	// Built is the directory in which the member's data dir was built.
	Built string `json:"built"`
}

// Kind implements Action.
func (CheckHash) Kind() Kind { return KindCheckHash }

// Risk implements Action.
func (CheckHash) Risk() Risk { return RiskNone }

// Traits implements Action.
func (CheckHash) Traits() Traits { return Traits{} }

// Text implements Action.
func (a CheckHash) Text() i18n.Text {
	return i18n.New("action.check-hash", "Compare the hash of %s with that of the source", a.Member)
}

func (CheckHash) done(context.Context, Env) (State, any, error) { return No, nil, nil }

func (a CheckHash) do(ctx context.Context, env Env, progress Progress) (any, error) {
	built, err := datadir.ReadBuilt(a.Built)
	if err != nil {
		return nil, err
	}
	if _, err := (AwaitQuorum{Member: a.Member, Voters: 1}).do(ctx, env, progress); err != nil {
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
