package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// continueCase concludes that an interrupted case is the way on. The members are somewhere between
// the old data and the new, so what their state would otherwise call for does not apply.
func continueCase(c cluster.UnfinishedCase, d Diagnosis) Diagnosis {
	d.Summary = i18n.Textf("Case %s was interrupted at step %s. The data is still as it left it.", c.Name, c.Step)
	if c.LossySource != "" {
		d.Summary = i18n.Textf("Case %s was interrupted at step %s. It restores %s, and the loss of what that lacks was approved.", c.Name, c.Step, c.LossySource)
	}
	d.Allowed = []Advice{{ActResume, i18n.Textf("Finish that case. `salvor recover` does that too.")}}
	d.Forbidden = nil
	return d.WithStep(planStep(VerbResume, c.Name))
}

// Continues reports whether the next step is to finish an interrupted case.
func (d Diagnosis) Continues() bool {
	return slices.ContainsFunc(d.Allowed, func(a Advice) bool { return a.Action == ActResume })
}

// caseStep returns the step that an unfinished case calls for if it cannot simply continue, or the zero Step.
func caseStep(v view.Cluster, d Diagnosis) Step {
	c := v.Facts.Unfinished
	disabled := rules.Has(d.Findings, rules.LeftDisabled)
	stillDown := disabled && d.Level.Availability == T3 // so no user has written since
	switch {
	case disabled && c.Obstacle.IsZero() && !disabledBySuperseded(v.Facts):
		return planStep(VerbResume) // a case is open, and a new one would start from its half-finished state
	case c.Rewind != "" && (stillDown || c.Obstacle.IsZero()):
		return restoreStep(c.Rewind)
	case disabled && d.Scenario == Degraded:
		return planStep(VerbRecover)
	}
	return Step{}
}

// disabledBySuperseded reports whether a host is still disabled for a case that a later one has taken over
// from, as it is if that one could not reach it.
func disabledBySuperseded(f cluster.Facts) bool {
	history := f.Cases()
	return slices.ContainsFunc(history, func(r cluster.CaseRecord) bool {
		return history.SupersededBy(r) != "" && f.Unfinished.Name == "" && slices.ContainsFunc(f.Hosts, func(h cluster.HostFacts) bool {
			return h.Node.UnitsDisabledBy == r.Name || h.Node.Kubernetes.Value.ManifestsDisabledBy == r.Name
		})
	})
}

// LeftDisabledForGood reports whether a recovery must enable components, because the case that disabled them no longer can.
func (d Diagnosis) LeftDisabledForGood() bool {
	return rules.Has(d.Findings, rules.LeftDisabled) && d.Step.Salvor.Verb == VerbRecover
}
