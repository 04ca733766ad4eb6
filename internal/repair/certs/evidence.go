package certs

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/verdict"
)

// Evidence returns the facts that a verdict on the hosts' certificates rests on.
func Evidence(hosts []HostReport) (e verdict.Evidence) {
	for _, h := range hosts {
		if !h.Gone {
			e = append(e, verdict.Observed(h.Host+": certificates", cluster.Known[bool]{OK: h.List != nil && len(h.Unread) == 0})...)
		}
	}
	return e
}
