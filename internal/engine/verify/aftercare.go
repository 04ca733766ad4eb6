package verify

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/repair/appcheck"
)

// dataPlane checks the results of the canary pods.
func (v verifier) dataPlane(context.Context) casefile.Check {
	const name = string(plan.CheckDataPlane)
	var nodes, restarted, withoutIngress []string
	var untried []i18n.Text
	route := "Deployment → pod → Service"
	for _, s := range v.Plan.Steps {
		var r action.CanaryWalked
		switch {
		case s.Action.Kind() != action.KindWalkCanary:
			continue
		case v.decodeResult(s.ID, &r) != nil:
			return failed(name, "verify.canary-stuck", "The canary failed on %s: %s", s.Host, v.stepError(s.ID))
		case r.Untried != "":
			untried = append(untried, i18n.Textf("%s: %s", s.Host, i18n.Recorded(r.Untried, r.UntriedText)))
			continue
		}
		if len(nodes) == 0 && r.DNS != "" {
			route += " → DNS"
		}
		if len(nodes) == 0 && r.Ingress != "" {
			route += " → Ingress"
		}
		if r.IngressUntested() {
			withoutIngress = append(withoutIngress, s.Host)
		}
		nodes, restarted = append(nodes, s.Host), append(restarted, r.Restarted...)
	}
	if len(withoutIngress) > 0 {
		untried = append(untried, i18n.Textf("the ingress, which rejects plain HTTP requests from %s", shortList(withoutIngress)))
	}
	switch {
	case len(nodes) > 0:
		if len(untried) == 0 {
			untried = append(untried, i18n.Verbatim("–"))
		}
		return passed(name, v.ofSteps(action.KindWalkCanary), "verify.canary-walked", "%s works from %s. Restarted: %s. Not tested: %s.",
			route, shortList(nodes), cmp.Or(shortList(restarted), "–"), shortTexts(untried))
	case v.Plan.Task == plan.TaskCanary:
		return unknown(name, shortTexts(untried))
	}
	return unchecked(name, shortTexts(untried))
}

// stepError returns the last error of a step, or a dash if it has none.
func (v verifier) stepError(id plan.StepID) i18n.Text {
	for _, e := range slices.Backward(v.Journal) {
		if e.Step == id && e.Error != "" {
			return e.Explain()
		}
	}
	return i18n.Verbatim("–")
}

// hooks checks that the operator's hook commands succeeded, based only on their exit codes.
func (v verifier) hooks(context.Context) casefile.Check {
	const name = string(plan.CheckHooks)
	for _, s := range v.Plan.Steps {
		if s.Action.Kind() == action.KindRunHook && v.decodeResult(s.ID, new(any)) != nil {
			return unknown(name, v.stepError(s.ID))
		}
	}
	return passed(name, v.ofSteps(action.KindRunHook), "verify.hooks", "The hook exited with status 0.")
}

// applications runs the application checks, but only if all earlier checks passed, because they can
// be slow.
func (v verifier) applications(ctx context.Context, found []casefile.Check) []casefile.Check {
	const name = string(plan.CheckApplications)
	if slices.ContainsFunc(found, casefile.Check.Blocks) {
		return []casefile.Check{skipped(name, "verify.applications-later",
			"Skipped because other checks fail. Run `salvor workloads apps` to check applications.")}
	}
	all, err := v.Fleet.Applications(ctx, v.Plan.Config.ApplicationsByPriority())
	if err != nil {
		return []casefile.Check{unknown(name, err)}
	}
	return ApplicationChecks(all)
}

// ApplicationChecks converts application results to checks.
func ApplicationChecks(all []appcheck.Result) (out []casefile.Check) {
	for _, r := range all {
		c := casefile.Check{Name: string(plan.CheckApplications), Result: casefile.Failed, Text: r.Text(), Subject: r.Name}
		if r.Well {
			evidence := verdict.Read("application "+r.Name, nil)
			c.Result, c.Facts = verdict.Pass[verdict.Plain](evidence), evidence.Names()
		}
		out = append(out, c)
	}
	return out
}

// velero lists Velero's newest backups for information only. If that fails, it says so without
// blocking the verdict, because the recovery does not depend on Velero.
func (v verifier) velero(ctx context.Context, _ []casefile.Check) (out []casefile.Check) {
	all, err := v.Fleet.Velero(ctx)
	if err != nil && len(v.Plan.Expect.APIServers) > 0 {
		return []casefile.Check{unchecked(string(plan.CheckVelero), i18n.Textf("cannot list Velero's backups: %v", err))}
	}
	for _, b := range all {
		out = append(out, casefile.Check{Name: string(plan.CheckVelero), Result: casefile.NotApplicable, Text: b.Text(time.Now())})
	}
	return out
}

// finished checks that the journal records every step as done.
func (v verifier) finished(context.Context) casefile.Check {
	const name = string(plan.CheckFinished)
	for _, s := range v.Plan.Steps {
		if !slices.ContainsFunc(v.Journal, func(e casefile.Entry) bool { return e.Step == s.ID && e.Event == casefile.EventDone }) {
			return unknown(name, v.stepError(s.ID))
		}
	}
	return passed(name, verdict.Read("journal", nil), "verify.finished", "All steps completed.")
}
