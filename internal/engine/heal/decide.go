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

// looks is how often in a row something has to be seen.
const looks = 3

// Gap is how far apart two looks may be and still follow each other.
func Gap(c cluster.Heal) time.Duration { return 2*c.Every.Or(time.Minute) + time.Minute }

// Streak counts looks in a row that saw the same, without an election between.
type Streak struct {
	last  Sight
	since time.Time
	// same are those, troubled all in a row that saw anything wrong.
	same, troubled int
}

// Decision is what follows from a look.
type Decision struct {
	At time.Time `json:"at"`
	Need
	// Act tells to make the repair.
	Act bool `json:"act"`
	// Call says why a person is needed.
	Call i18n.Text `json:"call,omitzero"`
}

// Decide takes the next look. Repairs are those that any healer has begun.
func (k *Streak) Decide(c cluster.Heal, s Sight, repairs []Decision) Decision {
	if s.Need != k.last.Need || s.Term != k.last.Term || s.Doubt.Key != k.last.Doubt.Key || s.At.Sub(k.last.At).Abs() > Gap(c) {
		k.same, k.since = 0, s.At
	}
	k.last, k.same, k.troubled = s, k.same+1, k.troubled+1
	d := Decision{At: s.At, Need: s.Need}
	today := slices.DeleteFunc(slices.Clone(repairs), func(r Decision) bool { return r.Repair != s.Repair || s.At.Sub(r.At) > 24*time.Hour })
	switch {
	case s.Well():
		k.troubled = 0
	case awaitsMachine(c, s, repairs):
		k.troubled = min(k.troubled, looks)
	case s.Doubt.Key != "" && k.troubled >= looks:
		d.Call = s.Doubt
	case k.same < looks && k.troubled >= 4*looks:
		d.Call = i18n.New("heal.unsteady")
	case k.same < looks, s.Repair == cluster.OrderMachine && s.At.Sub(k.since) < goneAfter(c):
	case !slices.Contains(c.May, s.Repair):
		d.Call = i18n.New("heal.unapproved", s.Repair, s.Host)
	case len(today) >= cmp.Or(c.PerDay, 1) && s.Repair == cluster.RenewCertificates: // tomorrow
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

// awaitsMachine gives an ordered machine as long to come, and to be installed, as the old one was
// waited for.
func awaitsMachine(c cluster.Heal, s Sight, repairs []Decision) bool {
	return (s.Doubt.Key == notThereYet || s.Doubt.Key == notRepairable) && slices.ContainsFunc(repairs, func(r Decision) bool {
		return r.Repair == cluster.OrderMachine && r.Host == s.Down && s.At.Sub(r.At) < goneAfter(c)
	})
}

// Well tells that there is nothing for a healer.
func (s Sight) Well() bool { return s.Repair == "" && s.Doubt.Key == "" }

// Replay gives what healers would have done with these looks, taking each repair for a success.
func Replay(c cluster.Heal, all []Sight) []Decision {
	out := []Decision{}
	var k Streak
	var repairs []Decision
	var last Decision
	for _, s := range all {
		switch d := k.Decide(c, s, repairs); {
		case s.Well():
			last = Decision{}
		case last.Act && (last.Need == s.Need || s.Repair == ""):
		case d.Act:
			out, last, repairs = append(out, d), d, append(repairs, d)
		case d.Call.Key != "" && d.Call.Key != last.Call.Key:
			out, last = append(out, d), d
		}
	}
	return out
}

// Permits refuses a plan that could lose anything, or does more to another machine than a
// peer allows.
func Permits(c cluster.Heal, p plan.Plan, me string) error {
	if !p.Loss.None() || !p.Loss.Proven {
		return i18n.Errorf("it is not proven that the plan loses nothing")
	}
	for _, s := range p.Steps {
		// One that runs is only asked.
		if s.Host != me && s.Action.Kind() != action.KindEnableComponent && !action.ForPeers(s.Action, c.May) {
			return i18n.Errorf("step %s would change another machine", s.ID)
		}
	}
	return nil
}
