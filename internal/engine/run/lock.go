package run

import (
	"context"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// lock locks every host, always in the plan's order. An unreachable host prevents a new run, unless
// it has only minor steps such as a kubelet restart. A resume continues without it as far as the
// plan allows, because the host may have died during the first run. A lock held by another process
// is always an error.
func (r *Runner) lock(ctx context.Context) error {
	names := r.plan.Hosts()
	connectErrs := r.connectAll(ctx, names)
	for i, name := range names {
		h, err := r.Fleet.Host(name)
		if err != nil {
			return err
		}
		err = connectErrs[i]
		if err == nil {
			err = r.lockOne(ctx, h)
		}
		isResume := r.Accepted == ""
		switch {
		case err == nil:
		case Unreachable(err) && r.boots(name): // awaitBoot locks it later
		case ctx.Err() == nil && Unreachable(err) && (isResume || r.hasOnlyMinorSteps(name)):
			r.unreachable[name] = err
		case r.plan.Forced() && Unreachable(err):
			r.unreachable[name] = err
		case r.plan.ToleratesFullDisks() && !Unreachable(err) && !errors.Is(err, transport.ErrLocked):
			// The lock file could not be written, which this plan tolerates.
		default:
			return i18n.Errorf("lock %s: %w", name, err)
		}
	}
	return nil
}

// connectAll connects to all hosts in parallel, because many may be down and each takes a while to
// time out.
func (r *Runner) connectAll(ctx context.Context, names []string) []error {
	return wait.Parallel(names, func(name string) error {
		_, err := r.Fleet.Client(ctx, name)
		return err
	})
}

// Unreachable reports whether err means that a host could not be reached, as opposed to an error
// that the host returned.
func Unreachable(err error) bool {
	var answered *transport.RemoteError
	return !errors.As(err, &answered) && !errors.Is(err, transport.ErrLocked) && !errors.Is(err, transport.ErrVersion)
}

// hasOnlyMinorSteps reports whether all steps on a host are optional and minor, as on a worker whose
// kubelet is only restarted.
func (sc *schedule) hasOnlyMinorSteps(name string) bool {
	for _, s := range sc.plan.Steps {
		t := s.Action.Traits()
		if (s.Host == name && !(s.Optional && t.Minor)) || t.SourceHost == name {
			return false
		}
	}
	return true
}

// orphanTimeout is how long the server of a killed run may hold its lock on the local host, until
// it has noticed and stopped its work. A remote host first has to detect the lost connection
// (transport.Vanished).
const orphanTimeout = 10 * time.Second

// lockOne locks one host. It waits for a while if the lock is held by this same case, or by a
// process that has not recorded its identity yet, because that is probably a leftover of the run
// being resumed. It fails immediately for any other holder.
func (r *Runner) lockOne(ctx context.Context, h *rpc.Host) error {
	limit := orphanTimeout
	if h.IsRemote() {
		limit = transport.StaleLockTimeout
	}
	var err error
	for range wait.UpTo(ctx, limit, 100*time.Millisecond) {
		err = h.Lock(ctx, transport.NewOwner(r.Case.Name()))
		var held *transport.LockedError
		mayBeOrphan := errors.As(err, &held) && (held.Owner.Case == r.Case.Name() || held.Owner.PID == 0)
		if !mayBeOrphan {
			return err
		}
	}
	return errors.Join(err, ctx.Err())
}
