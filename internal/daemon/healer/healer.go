// Package healer is the self-healing service. It diagnoses the control plane periodically from one
// of its hosts, and runs the repairs that engine/heal allows.
package healer

import (
	"context"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/daemon/agent"
	"github.com/salvor-project/salvor/internal/engine/heal"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/certificates"
	"github.com/salvor-project/salvor/internal/workflow/nodes"
	"github.com/salvor-project/salvor/internal/workflow/notify"
)

// healer monitors and repairs the control plane from one of its hosts.
type healer struct {
	w      *workflow.Workflow
	alerts notify.Notifier
	// fullConfig is all of salvor.yaml. cfg is limited to the control plane hosts.
	fullConfig, cfg   cluster.Config
	localHost         string
	stateDir          heal.Store
	state             heal.State
	streak            heal.Streak
	lastFullDiagnosis time.Time
	// poolFailures holds the load balancer changes that failed and must be retried, by host.
	poolFailures map[string]poolFailure
	// alerted holds the reasons for the alerts sent since the cluster was last healthy.
	alerted map[heal.Reason]bool
}

// Run runs the self-healing loop on host me until ctx is done.
func Run(ctx context.Context, w *workflow.Workflow, fullConfig cluster.Config, me cluster.Host) error {
	cfg := fullConfig.ControlPlanes()
	h := &healer{w: w, alerts: notify.New(w, cfg), fullConfig: fullConfig, cfg: cfg, localHost: me.Name, stateDir: heal.StoreOf(me), alerted: map[heal.Reason]bool{}, poolFailures: map[string]poolFailure{}}
	lock, err := agent.OpenDir(filepath.Join(string(h.stateDir), "lock"))
	if err != nil {
		return err
	}
	defer lock.Close()
	status, err := h.stateDir.Status()
	if err != nil {
		return err
	}
	fleet, err := w.Fleet(cfg)
	if err != nil {
		return err
	}
	defer fleet.Close()
	h.state, w.NoCanary = status.State, true
	w.Progress.Log.Info("self-healing started on %s; allowed repairs: %v", h.localHost, cfg.Heal.May)
	for wait.Sleep(ctx, h.untilNextCheck()) == nil {
		if h.stillHealthy(ctx, fleet) {
			h.followPool(ctx)
			continue
		}
		_, d := h.diagnose(ctx, fleet, observe.HashNone)
		switch {
		case ctx.Err() != nil:
		case d.Act && d.By == h.localHost:
			h.repair(ctx, d.Need)
		case !d.Call.IsZero():
			h.alertOnce(ctx, d.Call)
		case h.state.Last.Healthy() && len(h.alerted) > 0 && h.alerts.Send(ctx, notify.Critical("heal-recovery", ""), i18n.New("heal.over",
			"All members are serving, and no repair is needed.")):
			clear(h.alerted)
		}
		h.followPool(ctx)
	}
	return nil
}

// untilNextCheck staggers the healers over the check interval. Simultaneous checks would add load
// to a struggling cluster, and would not be independent observations.
func (h *healer) untilNextCheck() time.Duration {
	every, all := h.cfg.Heal.Every.Or(time.Minute), h.cfg.ClusterHosts()
	offset := every / time.Duration(len(h.cfg.Hosts)) * time.Duration(slices.Index(all, h.localHost))
	return every - (time.Duration(time.Now().UnixNano())+offset)%every
}

func (h *healer) alertOnce(ctx context.Context, why i18n.Text) {
	if reason := heal.ReasonOf(why); !h.alerted[reason] {
		h.alerted[reason] = h.alerts.Send(ctx, notify.Critical("heal", ""), i18n.New("heal.call", "Self-healing needs an operator. %s", why))
	}
}

// diagnose observes the cluster, shares the result with the other healers, and decides on a repair.
func (h *healer) diagnose(ctx context.Context, fleet *rpc.Fleet, hashes observe.Hashes) (workflow.Observation, heal.Decision) {
	seen := workflow.Observe(ctx, fleet, h.w.ObserveTimeout(), hashes)
	h.lastFullDiagnosis = time.Now()
	probeUnreachable(ctx, h.cfg, seen.Facts.Hosts)
	assessment, healers := heal.Assess(seen.Facts, seen.Diagnosis, firstHostDueForRenewal(ctx, fleet)), fleet.Healers(ctx)
	h.state.RecallSwitches(healers)
	assessment.ConsultPeers(h.cfg.Heal, h.localHost, healers)
	returnedHosts := h.state.Remember(seen.Facts, seen.Diagnosis, h.localHost, &assessment)
	var repairs []heal.Decision
	for _, other := range healers {
		repairs = append(repairs, other.Value.Repairs...)
	}
	for _, host := range returnedHosts {
		if !heal.Joined(host, repairs) {
			h.alerts.Send(ctx, notify.Event{Event: "heal", Subject: host}, i18n.New("heal.returned",
				"%s is serving again, but no healer rejoined it. If it is the old host, cancel the request for its replacement.", host))
		}
	}
	if assessment.OtherRepairInProgress(healers) {
		h.streak = heal.Streak{}
	}
	if err := errors.Join(h.stateDir.Save(h.state), h.stateDir.AppendObservation(assessment)); err != nil {
		assessment.Doubt = i18n.New("heal.failed", "Failed: %s", err)
	}
	return seen, h.streak.Decide(h.cfg.Heal, assessment, repairs)
}

func firstHostDueForRenewal(ctx context.Context, fleet *rpc.Fleet) string {
	if due := certs.Decide(fleet.Certificates(ctx, workflow.DefaultTimeout), certificates.RenewWithin).Tasks; len(due) > 0 {
		return due[0].Host
	}
	return ""
}

// stillHealthy is a cheap check that a healthy cluster has not changed. While it passes, the full
// diagnosis runs only once an hour.
func (h *healer) stillHealthy(ctx context.Context, fleet *rpc.Fleet) bool {
	if !h.state.Last.Healthy() || len(h.alerted) > 0 || time.Since(h.lastFullDiagnosis) > time.Hour {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, h.w.ObserveTimeout())
	defer cancel()
	leaders := map[cluster.ID]bool{}
	for _, m := range h.cfg.Members {
		host, _ := fleet.Host(m.Host) // the host comes from the configuration
		live, _ := host.Live(ctx, h.cfg, m.Name)
		leaders[live.Value.Leader] = true
		newTerm := live.Value.Term != h.state.Last.Term // a member may have come back with different data
		mayHaveAlarm := !live.Value.Alarms.OK || len(live.Value.Alarms.Value) > 0
		if !live.Value.Linearizable.Value || mayHaveAlarm || len(leaders) > 1 || newTerm {
			return false
		}
	}
	healers := fleet.Healers(ctx)
	h.state.RecallSwitches(healers)
	for _, other := range healers {
		if other.Value.Abandoned() {
			return false
		}
	}
	h.state.Last.At = time.Now()
	return firstHostDueForRenewal(ctx, fleet) == "" && h.stateDir.Save(h.state) == nil && h.stateDir.AppendObservation(h.state.Last) == nil
}

// probeUnreachable records which ports of each unreachable host show any sign of life, including a
// refused connection. It may be only sshd that is down.
func probeUnreachable(ctx context.Context, cfg cluster.Config, hosts []cluster.HostFacts) {
	for i, f := range hosts {
		if h, _ := cfg.Host(f.Name); !f.Reached.OK {
			hosts[i].StillListening = slices.Sorted(maps.Keys(nodehealth.Probe(ctx, nodes.Ports(cfg, h))))
		}
	}
}
