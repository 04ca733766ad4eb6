package report

import (
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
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

// milestones returns the events from the first evidence to the verdict.
func (t builder) milestones() []milestone {
	o, all := t.o, t.earlyEvidence()
	if d := t.c.Diagnosis; t.isIncident() {
		all = append(all, milestone{d.At, levelMark(*d), o.sayf("Diagnosis: %s", o.incidentName(*d))})
	}
	if t.outcome.begun() {
		all = append(all, t.runMilestones()...)
	}
	if v := t.c.Verdict; v != nil && v.Passed {
		all = append(all, milestone{v.At, MarkGood, o.sayf("Verification passed")})
	} else if v != nil {
		all = append(all, milestone{v.At, MarkBad, o.sayf("Verification did not pass")})
	}
	return inOrder(append(all, milestone{t.rolledBackAt, MarkWarn, o.sayf("The rollback ended")}))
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
	case t.etcdWorked() && !p.HasStep(action.KindStopMember), p.HasStep(action.KindAwaitAPI) && (p.HasStep(action.KindStartMember) || p.Task.EditsSetup()):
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

// maxEarlyEvidence is how many events before the diagnosis are shown.
const maxEarlyEvidence = 4

// earlyEvidence returns the dated traces of the failure that precede the diagnosis, oldest first.
// None proves when an outage began: for example, open connections outlive an expired certificate.
func (t builder) earlyEvidence() []milestone {
	d := t.c.Diagnosis
	if !t.isIncident() || t.c.Facts == nil || rules.Has(d.Findings, rules.ClockSkew) {
		return nil
	}
	var lastWrite milestone
	all := []milestone{t.certificateExpiry()}
	for _, m := range d.Members {
		host, _ := t.c.Facts.Host(m.Host)
		facts, _ := t.c.Facts.Member(m.Name)
		if m.State != cluster.StateServing && facts.Process.OK && !facts.Process.Value.Running {
			all = append(all, t.o.lastExit(host, m.Name))
		}
		if disk := facts.Disk.Value; t.hadNoQuorum() && disk.State == cluster.DirData && disk.Modified.After(lastWrite.at) {
			lastWrite = milestone{disk.Modified, MarkWarn, t.o.sayf("Last write to a remaining data dir (%s)", m.Name)}
		}
	}
	all = inOrder(slices.DeleteFunc(append(all, lastWrite), func(m milestone) bool { return !m.at.Before(d.At) }))
	return all[:min(len(all), maxEarlyEvidence)]
}

// lastExit returns the last exit of a member that systemd or the container runtime recorded.
func (o Options) lastExit(host cluster.HostFacts, member string) (last milestone) {
	for _, r := range slices.Concat(host.Node.Units.Value, host.Node.Containers.Value) {
		if end := r.Last.Value; r.Member == member && end.Ended.After(last.at) {
			last = milestone{end.Ended, MarkWarn, o.sayf("Last exit of member %s (exit code %d)", member, end.Exit)}
		}
	}
	return last
}

// certificateExpiry returns when a certificate expired, if that is the root cause.
func (t builder) certificateExpiry() milestone {
	const file, notAfter = 1, 3 // positions in the finding's arguments, which never change
	f, _ := t.rootCause()
	if !isExpiry(f.Code) || len(f.Text.Args) <= notAfter {
		return milestone{}
	}
	at, err := time.Parse(time.RFC3339, f.Text.Args[notAfter])
	if err != nil {
		return milestone{}
	}
	return milestone{at, MarkWarn, t.o.sayf("Certificate %s expired on %s", codeSpan(f.Text.Args[file]), f.Subject)}
}

func isExpiry(c rules.Code) bool { return strings.HasSuffix(string(c), "-expired") }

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
