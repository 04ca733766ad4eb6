package workflow

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

// RenewWithin is how soon a certificate has to end to be renewed where nothing is said.
const RenewWithin = 30 * 24 * time.Hour

// ErrNoneDue tells that every certificate of every machine is valid for longer.
var ErrNoneDue = i18n.Errorf("no certificate is due")

// PlanRenewal makes the plan of a renewal. It looks at the whole control plane: a renewal
// starts programs, and what Salvor or a lost disk holds back must stay down.
func (w *Workflow) PlanRenewal(ctx context.Context, fleet *rpc.Fleet, within time.Duration, name string) (plan.Plan, error) {
	return w.planRenewal(ctx, fleet, within, "", name)
}

// planRenewal makes that of a single machine, if one is named.
func (w *Workflow) planRenewal(ctx context.Context, fleet *rpc.Fleet, within time.Duration, only, name string) (plan.Plan, error) {
	var now Seen
	var wg sync.WaitGroup
	wg.Go(func() { now = Observe(ctx, fleet, w.budget(), observe.HashNone) })
	machines := fleet.Certificates(ctx, DefaultBudget)
	wg.Wait()
	if err := ctx.Err(); err != nil {
		return plan.Plan{}, err
	}
	var seen []string
	unseen := 0
	for _, m := range machines {
		if m.List != nil {
			seen = append(seen, m.Host)
		} else if !m.Gone {
			unseen++
			w.tell("%s: %s", m.Host, m.Why)
		}
	}
	if len(seen) == 0 {
		return plan.Plan{}, i18n.Errorf("%w: no machine could be asked for its certificates", ErrUnseen)
	}
	fleet.Validity(ctx, machines)
	d := certs.Decide(machines, within)
	for _, r := range d.Left {
		w.tell("%s", r.Text().In(w.Lang))
	}
	if err := w.refusal(d, now.Diagnosis); err != nil {
		return plan.Plan{}, err
	}
	how := restarts(machines, now.Diagnosis)
	tasks := prepare(fleet.Config, machines, now.Diagnosis, d.Tasks, how)
	if only != "" {
		tasks = slices.DeleteFunc(tasks, func(t certs.Task) bool { return t.Host != only })
	}
	p, err := plan.RenewCertificates(fleet.Config, tasks, seen, how, name)
	if errors.Is(err, plan.ErrNothingToDo) {
		return p, noneDue(unseen, len(d.Left))
	}
	return p, err
}

// refusal says why nothing may be renewed; nil where nothing stands in the way.
func (w *Workflow) refusal(d certs.Decision, now diagnose.Diagnosis) error {
	var why []error
	for _, r := range d.Refusals {
		why = append(why, errors.New(r.Text().In(w.Lang)))
	}
	if len(why) > 0 {
		return i18n.Errorf("%w: %w", plan.ErrRefused, errors.Join(why...))
	}
	for _, f := range now.Findings {
		if f.Code == diagnose.LeftDisabled && len(d.Tasks) > 0 {
			return i18n.WithHint(i18n.Errorf("%w: %s", plan.ErrRefused, f.Text.In(w.Lang)), "`salvor cases` names the case: resume it or roll it back, then renew")
		}
	}
	return nil
}

// noneDue is the answer where there is nothing to renew, as far as that is known.
func noneDue(unseen, left int) error {
	switch {
	case unseen > 0:
		return i18n.WithHint(i18n.Errorf("%w: on the machines that were seen, no certificate is due", ErrUnseen), "`salvor certs` lists them all")
	case left > 0:
		return i18n.WithHint(i18n.Errorf("%w: what is due is left alone, for the reasons above", plan.ErrRefused), "`salvor certs` lists them all")
	}
	return i18n.WithHint(ErrNoneDue, "`salvor certs` lists them all")
}

// restarts decides what a renewal may start.
func restarts(machines []certs.Machine, d diagnose.Diagnosis) plan.Restarts {
	switch {
	case slices.ContainsFunc(machines, certs.Machine.Serves):
		return plan.OneByOne
	case d.Level.Data == diagnose.D0 && slices.Contains([]diagnose.Scenario{diagnose.CertsExpired, diagnose.Healthy, diagnose.Degraded}, d.Scenario):
		return plan.Together
	}
	return plan.None
}

// prepare adds to a renewal what only shows on the machines. Programs may still work with a
// certificate from before. Without an API, pods of etcd may wait in the pause that a kubelet
// makes after crashes, longer with each: they are started anew then. And workers that could
// not be asked get a certificate to fetch.
func prepare(cfg cluster.Config, machines []certs.Machine, now diagnose.Diagnosis, tasks []certs.Task, how plan.Restarts) []certs.Task {
	unseen := map[string]string{}
	for _, m := range machines {
		if n, is := cfg.Node(m.Host); is && m.List == nil && !m.Gone && n.API == "" {
			unseen[m.Host] = n.NodeName()
		}
		if m.List == nil || how == plan.None {
			continue
		}
		programs := m.Restart()
		if due := slices.ContainsFunc(tasks, func(t certs.Task) bool { return t.Host == m.Host }); due && how == plan.Together && waits(cfg, m, now) {
			programs = append(programs, "etcd")
		}
		tasks = restarted(tasks, m.Host, programs)
	}
	if len(tasks) == 0 {
		return nil
	}
	return append(tasks, certs.ForUnseen(machines, unseen)...)
}

// waits tells whether a machine's etcd is not heard although its files are whole.
func waits(cfg cluster.Config, m certs.Machine, now diagnose.Diagnosis) bool {
	whole := []diagnose.State{diagnose.StateServing, diagnose.StateNoQuorum, diagnose.StateStopped, diagnose.StateStuck}
	return !m.Answers("etcd") && slices.ContainsFunc(now.Members, func(s diagnose.MemberState) bool {
		member, ok := cfg.Member(s.Name)
		return ok && member.Host == m.Host && slices.Contains(whole, s.State)
	})
}

// restarted adds programs to those that are started anew on a host.
func restarted(tasks []certs.Task, host string, programs []string) []certs.Task {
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
