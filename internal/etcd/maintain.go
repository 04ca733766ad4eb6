package etcd

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Compact discards the history before rev, and waits until this member has removed it from its db. The
// other members do so asynchronously. It returns ErrCompacted if rev was already compacted.
func (c *Client) Compact(ctx context.Context, rev int64) error {
	_, err := c.etcd.Compact(ctx, rev, clientv3.WithCompactPhysical())
	if isEtcdError(err, rpctypes.ErrGRPCCompacted) {
		return i18n.Errorf("compact at revision %d: %w", rev, ErrCompacted)
	}
	return wrapError(i18n.Textf("compact at revision %d", rev), err)
}

// CheckRevision returns nil if rev can still be read, ErrCompacted if it cannot, and another error
// if the check failed. It needs no quorum.
func (c *Client) CheckRevision(ctx context.Context, rev int64) error {
	_, err := c.etcd.Get(ctx, "/salvor/health", clientv3.WithRev(rev), clientv3.WithSerializable(), clientv3.WithCountOnly())
	if isEtcdError(err, rpctypes.ErrGRPCCompacted) {
		return i18n.Errorf("read at revision %d: %w", rev, ErrCompacted)
	}
	return wrapError(i18n.Textf("read at revision %d", rev), err)
}

// Defragment rewrites the member's db. The member serves no requests until it finishes.
func (c *Client) Defragment(ctx context.Context) error {
	_, err := c.maintenance.Defragment(ctx, &pb.DefragmentRequest{})
	return wrapError(i18n.Textf("defragment"), err)
}

// Disarm clears a member's NOSPACE or CORRUPT alarm. Clearing an alarm that is not active is not an
// error.
func (c *Client) Disarm(ctx context.Context, a cluster.Alarm) error {
	kind, ok := pb.AlarmType_value[a.Type]
	if !ok || kind == int32(pb.AlarmType_NONE) {
		return i18n.Errorf("disarm alarm: unknown alarm type %q", a.Type)
	}
	_, err := c.etcd.AlarmDisarm(ctx, &clientv3.AlarmMember{MemberID: uint64(a.MemberID), Alarm: pb.AlarmType(kind)})
	return wrapError(i18n.Textf("disarm alarm %s of member %s", a.Type, a.MemberID), err)
}
