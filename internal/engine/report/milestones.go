package report

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/engine/action"
)

// milestone is one event on the timeline of a case.
type milestone struct {
	at   time.Time
	mark Mark
	text string
}

// inOrder sorts milestones by time, and removes those that have none.
func inOrder(all []milestone) []milestone {
	all = slices.DeleteFunc(all, func(m milestone) bool { return m.at.IsZero() })
	slices.SortStableFunc(all, func(a, b milestone) int { return a.at.Compare(b.at) })
	return all
}

// maxMilestones is the number of letters that label them.
const maxMilestones = 26

// milestones returns the events of the incident, from the first evidence to the last verdict.
func (t builder) milestones() []milestone {
	all := t.incident.first().earlyEvidence()
	for i, c := range t.incident {
		all = append(all, c.caseMilestones(i > 0)...)
	}
	if lift, whole := t.lastLift(); whole {
		all = append(all, milestone{lift.lastActivity(), MarkGood, t.o.sayf("The quarantine was lifted")})
	}
	if all = inOrder(all); len(all) > maxMilestones {
		all = slices.Delete(all, maxMilestones/2, len(all)-maxMilestones/2)
	}
	return all
}

// minFetch is the shortest time between the start of a case and its diagnosis that is shown.
const minFetch = 2 * time.Second

// caseMilestones returns the events of one case.
func (t builder) caseMilestones(isLater bool) (all []milestone) {
	o := t.o
	if d := t.diagnosis; t.isIncident() && t.c.Diagnosis != nil {
		text := o.sayf("Diagnosis: %s", o.incidentName(*d))
		if isLater {
			text = o.sayf("New diagnosis: %s", o.incidentName(*d))
		}
		all = append(all, milestone{t.began(), levelMark(*d), text})
		if p := t.c.Plan; p != nil && isFetched(p.Source, p.Config) && d.At.Sub(t.began()) >= minFetch {
			all = append(all, milestone{d.At, MarkNone, o.sayf("The backup was fetched")})
		}
	}
	if t.outcome.begun() {
		all = append(all, t.runMilestones()...)
	}
	if v := t.c.Verdict; v != nil && v.Passed {
		all = append(all, milestone{v.At, MarkGood, o.sayf("Verification passed")})
	} else if v != nil {
		all = append(all, milestone{v.At, MarkBad, o.sayf("Verification did not pass")})
	}
	return append(all, milestone{t.rolledBackAt(), MarkWarn, o.sayf("The rollback ended")})
}

// runMilestones returns the events of the first and the last run.
func (t builder) runMilestones() []milestone {
	o, first, last := t.o, t.runs[0], t.runs[len(t.runs)-1]
	all := []milestone{{first.Began, MarkNone, o.sayf("%s started the plan", o.operator(first.By))}}
	if n := len(t.runs); n > 1 {
		all = append(all, o.runEnd(first), milestone{last.Began, MarkNone, o.sayf("%s resumed the plan (run %d)", o.operator(last.By), n)})
	}
	if t.wasDown() || t.stopsServingCluster() {
		kind, text := t.serviceCheck()
		all = append(all, milestone{firstDone(*t.c.Plan, t.c.Journal, kind), MarkGood, text})
	}
	return append(all, o.runEnd(last))
}

// serviceCheck returns the kind of step that shows that service is restored, and what it shows.
func (t builder) serviceCheck() (action.Kind, string) {
	switch p := t.c.Plan; {
	case t.etcdWorked() && !p.HasStep(action.KindStopMember), p.HasStep(action.KindAwaitAPI) && (p.HasStep(action.KindStartMember) || p.Task != ""):
		return action.KindAwaitAPI, t.o.sayf("The first API server was ready")
	case p.HasStep(action.KindCanary):
		return action.KindCanary, t.o.sayf("etcd accepted a test write")
	case !t.hadNoQuorum():
		return action.KindAwaitQuorum, t.o.sayf("etcd served a quorum read")
	}
	return action.KindAwaitQuorum, t.o.sayf("etcd had quorum again")
}

func (o Options) runEnd(r Run) milestone {
	switch {
	case r.Ended.IsZero():
		return milestone{r.Last, MarkWarn, o.sayf("Last journal entry of an unfinished run")}
	case r.Error != "":
		return milestone{r.Ended, MarkBad, o.sayf("The run stopped with an error")}
	}
	return milestone{r.Ended, MarkNone, o.sayf("The run ended")}
}

// milestoneLabel names a milestone with a letter, because the phases have numbers.
func milestoneLabel(i int) string { return string(rune('A' + i)) }

// timelineSection lists the milestones, if there are several. In HTML it also has the chart.
func (t builder) timelineSection() Section {
	o, all := t.o, t.milestones()
	s := Section{ID: "timeline", Title: o.sayf("Timeline")}
	if len(all) < 2 {
		return s
	}
	tab := Table{Head: []string{"", o.sayf("time (UTC)"), o.sayf("event"), o.sayf("interval")}}
	for i, m := range all {
		interval := ""
		if i > 0 {
			interval = o.formatDuration(m.at.Sub(all[i-1].at))
		}
		tab.Rows = append(tab.Rows, Row{m.mark, []string{milestoneLabel(i), m.at.UTC().Format(time.DateTime), m.text, interval}})
	}
	s.Chart = t.chart(all)
	s.Blocks = []Block{{Table: &tab, Layout: layoutMilestones}}
	return s
}
