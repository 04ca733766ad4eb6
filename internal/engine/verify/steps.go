package verify

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// steps returns a failed check if any step failed or was skipped, or if Salvor still has units
// disabled, and an unknown one if the units could not be read. Otherwise it returns nothing. A step does
// not count if the other checks show that its goal was reached.
func (v verifier) steps(checks []casefile.Check) []casefile.Check {
	last := map[plan.StepID]casefile.Event{}
	for _, e := range v.Journal {
		switch e.Event {
		case casefile.EventDone, casefile.EventFailed, casefile.EventSkipped:
			last[e.Step] = e.Event
		default:
		}
	}
	var missing []string
	for _, s := range v.Plan.Steps {
		if e := last[s.ID]; (e == casefile.EventFailed || e == casefile.EventSkipped) && !v.coveredByChecks(s, last, checks) {
			missing = append(missing, string(s.ID))
		}
	}
	if len(missing) > 0 {
		return []casefile.Check{failed("steps", "verify.steps-missing",
			"Some steps did not complete; `salvor case resume` retries them: %s.", strings.Join(missing, ", "))}
	}
	if left := v.disabledUnits(); len(left) > 0 {
		return []casefile.Check{failed("steps", "verify.held-back",
			"Still disabled by Salvor: %s. Run `salvor case resume` to re-enable.", strings.Join(left, ", "))}
	}
	for _, name := range v.Plan.Hosts() {
		h, _ := v.Facts.Host(name)
		if units := h.Node.DisabledUnits; !units.OK && units.Why != "" {
			return []casefile.Check{unknown("steps", about(name, units.Explain()))}
		}
	}
	return nil
}

// disabledUnits returns the drop-ins that still keep units from starting on the plan's hosts.
func (v verifier) disabledUnits() []string {
	var out []string
	touched := v.Plan.Hosts()
	for _, h := range v.Facts.Hosts {
		dropIns, known := h.Node.DisabledUnits.Get()
		if !known || !slices.Contains(touched, h.Name) { // steps reports those that could not be read
			continue
		}
		for _, f := range dropIns {
			out = append(out, h.Name+": "+f)
		}
	}
	return out
}
