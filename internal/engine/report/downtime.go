package report

import (
	"cmp"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// downtime is when the cluster accepted no writes during an incident.
type downtime struct {
	// periods has several entries if a rollback has brought the failure back.
	periods []Period
	// onset is the evidence with which the first period starts. Without it, the outage may have begun earlier.
	onset milestone
	// downSince is when the cluster is first known to have been down.
	downSince time.Time
	// ended is true if a run has seen service return. Otherwise the outage may have lasted longer.
	ended bool
}

func (d downtime) start() time.Time        { return d.periods[0].Start }
func (d downtime) end() time.Time          { return d.periods[len(d.periods)-1].End }
func (d downtime) duration() time.Duration { return totalDuration(d.periods) }

// downtime returns the incident's outage, and whether a plan has run during one.
func (in incident) downtime() (d downtime, found bool) {
	var rolledBack time.Time
	for _, t := range in {
		p, ended := t.knownDowntime()
		n := len(d.periods)
		switch {
		case p.Start.IsZero(), n > 0 && d.ended && p.End.Before(d.end()): // another case was resumed after it
			continue
		case n == 0:
			d.onset, d.downSince = t.onset(), p.Start
			d.periods = []Period{{cmp.Or(d.onset.at, p.Start), p.End}}
			if change, isBoot := t.breakingChange(); isBoot && change == d.onset {
				d.onset = milestone{} // the boot may have been an attempt to end the outage
			}
		case d.ended:
			d.periods = append(d.periods, Period{latest(d.end(), cmp.Or(rolledBack, p.Start)), p.End})
		default:
			d.periods[n-1].include(Period{d.periods[n-1].Start, p.End})
		}
		if d.ended = ended; t.rollback != nil {
			rolledBack = t.rollback.Journal[0].At
		}
	}
	return d, len(in.attempts()) > 0 && d.duration() > 0
}

// knownDowntime returns the period in which one case shows that the cluster accepted no writes, and
// whether it has seen the end of that.
func (t builder) knownDowntime() (p Period, ended bool) {
	switch {
	case t.wasDown():
		p = Period{t.downSince(), t.lastActivity()}
	case t.stopsServingCluster():
		p.Start = firstDone(*t.c.Plan, t.c.Journal, action.KindStopMember)
	}
	if !p.Start.IsZero() && t.outcome.begun() {
		p.End, ended = t.outageEnd()
	}
	return p, ended
}

// outageEnd returns when a run saw service return. If a run that may have restored it stopped before
// checking, the outage is known to have lasted only until that run's first attempt to do so.
func (t builder) outageEnd() (end time.Time, seen bool) {
	kind, _ := t.serviceCheck()
	restored := firstDone(*t.c.Plan, t.c.Journal, kind)
	for n, r := range t.runs {
		if !restored.IsZero() && !restored.After(r.Last) {
			return cmp.Or(t.etcdReturned(r, kind, restored), restored), true
		}
		if i := slices.IndexFunc(r.Attempts, t.mayRestoreService); i >= 0 && !t.stayedDownAfter(n) {
			return cmp.Or(r.Attempts[i].Started, r.Attempts[i].Ended), false
		}
		end = r.Last
	}
	return end, false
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
