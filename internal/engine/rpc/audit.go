package rpc

import (
	"context"
	"io"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/audit"
	"github.com/salvor-project/salvor/internal/host/transport"
)

const (
	methodAudit  = "audit"
	goldenSource = "golden"
)

// Audit collects the audit facts of all hosts that are not marked as gone.
func (f *Fleet) Audit(ctx context.Context) map[string]cluster.Known[audit.HostFacts] {
	hosts := slices.DeleteFunc(slices.Clone(f.hosts), func(h *Host) bool { return h.Gone })
	return askEach[audit.HostFacts](ctx, hosts, f.Config, methodAudit)
}

func serveAudit(ctx context.Context, q request, _ func(transport.Progress)) (any, error) {
	return audit.Observe(ctx, q.Config, q.Host)
}

// OfflineSetFile streams a file from the host's offline recovery set. The stream's result is an audit.OfflineSet.
func (h *Host) OfflineSetFile(ctx context.Context, cfg cluster.Config, file string) (Source, error) {
	return h.stream(ctx, goldenSource, subjectRequest[string]{h.request(cfg), file})
}

func serveGolden(ctx context.Context, p subjectRequest[string], w io.Writer) (audit.OfflineSet, error) {
	return audit.Export(ctx, p.Config, p.Host, p.Subject, w)
}
