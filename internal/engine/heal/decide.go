package heal

import (
	"cmp"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// minObservations is the number of consecutive observations that must show the same problem.
const minObservations = 3

// MaxObservationGap returns the longest time between two observations that still count as
// consecutive.
func MaxObservationGap(c cluster.Heal) time.Duration { return 2*c.Every.Or(time.Minute) + time.Minute }

// Streak counts consecutive observations with the same result and no leader election in between.
type Streak struct {
	last  Observation
	since time.Time
	// sameCount counts those observations, and problemCount the consecutive ones with any problem.
	sameCount, problemCount int
}

// Decision is what a healer decides after an observation.
type Decision struct {
	At time.Time `json:"at"`
	Need
	// Act is true if the repair should run.
	Act bool `json:"act"`
	// Call explains why an operator is needed.
	Call i18n.Text `json:"call,omitzero"`
}

// Decide adds an observation to the streak and decides what to do. repairs lists the repairs that any
// healer has started.
func (streak *Streak) Decide(c cluster.Heal, observed Observation, repairs []Decision) Decision {
	sameResult := observed.Need == streak.last.Need && observed.Term == streak.last.Term && ReasonOf(observed.Doubt) == ReasonOf(streak.last.Doubt)
	if !sameResult || observed.At.Sub(streak.last.At).Abs() > MaxObservationGap(c) {
		streak.sameCount, streak.since = 0, observed.At
	}
	streak.last, streak.sameCount, streak.problemCount = observed, streak.sameCount+1, streak.problemCount+1
	d := Decision{At: observed.At, Need: observed.Need}
	repairsToday := slices.DeleteFunc(slices.Clone(repairs), func(r Decision) bool { return r.Repair != observed.Repair || observed.At.Sub(r.At) > 24*time.Hour })
	switch {
	case observed.Healthy():
		streak.problemCount = 0
	case awaitsReplacement(c, observed, repairs):
		streak.problemCount = min(streak.problemCount, minObservations)
	case !observed.Doubt.IsZero() && streak.problemCount >= minObservations:
		d.Call = observed.Doubt
	case streak.sameCount < minObservations && streak.problemCount >= 4*minObservations: // the problem keeps changing
		d.Call = unsteadyText()
	case streak.sameCount < minObservations, observed.Repair == cluster.OrderMachine && observed.At.Sub(streak.since) < goneAfter(c):
		// Keep waiting until the problem is stable, and until an unreachable host has had time to come
		// back.
	case !slices.Contains(c.May, observed.Repair):
		d.Call = i18n.New("heal.unapproved", "%[2]s needs %[1]s, which heal.may does not allow.", observed.Repair, observed.Host)
	case len(repairsToday) >= cmp.Or(c.PerDay, 1) && observed.Repair == cluster.RenewCertificates: // not urgent, so it can wait until tomorrow
	case len(repairsToday) >= cmp.Or(c.PerDay, 1):
		d.Call = i18n.New("heal.limit", "%[2]s needs %[1]s, but the heal.perDay limit has been reached.", observed.Repair, observed.Host)
	case !observed.Agreed:
		d.Call = i18n.New("heal.alone",
			"%[2]s appears to need %[1]s, but no second healer confirms it. See `salvor cluster heal`.", observed.Repair, observed.Host)
	default:
		d.Act = true
	}
	return d
}

func goneAfter(c cluster.Heal) time.Duration { return c.GoneAfter.Or(30 * time.Minute) }

// awaitsReplacement reports whether a requested replacement host is still within its time to arrive
// and be installed. It gets as long as the old host was given to come back.
func awaitsReplacement(c cluster.Heal, s Observation, repairs []Decision) bool {
	return (ReasonOf(s.Doubt) == notThereYet || ReasonOf(s.Doubt) == notRepairable) && slices.ContainsFunc(repairs, func(r Decision) bool {
		return r.Repair == cluster.OrderMachine && r.Host == s.Down && s.At.Sub(r.At) < goneAfter(c)
	})
}

// Healthy reports whether there is nothing for a healer to do.
func (s Observation) Healthy() bool { return s.Repair == "" && s.Doubt.IsZero() }

// Replay returns the decisions that healers would have made for these observations, assuming that
// every repair succeeds.
func Replay(c cluster.Heal, all []Observation) []Decision {
	out := []Decision{}
	var streak Streak
	var repairs []Decision
	var last Decision
	for _, s := range all {
		switch d := streak.Decide(c, s, repairs); {
		case s.Healthy():
			last = Decision{}
		case last.Act && (last.Need == s.Need || s.Repair == ""): // the last repair would have fixed this
		case d.Act:
			out, last, repairs = append(out, d), d, append(repairs, d)
		case !d.Call.IsZero() && ReasonOf(d.Call) != ReasonOf(last.Call):
			out, last = append(out, d), d
		}
	}
	return out
}

// CheckPlan returns an error if a plan could lose data, or does more on another host than a peer
// allows.
func CheckPlan(c cluster.Heal, p plan.Plan, me string) error {
	if !p.Loss.None() || !p.Loss.Proven {
		return i18n.Errorf("the plan is not proven to be free of data loss")
	}
	for _, s := range p.Steps {
		// Enabling a component that is already running only checks its state.
		if s.Host != me && s.Action.Kind() != action.KindEnableComponent && !action.AllowedForPeers(s.Action, c.May) {
			return i18n.Errorf("step %s would change another host", s.ID)
		}
	}
	return nil
}
