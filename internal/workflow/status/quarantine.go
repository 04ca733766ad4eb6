package status

import (
	"context"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
)

// readQuarantine returns the open waves according to the first API server that answers. It does not
// take an inventory, which would copy all objects of the cluster.
func readQuarantine(ctx context.Context, fleet *rpc.Fleet, o workflow.Observation) cluster.Known[[]string] {
	servers := fleet.Config.APIServers()
	serving := slices.ContainsFunc(o.Diagnosis.Members, func(m diagnose.MemberState) bool { return m.State == cluster.StateServing })
	switch {
	case fleet.Config.Managed != nil:
		if h, _ := o.Facts.Host(cluster.ManagedHost); !h.Node.Objects.OK {
			return cluster.UnknownLike[[]string](h.Node.Objects)
		}
	case !serving:
		return cluster.Unknown[[]string]("no etcd member was seen serving")
	case len(servers) == 0:
		return cluster.Known[[]string]{} // not asked
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers, asked := make(chan cluster.Known[[]string], len(servers)), 0
	for _, n := range servers {
		seen, _ := o.Facts.Host(n.Host)
		if h, err := fleet.Host(n.Host); err == nil && seen.Reached.OK {
			asked++
			go func() { answers <- cluster.From(h.OpenQuarantine(ctx, fleet.Config)) }()
		}
	}
	waves := cluster.Unknown[[]string]("no API server is reachable")
	for ; asked > 0 && !waves.OK; asked-- {
		waves = <-answers
	}
	return waves
}

// checkQuarantine judges the open waves. The zero value means that there is no API server to ask.
func checkQuarantine(waves cluster.Known[[]string]) Quarantine {
	const next = "salvor workloads quarantine show"
	var q Quarantine
	switch open, known := waves.Get(); {
	case waves.Why != "":
		q.Check = unknown(waves.Explain(), next)
	case !known:
		q.Check = notApplicable(i18n.Textf("not applicable: no API server is configured"))
	case len(open) > 0:
		q.Waves = open
		q.Check = problem(i18n.Textf("still suspended: %s", strings.Join(q.Waves, ", ")), next)
	default:
		q.Check = Passed(verdict.Observed("API: quarantine", waves), i18n.Textf("none"))
	}
	return q
}
