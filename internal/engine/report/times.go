package report

import (
	"time"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// Times holds the durations of a case and the objectives that they are compared with. An unknown
// value is absent, never zero.
type Times struct {
	// From is when the incident's first observation began. All durations are measured from it, because the
	// exact start of the outage is unknown.
	From time.Time `json:"from,omitzero"`
	// ToQuorum, ToCanary and ToVerdict are the seconds from From to the first linearizable read, to the
	// first write read back from every member, and to successful verification.
	ToQuorum  *float64 `json:"toQuorumSeconds,omitempty"`
	ToCanary  *float64 `json:"toCanarySeconds,omitempty"`
	ToVerdict *float64 `json:"toVerdictSeconds,omitempty"`
	// RTO is the objective in seconds. RTOMet is true if ToVerdict is within it.
	RTO    *float64 `json:"rtoObjectiveSeconds,omitempty"`
	RTOMet *bool    `json:"rtoMet,omitempty"`
	// RPOAtMost is an upper bound, in seconds, on the period whose writes are lost. RPO is the
	// objective, and RPOMet is true if RPOAtMost is within it.
	RPOAtMost *float64 `json:"rpoAtMostSeconds,omitempty"`
	RPO       *float64 `json:"rpoObjectiveSeconds,omitempty"`
	RPOMet    *bool    `json:"rpoMet,omitempty"`
}

func (b builder) times() Times {
	var t Times
	c, first := b.c, b.incident.first()
	if first.diagnosis != nil || first.c.Facts != nil {
		t.From = first.began()
	}
	t.setObjectives(c)
	if c.Plan == nil || t.From.IsZero() {
		return t
	}
	t.ToQuorum = secondsBetween(t.From, firstDone(*c.Plan, c.Journal, action.KindAwaitQuorum))
	t.ToCanary = secondsBetween(t.From, firstDone(*c.Plan, c.Journal, action.KindCanary))
	if c.Verdict != nil && c.Verdict.Passed {
		t.ToVerdict = secondsBetween(t.From, c.Verdict.At)
	}
	if t.RTO != nil && t.ToVerdict != nil {
		t.RTOMet = new(*t.ToVerdict <= *t.RTO)
	}
	if b.outcome.completed() && !c.Plan.OverwritesFiles() {
		lastWrite := t.From
		if d, found := b.incident.downtime(); found && !first.wasDown() {
			lastWrite = d.start() // the cluster served until the plan stopped it
		}
		t.setRPOBound(b.totalLoss(), lastWrite)
	}
	return t
}

func (t *Times) setObjectives(c casefile.Case) {
	var rto, rpo time.Duration
	switch {
	case c.Plan != nil:
		rto, rpo = time.Duration(c.Plan.Config.Objectives.RTO), time.Duration(c.Plan.Config.Objectives.RPO)
	case c.Facts != nil:
		rto, rpo = time.Duration(c.Facts.Config.Objectives.RTO), time.Duration(c.Facts.Config.Objectives.RPO)
	}
	if rto > 0 {
		t.RTO = seconds(rto)
	}
	if rpo > 0 {
		t.RPO = seconds(rpo)
	}
}

// setRPOBound computes an upper bound on the period of lost writes, which ends at lastWrite at the latest.
// There is no bound if the loss is unproven, the source's time is unreliable, or the histories forked.
func (t *Times) setRPOBound(l selection.Loss, lastWrite time.Time) {
	switch {
	case l.None():
		t.RPOAtMost = seconds(0)
	case l.NoneKnown() || l.Since.IsZero() || l.SinceIsFileTime || l.Forked:
		return
	default:
		t.RPOAtMost = secondsBetween(l.Since, lastWrite)
	}
	if t.RPO != nil && t.RPOAtMost != nil {
		t.RPOMet = new(*t.RPOAtMost <= *t.RPO)
	}
}

// secondsBetween returns the seconds between two times. It returns nil if to is zero or before from, which can
// happen after a clock change.
func secondsBetween(from, to time.Time) *float64 {
	if to.IsZero() || to.Before(from) {
		return nil
	}
	return seconds(to.Sub(from))
}

func seconds(d time.Duration) *float64 {
	return new(d.Round(time.Millisecond).Seconds())
}

func fromSeconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }
