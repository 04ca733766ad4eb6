package diagnose

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/verdict"
)

// HealthEvidence returns the facts without which a cluster cannot be called healthy: every host responds,
// every member has answered with its alarms, and every witness was read.
// Of a managed cluster, only the API can be observed.
func HealthEvidence(f cluster.Facts) (e verdict.Evidence) {
	for _, h := range f.Hosts {
		switch {
		case f.IsGone(h.Name):
			continue
		case f.Config.Managed != nil:
			e = append(e, verdict.Lookup(h.Name, &h, "node.objects")...)
		default:
			e = append(e, verdict.Lookup(h.Name, &h, "reached")...)
		}
		for _, m := range h.Members {
			e = append(e, verdict.Lookup(m.Name, &m, "live.alarms")...)
		}
		for _, w := range h.Witnesses {
			e = append(e, verdict.Observed(h.Name+": witnesses.revision", w.Revision)...)
		}
	}
	return e
}
