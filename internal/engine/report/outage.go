package report

import (
	"cmp"
	"io"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// incidentName names a diagnosed incident in a few words.
func (o Options) incidentName(d diagnose.Diagnosis) string {
	if name := d.Name(); !name.IsZero() {
		return o.text(name)
	}
	return o.text(d.Scenario.Text())
}

// chainTable has a row for each control plane node and each failing worker, and a column for each link.
func (o Options) chainTable(d diagnose.Diagnosis, f cluster.Facts) (t Table) {
	t.Head = []string{o.sayf("NODE"), o.sayf("HOST"), o.sayf("RUNTIME"), "KUBELET", "ETCD", "API", o.sayf("ENDPOINT"), o.sayf("CONTROLLERS"), o.sayf("PODS")}
	signs := map[verdict.Outcome]string{verdict.Passed: MarkGood.sign(), verdict.Failed: MarkBad.sign(), verdict.Warned: "-", verdict.Unknown: "?"}
	for _, n := range d.Chain {
		if n.Works() && !f.Config.IsControlPlane(n.Host) {
			continue
		}
		cells := append([]string{n.Host}, make([]string, len(t.Head)-1)...)
		shown := map[int]chain.Link{}
		for _, l := range n.Links {
			i := min(1+slices.Index(cluster.Links(), l.Name), len(cells)-1)
			if earlier, taken := shown[i]; i > 0 && (!taken || replacesInColumn(l, earlier)) {
				shown[i], cells[i] = l, signs[l.State.Outcome()]
			}
		}
		t.Rows = append(t.Rows, Row{Cells: cells})
	}
	return t
}

// replacesInColumn decides between the links for pods, which share a column. It shows the first that does not work,
// but a pod network that no other node has tried must not hide a failure.
func replacesInColumn(later, earlier chain.Link) bool {
	return earlier.State.Passed() || earlier.Unreached && !later.State.Passed()
}

// unreached names the nodes whose pods no other node has reached.
func (s *screen) unreached(d diagnose.Diagnosis) {
	if note := d.UnreachedNote(); !note.IsZero() {
		s.item(MarkOpen, s.o.text(note))
	}
}

// linkFacts returns the facts that the working links rest on.
func linkFacts(nodes []chain.Node) (all []string) {
	for _, n := range nodes {
		for _, l := range n.Links {
			all = append(all, l.Facts...)
		}
	}
	return all
}

// ChangeOutline describes a changed file or setting.
type ChangeOutline struct {
	Title string
	Lines []string
}

// outlineChange describes a change on a host whose clock showed now, in at most about limit lines.
func (o Options) outlineChange(c cluster.SetupChange, now time.Time, limit int) ChangeOutline {
	out := ChangeOutline{Lines: o.diffLines(c, limit)}
	switch age := o.formatDuration(now.Sub(c.At).Round(time.Second)); {
	case c.Kind == cluster.SetupDeleted:
		out.Title = o.sayf("Deleted: %s", c.Name)
	case c.At.IsZero():
		out.Title = o.sayf("Changed: %s", c.Name)
	case c.Kind == cluster.SetupCreated:
		out.Title = o.sayf("Created %s ago: %s", age, c.Name)
	default:
		out.Title = o.sayf("Changed %s ago: %s", age, c.Name)
	}
	return out
}

// FileDiff returns all changed lines of a file or setting.
func (o Options) FileDiff(c cluster.SetupChange) []string { return o.diffLines(c, len(c.Lines)) }

func (o Options) diffLines(c cluster.SetupChange, limit int) (lines []string) {
	for _, l := range c.Lines {
		text := strings.TrimPrefix(strings.TrimSpace(l.Text), "- ")
		onlyIndented := slices.ContainsFunc(c.Lines, func(x cluster.DiffLine) bool {
			return x.Op != l.Op && x.Text != l.Text && strings.TrimPrefix(strings.TrimSpace(x.Text), "- ") == text
		})
		if onlyIndented {
			text = strconv.Quote(l.Text)
		}
		lines = append(lines, l.Op+" "+oneLine(text))
	}
	if len(lines) == 0 && c.Kind == cluster.SetupChanged {
		return []string{o.sayf("(the content is secret)")}
	}
	return o.firstLines(lines, limit)
}

func (s *screen) change(c ChangeOutline) {
	s.paragraph("  ", "", c.Title)
	for _, line := range c.Lines {
		s.line("    " + line)
	}
}

// outages writes each distinct failure, with the changes behind it and what a person must do.
// It leaves out what the error message in refusal says.
func (s *screen) outages(d diagnose.Diagnosis, f cluster.Facts, limit int, refusal string) {
	groups := groupBy(d.Outages, func(x diagnose.Outage) string {
		if x.Link.Name.IsForPods() {
			return string(x.Link.Name)
		}
		return x.Link.Program
	})
	for _, same := range groups {
		var others []string
		for _, x := range same[1:] {
			others = append(others, x.Host)
		}
		first := same[0]
		if why := s.o.say("scenario.outage", "%s: %s.", first.Host, first.Link.Why); !strings.Contains(refusal, why) { // the table has the other hosts
			s.paragraph("  ", "", s.o.withSimilar(why, others))
		}
		for _, e := range first.Errors[:min(len(first.Errors), limit)] {
			s.paragraph("  ", dim, s.o.sayf("It also logs: %s", e))
		}
		h, _ := f.Host(first.Host)
		for _, c := range first.Changes[:min(len(first.Changes), limit)] {
			s.change(s.o.outlineChange(c, cmp.Or(h.Reached.Value.Clock, f.At), max(1, 2*limit/len(first.Changes))))
		}
		for _, advice := range first.Manual {
			s.hanging("→", s.o.labelled(first.Host, s.o.text(advice)))
		}
	}
}

// drawOutage is the brief diagnosis of a control plane whose data is intact.
func (b *briefDiagnosis) drawOutage(s *screen) {
	s.paragraph("  ", "", s.o.sayf("etcd's data is intact, so do not restore a backup."))
	s.outages(b.d, b.f, max(1, b.findings), b.refusal)
	repeatsLink := b.d.Outages[0].Link.Obstacle.Firewall
	if slices.ContainsFunc(b.d.Findings, b.isSummary) && !repeatsLink {
		b.drawSummary(s)
	}
	s.gap()
	s.grid(s.o.chainTable(b.d, b.f))
	s.gap()
}

// alarms returns the findings that deserve a line, without those that an outage's lines already describe.
func (b *briefDiagnosis) alarms() []rules.Finding {
	return slices.DeleteFunc(b.d.Alarms(), func(f rules.Finding) bool {
		isCause := b.d.Cause != nil && f.Code == b.d.Cause.Code
		return len(b.d.Outages) > 0 && (isCause || rules.IsSymptom(f.Code) || f.Severity != rules.Critical || len(f.CausedBy) > 0)
	})
}

// outlineChanges describes what has changed on all hosts since they last worked.
func (o Options) outlineChanges(f cluster.Facts, limit int) (all []ChangeOutline) {
	for _, c := range f.Suspects.Value.Changes {
		all = append(all, o.outlineChange(c, f.At, limit))
	}
	for _, h := range f.Hosts {
		for _, c := range h.Node.Setup.Value.AllChanges() {
			outline := o.outlineChange(c, h.Reached.Value.Clock, limit)
			outline.Title = h.Name + " · " + outline.Title
			all = append(all, outline)
		}
	}
	return all
}

// HostChanges writes for each host whether its files have changed since it last worked.
func HostChanges(w io.Writer, f cluster.Facts, o Options) error {
	s := &screen{w: w, o: o}
	for _, h := range f.Hosts {
		changes, recorded := h.Node.Setup.Value.AllChanges(), h.LastKnownGood()
		switch {
		case len(changes) > 0:
			s.item(MarkWarn, o.labelled(h.Name, o.text(i18n.Plural(len(changes), "%d change", "%d changes"))))
		case recorded.OK:
			s.item(MarkGood, o.sayf("%s: its files and settings have not changed since it last started and worked", h.Name))
		case f.Config.IsControlPlane(h.Name):
			s.item(MarkOpen, o.labelled(h.Name, o.text(recorded.Explain())))
		}
	}
	return s.err
}

// filesWithDiffs is how many files of a plan get a diff if the lines are limited.
const filesWithDiffs = 4

// fileChanges writes the diffs of a plan's files, each in at most about limit lines.
func (s *screen) fileChanges(p plan.Plan, limit int) {
	hosts, changes := p.FileChanges()
	var indexes []int
	for i := range changes {
		indexes = append(indexes, i)
	}
	groups := groupBy(indexes, func(i int) string {
		return changes[i].Name + strings.Join(s.o.diffLines(changes[i], maxDiffLines), "\n")
	})
	var others []string
	for n, same := range groups {
		// Only a whole PKI has so many files, and its CAs come first.
		if limit < maxDiffLines && len(groups) > 3*filesWithDiffs && n >= filesWithDiffs {
			others = append(others, filepath.Base(changes[same[0]].Name))
			continue
		}
		var on []string
		for _, i := range same {
			on = append(on, hosts[i])
		}
		c := changes[same[0]]
		outline := ChangeOutline{s.o.labelled(s.o.joinWithCommas(on), c.Name), s.o.diffLines(c, limit)}
		if c.Kind == cluster.SetupDeleted {
			outline.Lines = []string{s.o.sayf("(moved aside)")}
		}
		s.gap()
		s.change(outline)
	}
	const named = 30 // more than a PKI has
	slices.Sort(others)
	if others = slices.Compact(others); len(others) > named {
		others = s.o.count("%d {file|files}", len(others))
	}
	if len(others) > 0 {
		s.gap()
		s.paragraph("  ", "", s.o.sayf("Also changed (--verbose shows how): %s", s.o.joinWithCommas(others)))
	}
}

// maxDiffLines is more lines than any diff has.
const maxDiffLines = 1 << 20

// addOutages adds the broken links and the changes before them to an incident report.
func (t builder) addOutages(s *Section) {
	var errs []string
	for _, x := range t.diagnosis.Outages {
		errs = append(errs, t.o.labelled(x.Host, t.o.text(x.Link.Why)))
	}
	s.addList(t.o.sayf("First failure on each node"), errs)
	if t.c.Facts == nil {
		return
	}
	for _, c := range t.o.outlineChanges(*t.c.Facts, maxOutlineEvidence) {
		var lines []string
		for _, line := range c.Lines {
			lines = append(lines, codeSpan(line))
		}
		s.addText(MarkNone, c.Title)
		s.addList("", lines)
	}
}
