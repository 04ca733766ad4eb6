// Package certificates plans the renewal of certificates, the rotation of the CA and the service
// account key, and the replacement of a lost CA.
package certificates

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/workflow"
)

// RenewWithin is the default renewal window: certificates that expire within it are renewed.
const RenewWithin = cluster.RenewWithin

// ErrNoneDue reports that no certificate expires within the renewal window.
var ErrNoneDue = i18n.Errorf("no certificate is due for renewal")

// PlanRenewal plans a certificate renewal. It observes the whole control plane first: a renewal
// restarts components, and members that Salvor has disabled or that lost their disk must stay down.
// If onlyHost is not empty, the plan is limited to that host.
func PlanRenewal(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, within time.Duration, onlyHost, caseName string) (p plan.Plan, err error) {
	var now workflow.Observation
	var wg sync.WaitGroup
	wg.Go(func() { now = workflow.Observe(ctx, fleet, w.ObserveTimeout(), observe.HashNone) })
	reports := fleet.Certificates(ctx, workflow.DefaultTimeout)
	wg.Wait()
	if err := ctx.Err(); err != nil {
		return plan.Plan{}, err
	}
	var seen []string
	unseen := 0
	for _, m := range reports {
		if m.List != nil {
			seen = append(seen, m.Host)
		} else if !m.Gone {
			unseen++
			w.Progress.Print("%s: %s", m.Host, m.Explain())
		}
	}
	if len(seen) == 0 {
		return plan.Plan{}, i18n.Errorf("%w: cannot read the certificates of any host", workflow.ErrUnobserved)
	}
	selfIssued := fleet.Config.Profile().IssuesCertificates
	if !selfIssued {
		fleet.Validity(ctx, reports)
	}
	decision := certs.Decide(reports, within)
	for _, r := range decision.Skipped {
		w.Progress.Print("%s", r.Text())
	}
	if err := renewalRefusal(decision, now.Diagnosis); err != nil {
		return plan.Plan{}, err
	}
	mode := restartMode(reports, now.Diagnosis)
	if selfIssued {
		mode = plan.RestartRolling // it adds only the necessary restarts; the planner chooses their order
	}
	tasks := completeTasks(fleet.Config, reports, now.Diagnosis, decision.Tasks, mode)
	if onlyHost != "" {
		tasks = slices.DeleteFunc(tasks, func(t certs.Task) bool { return t.Host != onlyHost })
	}
	if selfIssued {
		p, err = plan.ReissueCertificates(now.Facts, now.Diagnosis, reports, tasks, caseName)
	} else {
		p, err = plan.RenewCertificates(fleet.Config, tasks, seen, mode, caseName)
	}
	if errors.Is(err, plan.ErrNothingToDo) {
		return p, noneDue(unseen, len(decision.Skipped))
	}
	if err := cmp.Or(err, p.CheckRestarts(now.Diagnosis)); err != nil {
		return p, err
	}
	return p, w.KeepOutage(caseName, now)
}

// renewalRefusal returns why no certificate may be renewed, or nil if the renewal can proceed.
func renewalRefusal(d certs.Decision, now diagnose.Diagnosis) error {
	var why []error
	for _, r := range d.Refusals {
		why = append(why, r.Text().Err())
	}
	if len(why) > 0 {
		return i18n.Errorf("%w: %w", plan.ErrRefused, errors.Join(why...))
	}
	for _, f := range now.Findings {
		if f.Code == rules.LeftDisabled && len(d.Tasks) > 0 {
			return i18n.WithHint(i18n.Errorf("%w: %s", plan.ErrRefused, f.Text), "find the case with `salvor case list`, resume it or roll it back, then renew")
		}
	}
	return nil
}

// noneDue returns the error for a renewal with nothing to do. unseen is the number of hosts that
// could not be queried, and left the number of due certificates that were skipped.
func noneDue(unseen, left int) error {
	switch {
	case unseen > 0:
		return i18n.WithHint(i18n.Errorf("%w: no certificate is due on the hosts that responded", workflow.ErrUnobserved), "`salvor cluster certs` lists all certificates")
	case left > 0:
		return i18n.WithHint(i18n.Errorf("%w: the certificates that are due were skipped for the reasons above", plan.ErrRefused), "`salvor cluster certs` lists all certificates")
	}
	return i18n.WithHint(ErrNoneDue, "`salvor cluster certs` lists all certificates")
}

// restartMode restarts components one by one while an API server is serving, all at once if none is
// but etcd's data is intact, and otherwise not at all.
func restartMode(reports []certs.HostReport, d diagnose.Diagnosis) plan.RestartMode {
	switch {
	case slices.ContainsFunc(reports, certs.HostReport.Serves):
		return plan.RestartRolling
	case d.Level.Data == diagnose.D0 && slices.Contains([]diagnose.Scenario{diagnose.CertsExpired, diagnose.Healthy, diagnose.Degraded}, d.Scenario):
		return plan.RestartAll
	}
	return plan.RestartNone
}

// completeTasks adds the work that depends on the state of the hosts:
//   - Components that still use an old certificate are restarted.
//   - If no API server is serving, etcd pods may be in the kubelet's crash backoff, which grows
//     with each crash. They are restarted too.
//   - Unreachable workers are issued a certificate that the operator can fetch later.
func completeTasks(cfg cluster.Config, reports []certs.HostReport, now diagnose.Diagnosis, tasks []certs.Task, mode plan.RestartMode) []certs.Task {
	unseen := map[string]string{}
	for _, m := range reports {
		if n, _ := cfg.Node(m.Host); n.HasKubelet() && m.List == nil && !m.Gone && n.API == "" {
			unseen[m.Host] = n.NodeName()
		}
		if m.List == nil || mode == plan.RestartNone {
			continue
		}
		programs := m.ProgramsToRestart()
		due := slices.ContainsFunc(tasks, func(t certs.Task) bool { return t.Host == m.Host })
		if due && mode == plan.RestartAll && etcdDownButIntact(cfg, m, now) {
			programs = append(programs, "etcd")
		}
		tasks = addRestarts(tasks, m.Host, programs)
	}
	if len(tasks) == 0 {
		return nil
	}
	return append(tasks, certs.ForUnseen(reports, unseen)...)
}

// etcdDownButIntact reports whether a host's etcd does not respond although its data is intact.
func etcdDownButIntact(cfg cluster.Config, m certs.HostReport, now diagnose.Diagnosis) bool {
	intact := []cluster.State{cluster.StateServing, cluster.StateNoQuorum, cluster.StateStopped, cluster.StateStuck}
	return !m.Answers("etcd") && slices.ContainsFunc(now.Members, func(s diagnose.MemberState) bool {
		member, ok := cfg.Member(s.Name)
		return ok && member.Host == m.Host && slices.Contains(intact, s.State)
	})
}

func addRestarts(tasks []certs.Task, host string, programs []string) []certs.Task {
	if len(programs) == 0 {
		return tasks
	}
	i := slices.IndexFunc(tasks, func(t certs.Task) bool { return t.Host == host })
	if i < 0 {
		return append(tasks, certs.Task{Host: host, Restart: programs})
	}
	for _, p := range programs {
		if !slices.Contains(tasks[i].Restart, p) {
			tasks[i].Restart = append(tasks[i].Restart, p)
		}
	}
	return tasks
}
