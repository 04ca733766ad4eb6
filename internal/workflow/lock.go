package workflow

import (
	"context"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// orphanLimit is how long what is left of a killed run may hold its locks: until it has
// noticed and stopped what it was doing.
const orphanLimit = 10 * time.Second

// Lock takes the locks of all hosts that can be reached for a case. It waits a while for what
// is left of a run of this very case; a lock that somebody else holds is an error at once.
func Lock(ctx context.Context, fleet *rpc.Fleet, caseName string) error {
	for end := time.Now().Add(orphanLimit); ; {
		err := fleet.Lock(ctx, transport.NewOwner(caseName))
		var held *transport.LockedError
		if !errors.As(err, &held) || held.Owner.Case != caseName && held.Owner.PID != 0 || time.Now().After(end) {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(100 * time.Millisecond):
		}
	}
}
