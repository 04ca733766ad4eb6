package heal

import (
	"cmp"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/run/action"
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
	same, troubled int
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
func (k *Streak) Decide(c cluster.Heal, s Observation, repairs []Decision) Decision {
	sameResult := s.Need == k.last.Need && s.Term == k.last.Term && ReasonOf(s.Doubt) == ReasonOf(k.last.Doubt)
	if !sameResult || s.At.Sub(k.last.At).Abs() > MaxObservationGap(c) {
		k.same, k.since = 0, s.At
	}
	k.last, k.same, k.troubled = s, k.same+1, k.troubled+1
	d := Decision{At: s.At, Need: s.Need}
	today := slices.DeleteFunc(slices.Clone(repairs), func(r Decision) bool { return r.Repair != s.Repair || s.At.Sub(r.At) > 24*time.Hour })
	switch {
	case s.Healthy():
		k.troubled = 0
	case awaitsReplacement(c, s, repairs):
		k.troubled = min(k.troubled, minObservations)
	case !s.Doubt.IsZero() && k.troubled >= minObservations:
		d.Call = s.Doubt
	case k.same < minObservations && k.troubled >= 4*minObservations: // the problem keeps changing
		d.Call = i18n.New("heal.unsteady")
	case k.same < minObservations, s.Repair == cluster.OrderMachine && s.At.Sub(k.since) < goneAfter(c):
		// Keep waiting until the problem is stable, and until an unreachable host has had time to come
		// back.
	case !slices.Contains(c.May, s.Repair):
		d.Call = i18n.New("heal.unapproved", s.Repair, s.Host)
	case len(today) >= cmp.Or(c.PerDay, 1) && s.Repair == cluster.RenewCertificates: // not urgent, so it can wait until tomorrow
	case len(today) >= cmp.Or(c.PerDay, 1):
		d.Call = i18n.New("heal.limit", s.Repair, s.Host)
	case !s.Agreed:
		d.Call = i18n.New("heal.alone", s.Repair, s.Host)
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
	var k Streak
	var repairs []Decision
	var last Decision
	for _, s := range all {
		switch d := k.Decide(c, s, repairs); {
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
