package report

import (
	"cmp"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// isIncident reports whether the case is about a diagnosis of the cluster. Tasks, rollbacks and
// cleanups are not, and the diagnosis of a takeover describes only the standby.
func (t builder) isIncident() bool {
	p := t.c.Plan
	return t.c.Diagnosis != nil && (p == nil || p.Task.IsIncident() && p.Undoes == "" && !p.TakesOver())
}

// wasUnavailable reports whether the diagnosis found that etcd or the Kubernetes API could not be used.
func (t builder) wasUnavailable() bool {
	// Members that do not respond to Salvor may still serve the API servers.
	allDown := t.doc.Level.Availability == diagnose.T3 && t.doc.Scenario != diagnose.Unreachable
	return t.isIncident() && (t.doc.Level.Availability == diagnose.T2 || allDown)
}

func (t builder) hadNoQuorum() bool { return t.wasUnavailable() && !t.etcdWorked() }

// etcdWorked reports whether only the components above etcd had failed.
func (t builder) etcdWorked() bool {
	return t.isIncident() && t.doc.Level.Availability == diagnose.T3 && t.c.Diagnosis.HasQuorum() && !t.c.Diagnosis.Replaced()
}

// wasDown reports whether the diagnosis found that the cluster accepted no writes.
func (t builder) wasDown() bool {
	return t.wasUnavailable() || t.isIncident() && t.doc.Scenario == diagnose.NoSpace
}

// stopsServingCluster reports whether the downtime is due to the plan, as in a restore of a healthy cluster.
func (t builder) stopsServingCluster() bool {
	return t.isIncident() && !t.wasDown() && t.outcome.begun() && t.c.Plan.HasStep(action.KindBuildMember)
}

// knownOutage returns the period in which the case shows that the cluster accepted no writes, and
// whether there is one.
func (t builder) knownOutage() (Period, bool) {
	var p Period
	switch {
	case t.wasDown() && t.outcome.begun():
		p.Start = t.c.Diagnosis.At
	case t.stopsServingCluster():
		p.Start = firstDone(*t.c.Plan, t.c.Journal, action.KindStopMember)
	default:
		return p, false
	}
	p.End = t.outageEnd()
	return p, !p.Start.IsZero() && p.Duration() > 0
}

// outageEnd returns when a run saw service return. If a run that may have restored it stopped before
// checking, the outage is known to have lasted only until that run's first attempt to do so.
func (t builder) outageEnd() (end time.Time) {
	kind, _ := t.serviceCheck()
	restored := firstDone(*t.c.Plan, t.c.Journal, kind)
	for n, r := range t.runs {
		if !restored.IsZero() && !restored.After(r.Last) {
			return cmp.Or(t.etcdReturned(r, kind, restored), restored)
		}
		if i := slices.IndexFunc(r.Attempts, t.mayRestoreService); i >= 0 && !t.stayedDownAfter(n) {
			return cmp.Or(r.Attempts[i].Started, r.Attempts[i].Ended)
		}
		end = r.Last
	}
	return end
}

// etcdReturned returns when a run completed the step after which etcd could accept writes, or the zero time.
// The check that confirms it can come much later, because the other members are started first.
func (t builder) etcdReturned(r Run, check action.Kind, confirmed time.Time) time.Time {
	var ends []time.Time
	for _, a := range r.Attempts {
		if t.mayRestoreService(a) && a.Result == ResultDone && !a.Ended.After(confirmed) {
			ends = append(ends, a.Ended)
		}
	}
	if check == action.KindAwaitAPI || len(ends) == 0 {
		return time.Time{}
	}
	slices.SortFunc(ends, time.Time.Compare)
	if t.c.Plan.ServesFirst() {
		return ends[0]
	}
	beyondQuorum := (len(t.c.Plan.Expect.Members) - 1) / 2
	return ends[max(0, len(ends)-1-beyondQuorum)]
}

func (t builder) mayRestoreService(a Attempt) bool {
	return t.etcdWorked() || a.Step.Kind() == action.KindStartMember || a.Step.Kind() == action.KindDisarmAlarm
}

// stayedDownAfter reports whether the later runs had to start so many members that a run cannot have left a quorum.
func (t builder) stayedDownAfter(run int) bool {
	started := map[plan.StepID]bool{}
	for _, r := range t.runs[run+1:] {
		for _, a := range r.Attempts {
			if a.Step.Kind() == action.KindStartMember && a.Result == ResultDone {
				started[a.Step] = true
			}
		}
	}
	members := len(t.c.Plan.Expect.Members)
	return !t.c.Plan.ServesFirst() && len(started) > 0 && members-len(started) <= members/2
}

// impactSection says what did not work, and for how long.
func (t builder) impactSection() Section {
	o := t.o
	s := Section{ID: "impact", Title: o.sayf("Impact and duration")}
	if !t.isIncident() {
		return s
	}
	s.addText(levelMark(*t.c.Diagnosis), t.impact())
	var lines, states []string
	for _, same := range groupBy(t.c.Diagnosis.Members, func(m diagnose.MemberState) string { return string(m.State) }) {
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
		if same := t.findingsWith(code); len(same) > 0 {
			lines = append(lines, o.findingTitle(same)+o.period())
		}
	}
	s.addItems(append(lines, t.durations()...))
	return s
}

func (t builder) impact() string {
	o := t.o
	switch {
	case t.c.Diagnosis.Replaced(): // the replacement may have had quorum
		return o.sayf("An empty or different cluster had taken the place of this one.")
	case t.etcdWorked():
		return o.sayf("etcd had quorum, but clients could not use the Kubernetes API.")
	case t.hadNoQuorum():
		return o.sayf("etcd had no quorum, so the Kubernetes API could not create, change or schedule anything.")
	case t.wasDown():
		return o.sayf("etcd served reads but rejected writes, so the Kubernetes API could not create, change or schedule anything.")
	case t.doc.Level.Availability == diagnose.T0:
		return o.sayf("The cluster was serving at the time of the diagnosis.")
	case t.doc.Level.Availability != diagnose.T1:
		return o.sayf("Too little could be observed to tell whether the cluster was serving.")
	case len(t.c.Diagnosis.Members) == 0:
		return o.sayf("The cluster was degraded.")
	}
	return o.sayf("The cluster was degraded, but etcd had quorum.")
}

func (t builder) durations() (lines []string) {
	o, times := t.o, t.doc.Times
	if p, ok := t.knownOutage(); ok {
		lines = append(lines, o.sayf("The outage lasted at least %s, from %s to %s.", o.formatDuration(p.Duration()), timestamp(p.Start), timestamp(p.End)))
		if t.stopsServingCluster() {
			lines = append(lines, o.sayf("The plan stopped etcd to replace its data."))
		}
	}
	if early := t.earlyEvidence(); len(early) > 0 {
		lines = append(lines, o.sayf("The exact start of the failure is unknown. The first evidence is from %s, %s before the diagnosis.",
			timestamp(early[0].at), o.formatDuration(t.c.Diagnosis.At.Sub(early[0].at))))
	} else if t.wasDown() {
		lines = append(lines, o.sayf("The outage began at an unknown time before the diagnosis."))
	}
	if (t.wasDown() || t.stopsServingCluster()) && t.outcome != OutcomeRecovered {
		lines = append(lines, o.sayf("This case does not record a verified recovery."))
	}
	if times.ToVerdict != nil {
		lines = append(lines, o.joinSentences(o.sayf("From the diagnosis to a verified recovery: %s.", o.formatDuration(fromSeconds(*times.ToVerdict))),
			t.rtoResult()))
	}
	return lines
}

// rtoResult says whether the RTO was met. It is measured from the diagnosis, so an outage that began
// earlier may still have exceeded it.
func (t builder) rtoResult() string {
	o, times := t.o, t.doc.Times
	if times.RTOMet == nil || !*times.RTOMet || !t.wasDown() {
		return o.describeRTO(times.RTO, times.RTOMet)
	}
	rto := fromSeconds(*times.RTO)
	if early := t.earlyEvidence(); len(early) > 0 && t.c.Verdict.At.Sub(early[0].at) > rto {
		return o.sayf("RTO objective %s: met if counted from the diagnosis, but MISSED if counted from the first evidence.", o.formatDuration(rto))
	}
	return o.sayf("RTO objective %s: met if counted from the diagnosis.", o.formatDuration(rto))
}
