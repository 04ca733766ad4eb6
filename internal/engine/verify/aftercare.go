package verify

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/run/action"
	"github.com/salvor-project/salvor/internal/repair/appcheck"
)

// dataPlane tells how far the canary's pods have come.
func (v view) dataPlane(context.Context) casefile.Check {
	const name = string(plan.CheckDataPlane)
	var nodes, restarted, untried []string
	way := "Deployment → pod → Service"
	for _, s := range v.Plan.Steps {
		var r action.CanaryWalked
		switch {
		case s.Action.Kind() != action.KindWalkCanary:
			continue
		case v.result(s.ID, &r) != nil:
			return failed(name, "canary-stuck", s.Host, v.failure(s.ID))
		case r.Untried != "":
			untried = append(untried, s.Host+": "+r.Untried)
			continue
		}
		if len(nodes) == 0 && r.DNS != "" {
			way += " → DNS"
		}
		if len(nodes) == 0 && r.Ingress != "" {
			way += " → Ingress"
		}
		nodes, restarted = append(nodes, s.Host), append(restarted, r.Restarted...)
	}
	switch {
	case len(nodes) > 0:
		return passed(name, "canary-walked", way, some(nodes), cmp.Or(some(restarted), "–"), cmp.Or(some(untried), "–"))
	case v.Plan.Task == plan.TaskCanary:
		return unknown(name, some(untried))
	}
	return casefile.Check{Name: name, Result: casefile.NotApplicable, Text: unknown("", some(untried)).Text}
}

// failure is the last error of a step.
func (v view) failure(id plan.StepID) string {
	for _, e := range slices.Backward(v.Journal) {
		if e.Step == id && e.Error != "" {
			return e.Error
		}
	}
	return "–"
}

// hooks believes the exit codes of the operator's commands.
func (v view) hooks(context.Context) casefile.Check {
	const name = string(plan.CheckHooks)
	for _, s := range v.Plan.Steps {
		if s.Action.Kind() == action.KindRunHook && v.result(s.ID, new(any)) != nil {
			return unknown(name, v.failure(s.ID))
		}
	}
	return passed(name, "hooks")
}

// applications are asked once all that they stand on has passed: it may take them long.
func (v view) applications(ctx context.Context, found []casefile.Check) []casefile.Check {
	const name = string(plan.CheckApplications)
	if slices.ContainsFunc(found, wanting) {
		return []casefile.Check{skipped(name, "applications-later")}
	}
	all, err := v.Fleet.Applications(ctx, v.Plan.Config.ByPriority())
	if err != nil {
		return []casefile.Check{unknown(name, err)}
	}
	return OfApplications(all)
}

// OfApplications gives a check for each.
func OfApplications(all []appcheck.Result) (out []casefile.Check) {
	for _, r := range all {
		c := casefile.Check{Name: string(plan.CheckApplications), Result: casefile.Failed, Text: r.Text()}
		if r.Well {
			c.Result = casefile.Passed
		}
		out = append(out, c)
	}
	return out
}

// velero names its newest backups, which decide nothing. Without an answer the API's own
// check has failed.
func (v view) velero(ctx context.Context, _ []casefile.Check) (out []casefile.Check) {
	all, _ := v.Fleet.Velero(ctx)
	for _, b := range all {
		out = append(out, casefile.Check{Name: string(plan.CheckVelero), Result: casefile.NotApplicable, Text: b.Text(time.Now())})
	}
	return out
}

// finished believes the journal.
func (v view) finished(context.Context) casefile.Check {
	const name = string(plan.CheckFinished)
	for _, s := range v.Plan.Steps {
		if !slices.ContainsFunc(v.Journal, func(e casefile.Entry) bool { return e.Step == s.ID && e.Event == casefile.EventDone }) {
			return unknown(name, v.failure(s.ID))
		}
	}
	return passed(name, "finished")
}
