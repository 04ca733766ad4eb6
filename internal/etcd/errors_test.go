package etcd

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

func TestRetry(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		err        error
		atDeadline bool
		repeated   bool
	}{
		"no answer":          {context.DeadlineExceeded, true, true},
		"the server gave up": {status.Error(codes.Unknown, "etcdserver: request timed out, leader transfer took too long"), true, true},
		"no leader":          {rpctypes.ErrNoLeader, false, true},
		"no such member":     {rpctypes.ErrMemberNotFound, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				// An attempt inherits this earlier deadline. It passes, but ctx.Err() stays nil.
				ctx, attempts := pendingTimer{t.Context(), time.Now().Add(time.Second)}, 0
				err := retry(ctx, time.Minute, isTransient, func(ctx context.Context) error {
					if attempts++; attempts > 1 {
						return nil
					}
					if deadline, _ := ctx.Deadline(); tt.atDeadline {
						time.Sleep(time.Until(deadline))
					}
					return tt.err
				})
				if repeated := err == nil; repeated != tt.repeated {
					t.Errorf("retry returned %v after %d attempts, want repeated = %t", err, attempts, tt.repeated)
				}
			})
		})
	}
}

// pendingTimer is a context whose timer has not fired, whatever its deadline.
type pendingTimer struct {
	context.Context
	deadline time.Time
}

func (c pendingTimer) Deadline() (time.Time, bool) { return c.deadline, true }

func TestExpired(t *testing.T) {
	t.Parallel()
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	for name, tt := range map[string]struct {
		ctx  context.Context
		want bool
	}{
		"no deadline":         {t.Context(), false},
		"canceled":            {canceled, true},
		"before the deadline": {pendingTimer{t.Context(), time.Now().Add(time.Hour)}, false},
		"past the deadline":   {pendingTimer{t.Context(), time.Now()}, true},
	} {
		if got := Expired(tt.ctx); got != tt.want {
			t.Errorf("%s: Expired = %t, want %t", name, got, tt.want)
		}
	}
}
