package report

import (
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// isIncident reports whether the case is about a diagnosis of the cluster. Rollbacks, cleanups and routine
// tasks are not, and the diagnosis of a takeover describes only the standby.
func (t builder) isIncident() bool {
	p, d := t.c.Plan, t.diagnosis
	switch {
	case d == nil || p == nil:
		return d != nil
	case p.Undoes != "" || p.TakesOver():
		return false
	case len(d.Outages) > 0 && d.Outages[0].Requested:
		return d.Scenario != diagnose.Healthy
	}
	return p.Task.IsIncident() || canEndOutage(p.Task) && ShowsOutage(*d)
}

// ShowsOutage reports whether a task that follows a diagnosis gets an incident report.
func ShowsOutage(d diagnose.Diagnosis) bool {
	return isUnavailable(d) || d.Scenario == diagnose.CertsExpired
}

// isUnavailable reports whether a diagnosis found that etcd or the Kubernetes API could not be used.
func isUnavailable(d diagnose.Diagnosis) bool {
	// Members that do not respond to Salvor may still serve the API servers.
	allDown := d.Level.Availability == diagnose.T3 && d.Scenario != diagnose.Unreachable
	return d.Level.Availability == diagnose.T2 || allDown
}

func (t builder) wasUnavailable() bool { return t.isIncident() && isUnavailable(*t.diagnosis) }

// wasServing reports whether the diagnosis found that the cluster accepted writes.
func (t builder) wasServing() bool {
	level := t.diagnosis.Level.Availability
	return (level == diagnose.T0 || level == diagnose.T1) && !t.wasDown()
}

func (t builder) hadNoQuorum() bool { return t.wasUnavailable() && !t.etcdWorked() }

// etcdWorked reports whether only the components above etcd had failed.
func (t builder) etcdWorked() bool {
	return t.isIncident() && t.diagnosis.Level.Availability == diagnose.T3 && t.diagnosis.HasQuorum() && !t.diagnosis.Replaced()
}

// wasDown reports whether the diagnosis found that the cluster accepted no writes.
func (t builder) wasDown() bool {
	return t.wasUnavailable() || t.isIncident() && t.diagnosis.Scenario == diagnose.NoSpace
}

// stopsServingCluster reports whether the downtime is due to the plan, as in a restore of a healthy cluster.
func (t builder) stopsServingCluster() bool {
	return t.isIncident() && !t.wasDown() && t.outcome.begun() && t.c.Plan.HasStep(action.KindBuildMember)
}

// impactSection says what did not work, and for how long.
func (t builder) impactSection() Section {
	o := t.o
	s := Section{ID: "impact", Title: o.sayf("Impact and duration")}
	if !t.isIncident() {
		return s
	}
	first := t.incident.first()
	s.addText(levelMark(*first.diagnosis), first.impact())
	var lines, states []string
	for _, same := range groupBy(first.diagnosis.Members, func(m diagnose.MemberState) string { return string(m.State) }) {
		var names []string
		for _, m := range same {
			names = append(names, m.Name)
		}
		states = append(states, o.shortList(names)+o.bracketSuffix(o.text(same[0].State.Text())))
	}
	if len(states) > 0 {
		lines = append(lines, o.sayf("etcd members: %s.", o.joinWithSemicolons(states)))
	}
	for _, code := range []rules.Code{rules.CorruptAlarm, rules.APIDown, rules.APIHangs, rules.APINotReady, rules.ManagedNotReady, rules.BalancerDown, rules.NodesNotReady} {
		if same := first.findingsWith(code); len(same) > 0 {
			lines = append(lines, o.findingTitle(same)+o.period())
		}
	}
	s.addItems(append(lines, t.durations()...))
	return s
}

func (t builder) impact() string {
	o := t.o
	switch {
	case t.diagnosis.Replaced(): // the replacement may have had quorum
		return o.sayf("An empty or different cluster had taken the place of this one.")
	case t.etcdWorked():
		return o.sayf("etcd had quorum, but clients could not use the Kubernetes API.")
	case t.hadNoQuorum():
		return o.sayf("etcd had no quorum, so the Kubernetes API could not create, change or schedule anything.")
	case t.wasDown():
		return o.sayf("etcd served reads but rejected writes, so the Kubernetes API could not create, change or schedule anything.")
	case t.diagnosis.Level.Availability == diagnose.T0:
		return o.sayf("The cluster was serving at the time of the diagnosis.")
	case t.diagnosis.Level.Availability != diagnose.T1:
		return o.sayf("Too little could be observed to tell whether the cluster was serving.")
	case len(t.diagnosis.Members) == 0:
		return o.sayf("The cluster was degraded.")
	}
	return o.sayf("The cluster was degraded, but etcd had quorum.")
}

func (t builder) durations() (lines []string) {
	o, times, first := t.o, t.times(), t.incident.first()
	d, found := t.incident.downtime()
	if found {
		lines = t.describeDowntime(d)
	}
	switch early := first.earlyEvidence(); {
	case found && !d.onset.at.IsZero():
	case len(early) > 0:
		lines = append(lines, o.sayf("The exact start of the failure is unknown. The first evidence is from %s, %s before the diagnosis.",
			timestamp(early[0].at), o.formatDuration(first.began().Sub(early[0].at))))
	case first.wasDown():
		lines = append(lines, o.sayf("The outage began at an unknown time before the diagnosis."))
	}
	if (first.wasDown() || first.stopsServingCluster()) && t.outcome != OutcomeRecovered {
		lines = append(lines, o.sayf("This case does not record a verified recovery."))
	}
	if times.ToVerdict != nil {
		lines = append(lines, o.joinSentences(o.sayf("From the diagnosis to a verified recovery: %s.", o.formatDuration(fromSeconds(*times.ToVerdict))),
			t.rtoResult()))
	}
	return lines
}

// describeDowntime says how long the outage lasted, and how that is known.
func (t builder) describeDowntime(d downtime) []string {
	o, length := t.o, t.o.formatDuration(d.duration())
	lines := []string{o.sayf("The outage lasted at least %s, from %s to %s.", length, timestamp(d.start()), timestamp(d.end()))}
	if !d.onset.at.IsZero() {
		lines = []string{o.sayf("The outage lasted about %s, from %s to %s.", length, timestamp(d.start()), timestamp(d.end())),
			o.sayf("It is counted from the first evidence: %s. The cluster was certainly down from %s.", d.onset.text, timestamp(d.downSince))}
	}
	if len(d.periods) > 1 {
		lines = append(lines, o.sayf("That does not count the time in which the cluster worked before a rollback."))
	}
	if !d.ended {
		lines = append(lines, o.sayf("No run saw the outage end, so it may have lasted longer."))
	}
	if t.incident.first().stopsServingCluster() {
		lines = append(lines, o.sayf("The plan stopped etcd to replace its data."))
	}
	return lines
}

// rtoResult says whether the RTO was met. Times measures it from the diagnosis, so an outage that began
// earlier may still have exceeded it.
func (t builder) rtoResult() string {
	o, times := t.o, t.times()
	d, found := t.incident.downtime()
	if times.RTOMet == nil || !*times.RTOMet || !t.incident.first().wasDown() {
		return o.describeRTO(times.RTO, times.RTOMet)
	}
	switch rto := fromSeconds(*times.RTO); {
	case found && t.c.Verdict.At.Sub(d.start()) > rto:
		return o.sayf("RTO objective %s: met if counted from the diagnosis, but MISSED if counted from the first evidence.", o.formatDuration(rto))
	case d.onset.at.IsZero():
		return o.sayf("RTO objective %s: met if counted from the diagnosis.", o.formatDuration(rto))
	}
	return o.describeRTO(times.RTO, times.RTOMet)
}
