package readiness

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/audit"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/monitor"
)

// ErrCaseRunning reports that an audit was postponed.
var ErrCaseRunning = i18n.Errorf("the audit waits until the running case has ended")

// AuditInBackground is Audit for a caller that repeats it. It requests no hashes, which stall
// writes, and does not start while a case runs.
func AuditInBackground(ctx context.Context, w *workflow.Workflow) (audit.Audit, error) {
	light := *w
	light.Hashes = observe.HashNone
	return withFleet(w, func(fleet *rpc.Fleet) (audit.Audit, error) {
		if monitor.LatestCase(ctx, w, fleet).Running {
			return audit.Audit{}, ErrCaseRunning
		}
		return Audit(ctx, &light, fleet)
	})
}

func withFleet[T any](w *workflow.Workflow, read func(*rpc.Fleet) (T, error)) (none T, _ error) {
	cfg, err := w.Config()
	if err != nil {
		return none, err
	}
	fleet, err := w.Fleet(cfg)
	if err != nil {
		return none, err
	}
	defer fleet.Close()
	return read(fleet)
}
