package workflow

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/report"
)

// changesTold is how many changes a refusal names; briefRun, in seconds, is a run of etcd
// that ended too soon to have been one of its ordinary lives.
const (
	changesTold = 6
	briefRun    = 60
)

// stale returns the error for a plan that no longer fits the cluster, with a line for each
// change. command is the one that makes a new plan.
func stale(was, is Seen, command string, l i18n.Language) error {
	c := changes{was: was, is: is, lang: l, told: map[string]bool{}}
	looping := c.restarting()
	c.appeared(looping)
	c.members()
	c.data()
	c.over()
	if len(c.lines) == 0 {
		c.add(i18n.New("changed.now", is.Diagnosis.Summary.In(l)))
	}
	if more := len(c.lines) - changesTold; more > 1 {
		c.lines = c.lines[:changesTold]
		c.add(i18n.New("changed.more", more))
	}
	err := i18n.Errorf("%w\n%s", ErrStale, strings.Join(c.lines, "\n"))
	next := fmt.Sprintf("`%s` looks again and makes a new plan", command)
	if len(looping) > 0 {
		next = "`salvor diagnose` says why it ends: mend that first, or the next plan goes stale too\n" + next
	}
	return i18n.WithHint(err, "%s", next)
}

// changes are the differences between two looks, as they are put into words.
type changes struct {
	was, is Seen
	lang    i18n.Language
	lines   []string
	// told are the members of whose change a line tells.
	told map[string]bool
}

func (c *changes) add(t i18n.Text) { c.lines = append(c.lines, "- "+t.In(c.lang)) }

// restarting tells of the members whose etcd ends and is started again and again, and
// gives them: whether such a one is found stopped or running is chance.
func (c *changes) restarting() (names []string) {
	for _, m := range c.is.Diagnosis.Members {
		now, ok := etcdRun(c.is.Facts, m)
		before, known := etcdRun(c.was.Facts, m)
		if !ok || m.State == diagnose.StateServing || !loops(before, now, known) {
			continue
		}
		exit := ""
		if now.Last.OK {
			exit = strconv.Itoa(now.Last.Value.Exit)
		}
		c.add(i18n.New("changed.restarting", m.Name, now.Restarts, exit))
		c.told[m.Name], names = true, append(names, m.Name)
	}
	return names
}

// loops tells a crash loop from a single restart, and from restarts of long ago.
func loops(before, now cluster.Run, known bool) bool {
	if now.Restarts == 0 || strings.HasPrefix(now.State, "failed") || strings.HasPrefix(now.State, "inactive") {
		return false // nobody starts it again
	}
	brief := func(r cluster.Run) bool { return r.Last.OK && r.Last.Value.Seconds < briefRun }
	return known && now.Restarts-before.Restarts > 1 || brief(now) && now.Last.Value.Exit != 0 || brief(before) && now.Restarts > before.Restarts
}

// etcdRun is the unit or the container that runs a member.
func etcdRun(f cluster.Facts, m diagnose.MemberState) (cluster.Run, bool) {
	h, _ := f.Host(m.Host)
	for _, r := range slices.Concat(h.Node.Units.Value, h.Node.Containers.Value) {
		if r.Component == "etcd" && cmp.Or(r.Member, m.Name) == m.Name {
			return r, true
		}
	}
	return cluster.Run{}, false
}

// appeared tells of the new findings, the gravest first, and of those of one class once.
func (c *changes) appeared(looping []string) {
	found := slices.DeleteFunc(lacking(c.was.Diagnosis.Decisive(), c.is.Diagnosis), func(f diagnose.Finding) bool {
		return slices.Contains(looping, f.Subject) && (f.Code == diagnose.MemberStopped || f.Code == diagnose.MemberStuck)
	})
	for _, class := range byCode(found) {
		for _, f := range class {
			c.told[f.Subject] = true
		}
		c.add(i18n.New("changed.new", class[0].Text.In(c.lang), subjects(class[1:])))
	}
}

// members tells of those whose state is another, and of whom nothing was said yet.
func (c *changes) members() {
	var states []diagnose.State
	became := map[diagnose.State][]string{}
	for _, m := range c.is.Diagnosis.Members {
		i := slices.IndexFunc(c.was.Diagnosis.Members, func(o diagnose.MemberState) bool { return o.Name == m.Name })
		if c.told[m.Name] || i < 0 || c.was.Diagnosis.Members[i].State == m.State {
			continue
		}
		if became[m.State] == nil {
			states = append(states, m.State)
		}
		became[m.State], c.told[m.Name] = append(became[m.State], m.Name), true
	}
	for _, s := range states {
		c.add(i18n.New("became."+string(s), strings.Join(became[s], ", ")))
	}
}

// data tells of another cluster, and of another source.
func (c *changes) data() {
	was, is := c.was.Diagnosis, c.is.Diagnosis
	if was.ClusterID.OK && is.ClusterID.OK && was.ClusterID.Value != is.ClusterID.Value {
		c.add(i18n.New("changed.cluster", was.ClusterID.Value, is.ClusterID.Value))
	}
	before, had := was.Chosen()
	now, has := is.Chosen()
	switch {
	case has && now.ID != before.ID:
		c.add(i18n.New("changed.source", now.ID))
	case had && !has && !slices.ContainsFunc(is.Candidates, func(o diagnose.Candidate) bool { return o.ID == before.ID }):
		c.add(i18n.New("changed.no-source", before.ID))
	}
}

// over tells of the findings that are gone. Of a member that has changed, that is no news,
// and of one that cannot be seen it would be a false comfort.
func (c *changes) over() {
	gone := slices.DeleteFunc(lacking(c.is.Diagnosis.Findings, c.was.Diagnosis), func(f diagnose.Finding) bool { return c.told[f.Subject] })
	for _, class := range byCode(gone) {
		c.add(i18n.New("changed.over", i18n.New("title."+string(class[0].Code)).In(c.lang), subjects(class)))
	}
}

// lacking are the findings on which a plan rests in a diagnosis and that a list lacks, the
// gravest first.
func lacking(list []diagnose.Finding, d diagnose.Diagnosis) []diagnose.Finding {
	had := map[string]bool{}
	for _, f := range list {
		had[string(f.Code)+"@"+f.Subject] = true
	}
	return slices.DeleteFunc(report.Gravest(d.Decisive()), func(f diagnose.Finding) bool { return had[string(f.Code)+"@"+f.Subject] })
}

// byCode puts the findings of one class together, and keeps their order otherwise.
func byCode(all []diagnose.Finding) (classes [][]diagnose.Finding) {
	for _, f := range all {
		i := slices.IndexFunc(classes, func(class []diagnose.Finding) bool { return class[0].Code == f.Code })
		if i < 0 {
			i, classes = len(classes), append(classes, nil)
		}
		classes[i] = append(classes[i], f)
	}
	return classes
}

// subjects names what the first few findings are about.
func subjects(all []diagnose.Finding) string {
	var out []string
	for i, f := range all {
		if i == changesTold {
			out = append(out, "…")
			break
		}
		out = append(out, f.Subject)
	}
	return strings.Join(out, ", ")
}
