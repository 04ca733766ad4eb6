package workflow

import (
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow/login"
	"github.com/salvor-project/salvor/internal/workflow/workers"
)

// withWorkers adds the workers in the source's data to the fleet and the observation, if the plan
// rebuilds etcd. No other plan needs them. The plan stores them like listed hosts, so it can be applied
// and resumed without another search. A failure only adds a warning.
func (st stager) withWorkers(ctx context.Context, s Observation, source cluster.Source) Observation {
	if len(st.fleet.Config.APIServers()) == 0 {
		return s
	}
	choices := st.w.choices(s, st.caseName, source)
	p, err := plan.Build(s.Facts, s.Diagnosis, choices)
	if err != nil || p.Expect.BuiltBy == "" {
		return s
	}
	found, err := st.findWorkers(ctx, s.Facts, p.Source)
	if err != nil {
		s.warnings = []i18n.Text{i18n.Textf("Workers could not be discovered (%s). After the recovery, run `systemctl restart %s` on those that the plan does not show.", err, workers.UsualUnit(st.fleet.Config))}
		return s
	}
	if len(found.Hosts) > 0 {
		wider := st.fleet.With(found.Hosts, found.Nodes)
		again := st.w.diagnoseWithAdded(ctx, wider, s)
		if _, err := plan.Build(again.Facts, again.Diagnosis, choices); err != nil {
			found.Drop(err) // a worker's problem must not prevent the recovery
		} else {
			*st.fleet, s.Facts, s.Diagnosis = *wider, again.Facts, again.Diagnosis
		}
	}
	s.warnings = found.Warnings()
	return s
}

// diagnoseWithAdded extends an observation to the workers that were added to its fleet. It observes the
// other hosts again only if a worker has etcd data, which the members must be compared with.
func (w *Workflow) diagnoseWithAdded(ctx context.Context, wider *rpc.Fleet, s Observation) Observation {
	facts := wider.ObserveAdded(ctx, s.Facts, w.ObserveTimeout())
	hasData := func(h cluster.HostFacts) bool { return len(h.Snapshots)+len(h.Copies) > 0 }
	if slices.ContainsFunc(facts.Hosts[len(s.Facts.Hosts):], hasData) {
		return withReadableLog(w.diagnoseAgain(ctx, wider, s), s.readableLog)
	}
	return Observation{Facts: facts, Diagnosis: diagnose.Diagnose(facts)}
}

// FindWorkers connects to the workers that a running member's data names and the fleet lacks.
func (w *Workflow) FindWorkers(ctx context.Context, fleet *rpc.Fleet) (workers.Found, error) {
	facts := fleet.Observe(ctx, time.Now(), DefaultTimeout, observe.HashNone)
	_, member, _, err := backup.BestLiveMember(ctx, fleet)
	if err != nil {
		return workers.Found{}, err
	}
	return stager{w: w, fleet: fleet}.findWorkers(ctx, facts, selection.Candidate{Kind: selection.FromSurvivor, DB: member})
}

// findWorkers reads the nodes in a source and connects to them. It gets three times as long as an
// observation, because the binary may have to be uploaded.
func (st stager) findWorkers(ctx context.Context, f cluster.Facts, source selection.Candidate) (workers.Found, error) {
	limit := 3 * st.w.ObserveTimeout()
	ctx, cancel := context.WithTimeoutCause(ctx, limit, i18n.Errorf("the search for workers ended after %s; increase --budget", limit))
	defer cancel()
	notice := time.AfterFunc(progressDelay, func() { st.w.Progress.Remark("looking for workers for up to %s …", limit) })
	defer notice.Stop()
	name, db := dbOf(f, source)
	from := discover.NodeSource{DB: db}
	if m, ok := f.Member(source.DB); ok && source.Kind == selection.FromSurvivor && source.Base == nil {
		from.Member, from.Live = m.Name, m.Live.OK
	}
	h, err := st.fleet.Host(name)
	if err != nil {
		return workers.Found{}, err
	}
	nodes, err := h.StoredNodes(ctx, f.Config, from)
	if err != nil {
		return workers.Found{}, err
	}
	search := workers.Search{Fleet: st.fleet, Facts: f, Dialer: &login.Dialer{Transport: st.w.Transport, Version: st.w.Version, Timeout: workers.LoginTimeout}}
	if st.fleet.Locked() {
		search.Case = st.caseName
	}
	return search.Connect(ctx, nodes), nil
}
