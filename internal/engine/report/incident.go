package report

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// incident is the cases that have dealt with one failure, oldest first. It has at least one.
type incident []builder

// maxPause is the longest time between two cases of an incident, unless their data shows that they belong together.
const maxPause = 24 * time.Hour

// incidentOf returns the incident that a case belongs to. others are the cluster's other cases.
func incidentOf(own builder, others []builder) incident {
	if !own.canJoinIncident() {
		return incident{own}
	}
	all := append(slices.DeleteFunc(slices.Clone(others), func(t builder) bool { return !t.canJoinIncident() }), own)
	slices.SortStableFunc(all, func(a, b builder) int { return a.began().Compare(b.began()) })
	var in incident
	for _, next := range all {
		if len(in) > 0 && next.diagnosis == nil && in.first().wasDown() { // a task responds to what was found before it
			if newest := in[len(in)-1]; !in.workedBefore(next) && in.isRecent(next) {
				next.diagnosis = newest.diagnosis
			}
		}
		switch isOwn := next.c.Name == own.c.Name; {
		case !next.isIncident() && isOwn:
			return incident{own}
		case !next.isIncident():
		case len(in) > 0 && in.continuedBy(next):
			in = append(in, next)
		case in.has(own.c.Name):
			return in
		default:
			in = incident{next}
		}
	}
	return in
}

// canEndOutage reports whether a task is routine on one day, and the remedy of an outage on another.
func canEndOutage(t plan.Task) bool { return t.Traits().ReplacesCertificates }

// canJoinIncident reports whether a case says anything about an incident. One that could not observe the
// cluster, and did nothing, neither continues nor ends it.
func (t builder) canJoinIncident() bool {
	if p := t.c.Plan; t.diagnosis == nil {
		return p != nil && p.Undoes == "" && canEndOutage(p.Task)
	}
	return t.isIncident() && (t.outcome.begun() || t.wasDown() || t.wasServing())
}

// continuedBy reports whether the next case deals with the same failure.
func (in incident) continuedBy(next builder) bool {
	newest := in[len(in)-1]
	if next.wasDown() {
		sameData := next.diagnosis.HighestRevision.OK && next.diagnosis.HighestRevision.Value == in.highestRevision()
		belongTogether := in.isRecent(next) || sameData || slices.ContainsFunc(in, next.retires)
		return belongTogether && !in.workedBefore(next)
	}
	if ran, ok := in.lastRun(); ok {
		// To rebuild a cluster that serves is to begin another outage.
		return in.isRecent(next) && !ran.endedBefore(next.began()) && !next.rebuilds()
	}
	samePlanAgain := next.diagnosis.Scenario == newest.diagnosis.Scenario && next.diagnosis.Scenario != diagnose.Healthy
	return in.isRecent(next) && !newest.wasDown() && samePlanAgain
}

func (in incident) isRecent(next builder) bool { return next.began().Sub(in.lastActivity()) < maxPause }

// workedBefore reports whether there is evidence that the cluster has worked before the next case began.
func (in incident) workedBefore(next builder) bool {
	if in[len(in)-1].leftServing(next.began()) {
		return true
	}
	if ran, ok := in.lastRun(); ok && ran.leftServing(next.began()) {
		return true
	}
	return next.diagnosis != nil && in.hasLaterWrites(*next.diagnosis)
}

// leftServing reports whether the last that a case knew of the cluster before a time was that it served.
func (t builder) leftServing(before time.Time) bool {
	switch {
	case !t.wasDown() && !t.stopsServingCluster():
		return t.wasServing()
	case t.rollback != nil && t.rolledBackAt().Before(before):
		return !t.wasDown()
	case !t.outcome.begun():
		return false
	}
	kind, _ := t.serviceCheck()
	if kind == action.KindCanary && t.diagnosis.Scenario != diagnose.NoSpace {
		kind = action.KindAwaitQuorum // the test write only confirms it
	}
	restored := firstDone(*t.c.Plan, t.c.Journal, kind)
	if restored.IsZero() { // a task's verification does not show that the cluster serves
		return t.c.Plan.Task.IsIncident() && t.endedBefore(before)
	}
	return restored.Before(before)
}

// endedBefore reports whether a case has passed verification, and had done all its work before a time.
func (t builder) endedBefore(at time.Time) bool {
	return t.outcome == OutcomeRecovered && t.rollback == nil && t.lastActivity().Before(at)
}

// The revisions that a rebuilt cluster can gain without a client: Salvor's test write and its
// deletion, and with Kubernetes the keys whose leases expire.
const ownRevisions, expiringRevisions = 2, 100

// hasLaterWrites reports whether a diagnosis shows writes that the cluster has accepted after the incident's cases.
func (in incident) hasLaterWrites(d diagnose.Diagnosis) bool {
	if first := in.first(); !first.hadNoQuorum() && !first.stopsServingCluster() && d.HasQuorum() {
		return false // an etcd with a quorum gains revisions during an outage too
	}
	known := in.highestRevision()
	if ran, ok := in.lastRun(); ok && ran.placedData() {
		if known += ownRevisions; ran.c.Plan.HasStep(action.KindAwaitAPI) {
			known += expiringRevisions
		}
		reached := d.HighestRevision.Value
		for _, c := range d.Candidates {
			reached = max(reached, c.Reached())
		}
		return ran.builtRevision() > 0 && reached > known
	}
	return slices.ContainsFunc(d.Candidates, func(c selection.Candidate) bool {
		// A file's time may only say when the operator found and copied it.
		isDated := !c.Loss.SinceIsFileTime && c.Kind != selection.FromCopy
		return isDated && c.Integrity != selection.Unusable && c.Reached() > known && c.At.After(in.lastActivity())
	})
}

// highestRevision returns the highest revision that the cases have seen or built.
func (in incident) highestRevision() (highest int64) {
	for _, t := range in {
		highest = max(highest, t.diagnosis.HighestRevision.Value, t.builtRevision())
		for _, c := range t.diagnosis.Candidates {
			highest = max(highest, c.Reached())
		}
	}
	return highest
}

func (in incident) first() builder { return in[0] }

func (in incident) find(name string) (builder, bool) {
	if i := slices.IndexFunc(in, func(t builder) bool { return t.c.Name == name }); i >= 0 {
		return in[i], true
	}
	return builder{}, false
}

func (in incident) has(name string) bool {
	_, found := in.find(name)
	return found
}

// attempts returns the cases whose plans have begun, in the order in which they last ran.
func (in incident) attempts() []builder {
	all := slices.DeleteFunc(slices.Clone(in), func(t builder) bool { return !t.outcome.begun() })
	slices.SortStableFunc(all, func(a, b builder) int { return a.lastActivity().Compare(b.lastActivity()) })
	return all
}

func (in incident) lastRun() (builder, bool) {
	if all := in.attempts(); len(all) > 0 {
		return all[len(all)-1], true
	}
	return builder{}, false
}

func (in incident) lastActivity() (at time.Time) {
	for _, t := range in {
		at = latest(at, t.lastActivity(), t.rolledBackAt())
	}
	return at
}

// successor returns the case that has run last, if that was after a case's own work.
func (in incident) successor(t builder) (builder, bool) {
	ran, ok := in.lastRun()
	return ran, ok && ran.c.Name != t.c.Name && ran.lastActivity().After(t.lastActivity())
}

// began returns when a case first observed the cluster. Its diagnosis is later if a backup was fetched first.
func (t builder) began() time.Time {
	var at time.Time
	switch {
	case t.c.Diagnosis != nil:
		at = t.c.Diagnosis.At
	case t.c.Facts != nil:
		at = t.c.Facts.At
	case len(t.c.Journal) > 0:
		at = t.c.Journal[0].At
	}
	named := timeInName(t.c.Name)
	if named.IsZero() {
		return at
	}
	return earliest(at, named.Add(time.Second)) // the name has no fraction
}

func (t builder) lastActivity() time.Time {
	at := t.began()
	if t.c.Diagnosis != nil {
		at = t.c.Diagnosis.At
	}
	if n := len(t.c.Journal); n > 0 {
		at = latest(at, t.c.Journal[n-1].At)
	}
	return at
}

func (t builder) rebuilds() bool { return t.c.Plan != nil && t.c.Plan.HasStep(action.KindBuildMember) }

// placedData reports whether the case may have put a new data dir in place.
func (t builder) placedData() bool {
	return slices.ContainsFunc(t.c.Journal, func(e casefile.Entry) bool { return e.Step.Kind() == action.KindPutInPlace })
}

// builtRevision returns the revision of the data dirs that the case has built, or 0.
func (t builder) builtRevision() (highest int64) {
	for _, e := range t.c.Journal {
		var built struct{ Revision int64 }
		if e.Event == casefile.EventDone && e.Step.Kind() == action.KindBuildMember {
			_ = casefile.Result(t.c.Journal, e.Step, &built) // a step that was found done may have no result
		}
		highest = max(highest, built.Revision)
	}
	return highest
}

func (t builder) config() cluster.Config {
	switch {
	case t.c.Plan != nil:
		return t.c.Plan.Config
	case t.c.Facts != nil:
		return t.c.Facts.Config
	}
	return cluster.Config{}
}

// sameCluster reports whether two cases are about one cluster. The name is not enough, because many
// clusters keep their installer's default.
func (t builder) sameCluster(other builder) bool {
	a, b := t.config(), other.config()
	return a.Cluster == b.Cluster && (cluster.SharesURL(a.KnownPeerURLs(), b.KnownPeerURLs()) || t.retires(other) || other.retires(t))
}

// earliest returns the earliest time that is not zero.
func earliest(all ...time.Time) (first time.Time) {
	for _, at := range all {
		if first.IsZero() || !at.IsZero() && at.Before(first) {
			first = at
		}
	}
	return first
}

func latest(all ...time.Time) time.Time { return slices.MaxFunc(all, time.Time.Compare) }
