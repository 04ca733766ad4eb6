package readiness

import (
	"context"

	"github.com/salvor-project/salvor/internal/engine/audit"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/monitor"
)

// AuditInBackground is Audit for a caller that repeats it. See [monitor.Read] for the differences.
func AuditInBackground(ctx context.Context, w *workflow.Workflow) (audit.Audit, error) {
	return monitor.Read(ctx, w, Audit)
}
