package etcd

import (
	"context"
	"errors"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
)

// Errors that callers can test for with errors.Is.
var (
	// ErrCompacted means that the requested revision has been compacted.
	ErrCompacted = i18n.Errorf("the revision is compacted")
	// ErrNotFound means that the cluster has no member with the given ID.
	ErrNotFound = i18n.Errorf("the cluster has no such member")
	// ErrRounded means that the given ID is a member's ID after rounding to a floating-point number.
	ErrRounded = i18n.Errorf("the ID was rounded to a floating-point number, as jq does")
)

// isEtcdError reports whether err is one of the given etcd errors. It compares descriptions, because a
// client call may return either a gRPC status or an rpctypes.EtcdError.
func isEtcdError(err error, want ...error) bool {
	return err != nil && slices.ContainsFunc(want, func(e error) bool { return rpctypes.ErrorDesc(toStatus(err)) == rpctypes.ErrorDesc(e) })
}

// isAuthError reports whether etcd rejected the user's credentials or permissions, or requires a user.
func isAuthError(err error) bool {
	return isEtcdError(err, rpctypes.ErrGRPCUserEmpty, rpctypes.ErrGRPCAuthFailed, rpctypes.ErrGRPCInvalidAuthToken,
		rpctypes.ErrGRPCAuthOldRevision, rpctypes.ErrGRPCPermissionDenied)
}

// toStatus unwraps err to a gRPC status error with etcd's message. It returns other errors unchanged.
func toStatus(err error) error {
	var e rpctypes.EtcdError
	if errors.As(err, &e) {
		return status.Error(e.Code(), e.Error())
	}
	if s, ok := status.FromError(err); ok {
		return status.Error(s.Code(), s.Message())
	}
	return err
}

// isTransient reports whether err is likely to go away without intervention. etcd rejects membership
// changes while there is no leader, and for about 5 s after peers connect (HealthInterval in
// server/etcdserver/server.go).
func isTransient(err error) bool {
	if isEtcdError(err,
		rpctypes.ErrGRPCUnhealthy, rpctypes.ErrGRPCMemberNotEnoughStarted, rpctypes.ErrGRPCNoLeader,
		rpctypes.ErrGRPCNotLeader, rpctypes.ErrGRPCLeaderChanged, rpctypes.ErrGRPCTimeout,
		rpctypes.ErrGRPCTimeoutDueToLeaderFail, rpctypes.ErrGRPCTimeoutDueToConnectionLost,
		rpctypes.ErrGRPCTimeoutWaitAppliedIndex, rpctypes.ErrGRPCRequestTooManyRequests,
	) {
		return true
	}
	s, ok := status.FromError(toStatus(err))
	return ok && s.Code() == codes.Unavailable
}

// Expired reports whether a request's context is done or past its deadline. ctx.Err
// alone misses a timeout: gRPC sends the deadline to the server, whose error can
// arrive before the context's timer fires.
func Expired(ctx context.Context) bool {
	deadline, ok := ctx.Deadline()
	return ctx.Err() != nil || ok && !time.Now().Before(deadline)
}

// retry calls try until it succeeds, returns an error that is not retryable, or limit has passed. Each
// attempt has a timeout of 5 s, and one that times out is always retried.
func retry(ctx context.Context, limit time.Duration, retryable func(error) bool, try func(context.Context) error) error {
	var err error
	for range wait.UpTo(ctx, limit, 250*time.Millisecond) {
		attemptCtx, cancel := context.WithTimeout(ctx, 5*time.Second)
		err = try(attemptCtx)
		timedOut := Expired(attemptCtx)
		cancel()
		if err == nil || !timedOut && !retryable(err) {
			break
		}
	}
	return err
}
