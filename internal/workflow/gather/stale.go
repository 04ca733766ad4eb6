package gather

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/workflow"
)

// maxChanges limits how many changes the error lists. A run of etcd that lasts less than briefRun
// seconds is taken to be a crash.
const (
	maxChanges = 6
	briefRun   = 60
)

// staleError returns the error for a plan that no longer fits the cluster, with a line for each
// change. command is the one that makes a new plan.
func staleError(was, is workflow.Observation, command string) error {
	c := changes{was: was, is: is, reported: map[string]bool{}}
	looping := c.addCrashLoops()
	c.addNewFindings(looping)
	c.addMemberStates()
	c.addDataChanges()
	c.addResolved()
	if len(c.lines) == 0 {
		c.add(i18n.New("changed.now", "now: %s", is.Diagnosis.Summary))
	}
	if more := len(c.lines) - maxChanges; more > 1 {
		c.lines = c.lines[:maxChanges]
		c.add(i18n.New("changed.more", "and %d more", more))
	}
	err := i18n.Errorf("%w\n%s", workflow.ErrStale, i18n.Join(c.lines, "\n"))
	next := i18n.Textf("run `%s` to make a new plan", command)
	if len(looping) > 0 {
		next = i18n.Textf("run `salvor diagnose` to find out why etcd exits, and fix that first, or the next plan will go stale too\n%s", next)
	}
	return i18n.WithHint(err, "%s", next)
}

// changes describes the differences between two observations.
type changes struct {
	was, is workflow.Observation
	lines   []i18n.Text
	// reported holds the members that a line already mentions.
	reported map[string]bool
}

func (c *changes) add(t i18n.Text) { c.lines = append(c.lines, i18n.Textf("- %s", t)) }

// addCrashLoops reports the members whose etcd is in a crash loop, and returns their names. It is
// down to chance whether such a member is observed as stopped or running.
func (c *changes) addCrashLoops() (names []string) {
	for _, m := range c.is.Diagnosis.Members {
		now, ok := etcdRun(c.is.Facts, m)
		before, known := etcdRun(c.was.Facts, m)
		if !ok || m.State == cluster.StateServing || !isCrashLoop(before, now, known) {
			continue
		}
		exit := ""
		if now.Last.OK {
			exit = strconv.Itoa(now.Last.Value.Exit)
		}
		c.add(i18n.New("changed.restarting",
			"%[1]s's etcd keeps restarting (restarts so far: %[2]d{; last exit code: %[3]s})", m.Name, now.Restarts, exit))
		c.reported[m.Name], names = true, append(names, m.Name)
	}
	return names
}

// isCrashLoop distinguishes a crash loop from a single restart, and from restarts long ago.
func isCrashLoop(before, now cluster.Run, known bool) bool {
	if now.Restarts == 0 || strings.HasPrefix(now.State, "failed") || strings.HasPrefix(now.State, "inactive") {
		return false // it never restarted, or is no longer being restarted
	}
	brief := func(r cluster.Run) bool { return r.Last.OK && r.Last.Value.Seconds < briefRun }
	restartedTwice, justCrashed := known && now.Restarts-before.Restarts > 1, brief(now) && now.Last.Value.Exit != 0
	return restartedTwice || justCrashed || brief(before) && now.Restarts > before.Restarts
}

// etcdRun returns the systemd unit or the container that runs a member.
func etcdRun(f cluster.Facts, m diagnose.MemberState) (cluster.Run, bool) {
	h, _ := f.Host(m.Host)
	for _, r := range slices.Concat(h.Node.Units.Value, h.Node.Containers.Value) {
		if r.Component == "etcd" && cmp.Or(r.Member, m.Name) == m.Name {
			return r, true
		}
	}
	return cluster.Run{}, false
}

// addNewFindings reports the new findings, most severe first, with one line per code.
func (c *changes) addNewFindings(looping []string) {
	found := slices.DeleteFunc(findingsNotIn(c.was.Diagnosis.Decisive(), c.is.Diagnosis), func(f rules.Finding) bool {
		return slices.Contains(looping, f.Subject) && (f.Code == rules.MemberStopped || f.Code == rules.MemberStuck)
	})
	for _, class := range groupByCode(found) {
		for _, f := range class {
			c.reported[f.Subject] = true
		}
		c.add(i18n.New("changed.new", "new: %[1]s{ (also: %[2]s)}", class[0].Text, subjects(class[1:])))
	}
}

// addMemberStates reports the members whose state has changed and that no line mentions yet.
func (c *changes) addMemberStates() {
	var states []cluster.State
	became := map[cluster.State][]string{}
	for _, m := range c.is.Diagnosis.Members {
		i := slices.IndexFunc(c.was.Diagnosis.Members, func(o diagnose.MemberState) bool { return o.Name == m.Name })
		if c.reported[m.Name] || i < 0 || c.was.Diagnosis.Members[i].State == m.State {
			continue
		}
		if became[m.State] == nil {
			states = append(states, m.State)
		}
		became[m.State], c.reported[m.Name] = append(became[m.State], m.Name), true
	}
	for _, s := range states {
		c.add(becameText(s, strings.Join(became[s], ", ")))
	}
}

func (c *changes) addDataChanges() {
	was, is := c.was.Diagnosis, c.is.Diagnosis
	if was.ClusterID.OK && is.ClusterID.OK && was.ClusterID.Value != is.ClusterID.Value {
		c.add(i18n.New("changed.cluster", "the cluster ID changed from %s to %s", was.ClusterID.Value, is.ClusterID.Value))
	}
	before, had := was.Chosen()
	now, has := is.Chosen()
	switch {
	case has && now.ID != before.ID:
		c.add(i18n.New("changed.source", "the data would now come from %s", now.ID))
	case had && !has && !slices.ContainsFunc(is.Candidates, func(o selection.Candidate) bool { return o.ID == before.ID }):
		c.add(i18n.New("changed.no-source", "the data can no longer come from %s", before.ID))
	}
}

// addResolved reports the findings that have disappeared. It skips members that a line already
// mentions: the line would be redundant, or falsely reassuring if the member is now unreachable.
func (c *changes) addResolved() {
	gone := slices.DeleteFunc(findingsNotIn(c.is.Diagnosis.Findings, c.was.Diagnosis), func(f rules.Finding) bool { return c.reported[f.Subject] })
	for _, class := range groupByCode(gone) {
		c.add(i18n.New("changed.over", "no longer found: %s (%s)", class[0].Code.Title(), subjects(class)))
	}
}

// findingsNotIn returns the decisive findings of d that are not in list, most severe first.
func findingsNotIn(list []rules.Finding, d diagnose.Diagnosis) []rules.Finding {
	had := map[string]bool{}
	for _, f := range list {
		had[string(f.Code)+"@"+f.Subject] = true
	}
	return slices.DeleteFunc(report.SortedBySeverity(d.Decisive()), func(f rules.Finding) bool { return had[string(f.Code)+"@"+f.Subject] })
}

func groupByCode(all []rules.Finding) (classes [][]rules.Finding) {
	for _, f := range all {
		i := slices.IndexFunc(classes, func(class []rules.Finding) bool { return class[0].Code == f.Code })
		if i < 0 {
			i, classes = len(classes), append(classes, nil)
		}
		classes[i] = append(classes[i], f)
	}
	return classes
}

// subjects lists the subjects of the first few findings.
func subjects(all []rules.Finding) string {
	var out []string
	for _, f := range all {
		out = append(out, f.Subject)
	}
	if len(out) > maxChanges {
		out = append(out[:maxChanges], "…")
	}
	return strings.Join(out, ", ")
}

// becameText says that members have entered a state.
func becameText(s cluster.State, members string) i18n.Text {
	switch s {
	case cluster.StateServing:
		return i18n.New("became.serving", "%s: etcd is now serving", members)
	case cluster.StateNoQuorum:
		return i18n.New("became.no-quorum", "%s: etcd is now running without quorum", members)
	case cluster.StateStopped:
		return i18n.New("became.stopped", "%s: etcd is now stopped, with its files intact", members)
	case cluster.StateHeld:
		return i18n.New("became.held", "%s: etcd can no longer start, although its files are intact", members)
	case cluster.StateStuck:
		return i18n.New("became.stuck", "%s: etcd is now running, but does not respond", members)
	case cluster.StateDamaged:
		return i18n.New("became.damaged", "%s: etcd's files are now damaged", members)
	case cluster.StateReverted:
		return i18n.New("became.reverted", "%s: etcd's files have been reverted to an earlier state", members)
	case cluster.StateLost:
		return i18n.New("became.lost", "%s: etcd's data is now missing", members)
	case cluster.StateOtherCluster:
		return i18n.New("became.impostor", "%s: etcd now belongs to another cluster", members)
	case cluster.StateLearner:
		return i18n.New("became.learner", "%s: etcd is now a learner", members)
	case cluster.StateRemoved:
		return i18n.New("became.removed", "%s: has been removed from the cluster", members)
	case cluster.StateUnknown:
		return i18n.New("became.unknown", "%s: the state of etcd is now unknown", members)
	}
	return i18n.Textf("%s: %s", members, s.Text())
}
