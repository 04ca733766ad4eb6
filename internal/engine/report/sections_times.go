package report

import (
	"time"

	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// timesSection compares the durations with the objectives.
func (t builder) timesSection() Section {
	s := Section{ID: "times", Title: t.o.sayf("Recovery objectives (RTO, RPO)")}
	if t.c.Plan == nil || t.c.Plan.Undoes != "" || !t.outcome.begun() {
		return s
	}
	o, times := t.o, t.times()
	if t.c.Plan.Task != "" && !t.isIncident() {
		s.addText(MarkNone, o.sayf("The objectives apply only to a recovery of etcd."))
		return s
	}
	if !times.From.IsZero() {
		s.addText(MarkNone, o.sayf("These durations are measured from %s, when the first observation began.",
			timestamp(times.From)))
	}
	reached := func(v *float64) string {
		if v == nil {
			return o.sayf("not reached")
		}
		return o.formatDuration(fromSeconds(*v))
	}
	var lines []string
	if first := t.incident.first(); first.isIncident() && first.diagnosis.Level.Availability == diagnose.T1 && !first.wasDown() && !t.stopsServingCluster() {
		lines = append(lines, o.sayf("etcd had quorum throughout."))
	}
	if t.c.Plan.Task == "" {
		lines = append(lines, o.sayf("Time to the first quorum read: %s.", reached(times.ToQuorum)),
			o.sayf("Time to the first write read back from every member: %s.", reached(times.ToCanary)))
	}
	lines = append(lines, o.sayf("Time to successful verification: %s.", reached(times.ToVerdict)), t.rtoResult())
	s.addItems(append(lines, t.rpoResult()...))
	return s
}

// describeRTO says whether an RTO is set, in seconds, and whether it was met.
func (o Options) describeRTO(want *float64, met *bool) string {
	if want == nil {
		return o.sayf("No RTO objective is configured.")
	}
	objective := o.formatDuration(fromSeconds(*want))
	switch {
	case met == nil:
		return o.sayf("RTO objective %s: cannot be evaluated yet.", objective)
	case *met:
		return o.sayf("RTO objective %s: met.", objective)
	}
	return o.sayf("RTO objective %s: MISSED.", objective)
}

// describeRPO says whether an RPO is set, in seconds, and whether it was met.
func (o Options) describeRPO(want *float64, met *bool) string {
	if want == nil {
		return o.sayf("No RPO objective is configured.")
	}
	objective := o.formatDuration(fromSeconds(*want))
	switch {
	case met == nil:
		return o.sayf("RPO objective %s: cannot be evaluated.", objective)
	case *met:
		return o.sayf("RPO objective %s: met.", objective)
	}
	return o.sayf("RPO objective %s: MISSED, or not shown to be met.", objective)
}

// rpoResult describes the period whose writes were lost, and says whether the RPO was met. The bound in Times
// grows with the time that the operator took to respond, so the first evidence is used where there is one.
func (t builder) rpoResult() []string {
	o, times, loss := t.o, t.times(), t.totalLoss()
	onset := t.incident.first().onset().at
	if times.RPOAtMost == nil || loss.NoneKnown() || onset.IsZero() {
		return []string{t.rpoAchieved(), o.describeRPO(times.RPO, times.RPOMet)}
	}
	lost := max(0, onset.Sub(loss.Since))
	achieved := o.sayf("RPO achieved: about %s (from the source's last write to the first evidence of the failure).", o.formatDuration(lost))
	if vault := t.config().Vault; t.reachesLogEnd() && vault != nil {
		lost = max(lost, time.Duration(vault.Log.Every))
		achieved = o.sayf("RPO achieved: about %s, provided that the log was shipped until the failure.", o.formatDuration(max(lost, time.Second)))
	}
	if times.RPO != nil && !*times.RPOMet && lost <= fromSeconds(*times.RPO) {
		return []string{achieved, o.sayf("RPO objective %s: met by this estimate.", o.formatDuration(fromSeconds(*times.RPO)))}
	}
	return []string{achieved, o.describeRPO(times.RPO, times.RPOMet)}
}

// rpoAchieved describes the bound on the period whose writes were lost.
func (t builder) rpoAchieved() string {
	o, times := t.o, t.times()
	switch loss := t.totalLoss(); {
	case !t.outcome.completed():
		return o.sayf("RPO: nothing was recovered, so there is nothing to measure.")
	case t.c.Plan.OverwritesFiles(), t.c.Plan.Task != "" && loss.None() && !t.keepsIntactData():
		return o.sayf("RPO achieved: unknown.")
	case loss.None():
		return o.sayf("RPO achieved: 0. No acknowledged write is lost.")
	case loss.NoneKnown():
		return o.sayf("RPO achieved: 0 as far as is known, but not verified.")
	case times.RPOAtMost == nil:
		return o.sayf("RPO achieved: unknown.")
	}
	return o.sayf("RPO achieved: at most %s (from the source's last write to the last moment at which the cluster can have worked).",
		o.formatDuration(fromSeconds(*times.RPOAtMost)))
}
