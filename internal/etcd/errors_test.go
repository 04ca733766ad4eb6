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
		err      error
		repeated bool
	}{
		"the client's timer fired": {context.DeadlineExceeded, true},
		// gRPC sends the deadline along. On a busy host, the server's answer can
		// arrive before the client's context has expired.
		"the server's timer fired first": {status.Error(codes.DeadlineExceeded, "context deadline exceeded"), true},
		"no leader":                      {rpctypes.ErrNoLeader, true},
		"no such member":                 {rpctypes.ErrMemberNotFound, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				attempts := 0
				err := retry(t.Context(), time.Minute, passing, func(context.Context) error {
					if attempts++; attempts == 1 {
						return tt.err
					}
					return nil
				})
				if repeated := err == nil; repeated != tt.repeated {
					t.Errorf("retry returned %v after %d attempts, want repeated = %t", err, attempts, tt.repeated)
				}
			})
		})
	}
}
