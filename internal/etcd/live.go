package etcd

import (
	"cmp"
	"context"
	"errors"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/kube"
)

// readTimeout is the timeout of the linearizable read that tests for quorum. It is longer than an
// election (1 s by default), but short enough for interactive use.
const readTimeout = 2 * time.Second

// Live returns the status of a running member. Each part that cannot be read is unknown, with its
// reason. If the member does not respond at all, the whole result is unknown. ctx limits the total
// time.
//
// Live writes nothing, not even to the raft log: it takes the alarms from the member's status, because
// listing them goes through raft. It does not call HashKV, which is expensive.
//
// A learner cannot authenticate users, so if auth is enabled, Live logs in at one of peers.
func Live(ctx context.Context, m cluster.Member, files cluster.TLS, peers ...cluster.Member) cluster.Known[cluster.LiveMember] {
	if err := node.CheckAddress(ctx, m, peers...); err != nil {
		return cluster.From(cluster.LiveMember{}, err)
	}
	live := queryLive(ctx, m, files, peers)
	connectionClosed := slices.ContainsFunc([]error{syscall.ECONNRESET, syscall.EPIPE, io.EOF}, func(err error) bool { return strings.Contains(live.Why, err.Error()) })
	if connectionClosed && ctx.Err() == nil {
		// A member that crashes closes its connections, and so does one that rejects our TLS
		// settings. Only the second does so again.
		return queryLive(ctx, m, files, peers)
	}
	return live
}

// queryLive makes one attempt of Live, on a new connection.
func queryLive(ctx context.Context, m cluster.Member, files cluster.TLS, peers []cluster.Member) cluster.Known[cluster.LiveMember] {
	c, err := Dial(ctx, m.ClientURLs, files)
	if err != nil {
		return cluster.Unknown[cluster.LiveMember]("%v", err)
	}
	defer c.Close()
	live, err := c.Status(ctx)
	var clientErr clientError
	learnerRejectedLogin := errors.As(err, &clientErr) && isEtcdError(clientErr.err, rpctypes.ErrGRPCNotSupportedForLearner)
	if learnerRejectedLogin && c.loginElsewhere(ctx, files, peers) {
		live, err = c.Status(ctx)
	}
	if err != nil {
		return cluster.Unknown[cluster.LiveMember]("%v", err)
	}
	var quorum cluster.Known[bool]
	var members cluster.Known[[]cluster.MemberEntry]
	var wait sync.WaitGroup
	wait.Go(func() { quorum = c.hasQuorum(ctx) })
	wait.Go(func() { members = cluster.From(c.Members(ctx)) })
	wait.Wait()
	if quorum.Value {
		// A follower's first status may have lagged behind acknowledged writes. After a linearizable
		// read it cannot, so query it again.
		if later, err := c.Status(ctx); err == nil {
			// After it has received a snapshot, a member reports an old applied index.
			later.Idle = later.AppliedIndex == later.Index && later.AppliedIndex == live.AppliedIndex && later.Revision == live.Revision
			if later.MemberID == live.MemberID { // a proxy may lead to another member each time
				later.AppliedBefore = live.AppliedIndex
			}
			live = later
		}
	}
	live.KubeSystemUID, live.KubeSystemCreated = c.kubeSystem(ctx)
	live.Endpoint, live.Linearizable, live.Members = strings.Join(m.ClientURLs, ","), quorum, members
	return cluster.Is(live)
}

// kubeSystem reads the UID and the creation time of the namespace kube-system from the member's
// own data. The UID is unknown if the value cannot be read or is encrypted. A read that times out has
// the reason ReasonSilent.
func (c *Client) kubeSystem(ctx context.Context) (uid cluster.Known[string], created time.Time) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout/4)
	defer cancel()
	const key = kube.Root + "namespaces/kube-system"
	value, found, err := c.Get(ctx, key)
	if err != nil && Expired(ctx) {
		return cluster.WithReason(cluster.ReasonSilent, cluster.From("", err)), created
	}
	if err != nil {
		return uid, created
	}
	if !found {
		return cluster.Is(""), created
	}
	o, err := kube.Decode(key, value)
	return cluster.Known[string]{Value: o.UID, OK: err == nil && o.UID != ""}, o.Created
}

// Status returns the member's own status. It leaves Linearizable and Members unknown, because they
// need separate calls. It works without quorum and on a learner.
func (c *Client) Status(ctx context.Context) (cluster.LiveMember, error) {
	s, err := c.maintenance.Status(ctx, &pb.StatusRequest{})
	if err != nil {
		return cluster.LiveMember{}, wrapError(i18n.Textf("get status"), err)
	}
	h := s.GetHeader()
	live := cluster.LiveMember{
		Endpoint:  strings.Join(c.etcd.Endpoints(), ","),
		ClusterID: cluster.ID(h.GetClusterId()), MemberID: cluster.ID(h.GetMemberId()), Revision: h.GetRevision(),
		Leader: cluster.ID(s.Leader), Term: s.RaftTerm, Index: s.RaftIndex, AppliedIndex: s.RaftAppliedIndex,
		Version: s.Version, Learner: s.IsLearner,
		DBSize: s.DbSize, DBInUse: s.DbSizeInUse, DBQuota: s.DbSizeQuota,
		Linearizable: cluster.Unknown[bool]("not tried"),
		Members:      cluster.Unknown[[]cluster.MemberEntry]("not asked"),
		Errors:       s.Errors,
	}
	live.Alarms = alarmsIn(s.Errors)
	return live, nil
}

// alarmText matches an AlarmMember as etcd prints it in Status.Errors (maintenance.go, Status). The
// protobuf libraries separate the fields with one or two spaces.
var alarmText = regexp.MustCompile(`^(?:memberID:(\d+))?\s*alarm:([A-Z]+)\s*$`)

func alarmsIn(errs []string) cluster.Known[[]cluster.Alarm] {
	alarms := []cluster.Alarm{}
	for _, e := range errs {
		if !strings.Contains(e, "alarm:") {
			continue
		}
		m := alarmText.FindStringSubmatch(e)
		if m == nil {
			return cluster.Unknown[[]cluster.Alarm]("cannot parse the member's alarm: %q", e)
		}
		id, err := strconv.ParseUint(cmp.Or(m[1], "0"), 10, 64)
		if err != nil {
			return cluster.Unknown[[]cluster.Alarm]("cannot parse the member's alarm: %q", e)
		}
		alarms = append(alarms, cluster.Alarm{MemberID: cluster.ID(id), Type: m[2]})
	}
	return cluster.Is(alarms)
}

// Linearizable reports whether the member can reach a quorum, by making a linearizable read with a 2 s
// timeout. The result is unknown if the response proves nothing, for example because the member is a
// learner or an alarm rejects reads.
func (c *Client) Linearizable(ctx context.Context) cluster.Known[bool] {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	var err error
	for range wait.Every(ctx, 0) {
		// etcd fails the pending reads when it learns of a new leader, which is no sign of isolation.
		if _, err = c.etcd.Get(ctx, "/salvor/health", clientv3.WithCountOnly()); !isEtcdError(err, rpctypes.ErrGRPCLeaderChanged) {
			break
		}
	}
	switch {
	case err == nil:
		return cluster.Is(true)
	case isEtcdError(err, rpctypes.ErrGRPCPermissionDenied):
		// etcd checks permissions only after the quorum has responded.
		return cluster.WithReason(cluster.ReasonLogin, knownWithCause(true, err))
	case isEtcdError(err, rpctypes.ErrGRPCNotSupportedForLearner, rpctypes.ErrGRPCCorrupt), isAuthError(err):
		return cluster.Unknown[bool]("%v", clientError{err})
	}
	return knownWithCause(false, err)
}

// knownWithCause returns a known value that also records the error from which it was concluded.
func knownWithCause(value bool, err error) cluster.Known[bool] {
	why := errorSummary(err)
	k := cluster.Known[bool]{OK: true, Value: value, Why: why.String()}
	if why.IsTranslatable() {
		k.WhyText = why
	}
	return k
}

// Members returns this member's local view of the member list, ordered by ID. It needs no quorum.
func (c *Client) Members(ctx context.Context) ([]cluster.MemberEntry, error) {
	return c.members(ctx, clientv3.WithSerializable())
}

// MemberList returns the member list from a linearizable read, ordered by ID. It needs a quorum.
func (c *Client) MemberList(ctx context.Context) ([]cluster.MemberEntry, error) {
	return c.members(ctx)
}

func (c *Client) members(ctx context.Context, opts ...clientv3.OpOption) ([]cluster.MemberEntry, error) {
	r, err := c.etcd.MemberList(ctx, opts...)
	if err != nil {
		return nil, wrapError(i18n.Textf("list members"), err)
	}
	out := []cluster.MemberEntry{}
	for _, m := range r.Members {
		out = append(out, cluster.MemberEntry{
			ID: cluster.ID(m.ID), Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs, Learner: m.IsLearner,
		})
	}
	slices.SortFunc(out, func(a, b cluster.MemberEntry) int { return cmp.Compare(a.ID, b.ID) })
	return out, nil
}

// HashKV returns the member's hash of its key bucket at rev, or at the latest revision if rev is 0.
// Two hashes are comparable only if their revisions and their compact revisions are equal.
//
// Warning: the member holds its backend lock while it scans the whole bucket (mvcc/kvstore.go,
// hashByRev). Writes stall, for seconds with a db of several gigabytes, and canceling the request does
// not stop the scan. Query one member at a time.
func (c *Client) HashKV(ctx context.Context, rev int64) (cluster.HashKV, error) {
	h, err := c.maintenance.HashKV(ctx, &pb.HashKVRequest{Revision: rev})
	if err != nil {
		return cluster.HashKV{}, wrapError(i18n.Textf("get KV hash"), err)
	}
	out := cluster.HashKV{Revision: h.HashRevision, CompactRevision: h.CompactRevision, Hash: h.Hash}
	if out.Revision == 0 { // etcd before 3.5.8 does not report it
		out.Revision = h.GetHeader().GetRevision()
		if rev != 0 {
			out.Revision = rev
		}
	}
	return out, nil
}
