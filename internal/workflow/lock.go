package workflow

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// orphanLimit is how long the remote processes of a killed run may keep their locks. They need time
// to notice that the coordinator is gone and to stop.
const orphanLimit = 10 * time.Second

// Lock locks all reachable hosts for a case. It waits briefly for locks left over from an earlier
// run of the same case. A lock held for another case is an immediate error.
func Lock(ctx context.Context, fleet *rpc.Fleet, caseName string) error {
	var err error
	for range wait.UpTo(ctx, orphanLimit, 100*time.Millisecond) {
		err = fleet.Lock(ctx, transport.NewOwner(caseName))
		var held *transport.LockedError
		if !errors.As(err, &held) || held.Owner.Case != caseName && held.Owner.PID != 0 {
			return err
		}
	}
	return cmp.Or(ctx.Err(), err)
}
