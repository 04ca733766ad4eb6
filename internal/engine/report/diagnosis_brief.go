package report

import (
	"io"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// Situation writes the part of a diagnosis that precedes a plan: the cause, the members, and whatever
// could speak against the plan. It has no next command, so use [Diagnosis] if there is no plan. With
// Verbose it is the full diagnosis.
func Situation(w io.Writer, d diagnose.Diagnosis, f cluster.Facts, o Options) error {
	s := &screen{w: w, o: o}
	if o.Verbose {
		s.fullDiagnosis(d, f)
	} else {
		b := &briefDiagnosis{d: d, f: f, findings: 2, sources: 2, unknowns: 1}
		s.fit(situationLines, b.drawSituation, func() { b.findings = 1 })
	}
	s.line("")
	if s.err != nil {
		return i18n.Errorf("write diagnosis: %w", s.err)
	}
	return nil
}

// briefDiagnosis draws a diagnosis for one screen.
type briefDiagnosis struct {
	d diagnose.Diagnosis
	f cluster.Facts
	// How many findings, sources and unknown facts of one kind are written in full.
	findings, sources, unknowns int
	// hints adds how to find out what is unknown.
	hints bool
	// showsStep is true if the next step is drawn, so that its advice need not be.
	showsStep bool
	// refusal is the error message that follows the diagnosis, if any. What it says is not repeated.
	refusal string
}

func (s *screen) briefDiagnosis(d diagnose.Diagnosis, f cluster.Facts) {
	b := newBriefDiagnosis(d, f)
	s.fit(diagnosisLines, b.draw, b.cuts(s)...)
}

func newBriefDiagnosis(d diagnose.Diagnosis, f cluster.Facts) *briefDiagnosis {
	return &briefDiagnosis{d: d, f: f, findings: 4, sources: 4, unknowns: 3, hints: true, showsStep: true}
}

// cuts returns the ways to shorten the diagnosis, least important content first.
func (b *briefDiagnosis) cuts(s *screen) []func() {
	return []func(){
		func() { b.findings, b.sources, b.unknowns = 2, 3, 1 },
		func() { s.dense = true },
		func() { b.findings = 1 },
		func() { b.sources, b.hints = 2, false },
		func() { b.findings = 0 },
	}
}

func (b *briefDiagnosis) draw(s *screen) {
	b.drawHead(s)
	if !b.d.Continues() { // the findings would describe the case's own half-done work
		b.drawFindings(s, b.alarms())
	}
	b.drawUnknown(s)
	if b.d.Scenario == diagnose.Healthy { // an incident needs the room
		s.unreached(b.d)
	}
	s.upgrade(b.d.Upgrade, b.d.Step)
	if b.sourcesMatter() {
		b.drawSources(s)
	}
	s.gap()
	b.drawAllowed(s, b.d.FurtherAdvice())
	if b.d.Scenario != diagnose.Healthy {
		b.drawForbidden(s)
	}
	s.gap()
	if b.d.Step.Then.Verb != "" {
		s.paragraph("", dim, s.o.sayf("Details: add --verbose, or run `%s`", b.d.Next))
	} else {
		s.detailsHint(s.o.count("%d {finding|findings}", len(b.d.Findings)))
	}
	if b.showsStep {
		s.nextStep(b.d)
	}
}

func (b *briefDiagnosis) drawSituation(s *screen) {
	if b.drawHead(s); b.d.Continues() {
		return
	}
	b.drawFindings(s, slices.DeleteFunc(b.alarms(), func(f rules.Finding) bool {
		if f.Code == rules.EssentialsMissing && b.d.Replaced() { // it describes the empty cluster
			return true
		}
		// A lost data dir may only be unmounted, which matters before a restore. Otherwise the members'
		// states say enough. Every rebuild raises the revision.
		return f.Code == rules.DataDirLost && b.d.Level.Data != diagnose.D2 || f.Code == rules.HazardRevision
	}))
	b.drawUnknown(s)
	if u := b.d.Upgrade; u != nil {
		s.upgrade(&diagnose.Upgrade{Nodes: u.Nodes}, b.d.Step) // the plan is the way out
	}
	chosen, _ := b.d.Chosen()
	// The vault's other backups are no alternative to the one that was just fetched as the best.
	onlyTheVault := isFetched(chosen, b.f.Config) && !slices.ContainsFunc(b.d.Candidates, func(c selection.Candidate) bool {
		if c.Kind == selection.FromVault {
			return c.Reached() > chosen.Reached()
		}
		emptyDB := c.Kind == selection.FromPages && c.Revision.Value <= 1 && b.d.Replaced() // left by a failed start
		return !c.Chosen && c.Integrity != selection.Unusable && !emptyDB
	})
	if survivorSuffices := b.d.Level.Data == diagnose.D1 && chosen.Loss.NoneKnown(); b.hasChoice() && !survivorSuffices && !onlyTheVault {
		b.drawSources(s)
	}
	if len(b.d.FurtherAdvice()) > 1 { // there are alternatives to the plan
		s.gap()
		b.drawAllowed(s, b.d.FurtherAdvice())
	}
}

// drawHead writes the severity, the cause and the members.
func (b *briefDiagnosis) drawHead(s *screen) {
	m := levelMark(b.d)
	title := s.o.incidentName(b.d) + s.o.bracketSuffix(b.d.Level.String())
	if name := b.f.Config.Cluster; name != "" {
		title = s.o.labelled(name, title)
	}
	s.paragraph("", bold+";"+m.ansi(), m.sign()+" "+title+" · "+timestamp(b.d.At))
	if len(b.d.Outages) > 0 {
		b.drawOutage(s)
		return
	}
	b.drawSummary(s)
	s.gap()
	if len(b.d.Members) == 0 {
		return
	}
	const hostColumn, positionColumn = 1, 4
	t := s.o.memberTable(b.d, b.f)
	namesDiffer := slices.ContainsFunc(b.d.Members, func(m diagnose.MemberState) bool { return m.Host != m.Name })
	for _, r := range t.Rows {
		r.Cells[positionColumn] = ""
		if !namesDiffer {
			r.Cells[hostColumn] = ""
		}
	}
	s.grid(t)
	s.gap()
}

// drawSummary writes the summary. If the refusal has it, it writes only how certain that is.
func (b *briefDiagnosis) drawSummary(s *screen) {
	if !strings.Contains(b.refusal, s.o.abridged(b.d.Summary)) {
		s.paragraph("  ", "", b.summary(s.o))
	} else if i := slices.IndexFunc(b.d.Findings, b.isSummary); i >= 0 && s.o.confidence(b.d.Findings[i]) != "" {
		s.paragraph("  ", "", s.o.text(b.d.Findings[i].Code.Title())+s.o.confidence(b.d.Findings[i]))
	}
}

func (b *briefDiagnosis) summary(o Options) string {
	summary := o.abridged(b.d.Summary)
	if i := slices.IndexFunc(b.d.Findings, b.isSummary); i >= 0 {
		summary += o.confidence(b.d.Findings[i])
	}
	return summary
}

func (b *briefDiagnosis) isSummary(f rules.Finding) bool {
	return f.Text.Key == b.d.Summary.Key && slices.Equal(f.Text.Args, b.d.Summary.Args)
}

// drawFindings writes one finding of each code: the root cause, then the most severe. Of those
// beyond the limit it writes only the titles.
func (b *briefDiagnosis) drawFindings(s *screen, all []rules.Finding) {
	all = slices.DeleteFunc(SortedBySeverity(all), func(f rules.Finding) bool {
		return b.isSummary(f) || strings.Contains(b.refusal, s.o.text(f.Text))
	})
	if i := slices.IndexFunc(all, func(f rules.Finding) bool { return b.d.Cause != nil && f.Code == b.d.Cause.Code }); i > 0 {
		all = slices.Concat(all[i:i+1], all[:i], all[i+1:])
	}
	groups := groupBy(all, func(f rules.Finding) rules.Code { return f.Code })
	var titles []string
	for i, group := range groups {
		first := group[0]
		if i >= b.findings {
			titles = append(titles, s.o.text(first.Code.Title()))
			continue
		}
		var subjects []string
		for _, f := range group {
			subjects = append(subjects, f.Subject)
		}
		s.item(severityMark(first.Severity), s.o.withSimilar(s.o.abridged(first.Text)+s.o.confidence(first), distinct(subjects)[1:]))
	}
	if len(titles) > 0 {
		s.item(severityMark(groups[b.findings][0].Severity), s.o.sayf("Also found: %s", s.o.joinWithSemicolons(titles)))
	}
}

// drawUnknown names the unread facts that could change the diagnosis. The others are only in the full one.
func (b *briefDiagnosis) drawUnknown(s *screen) {
	if len(b.d.Outages) > 0 && !slices.ContainsFunc(b.d.Unknown, func(t i18n.Text) bool { return t.Key != "unknown.hidden" }) {
		return // a broken link makes those behind it unreadable
	}
	render := s.o.abridged
	if b.hints {
		render = s.o.unknown
	}
	texts := s.o.condensed(b.d.Unknown, max(1, b.unknowns), render)
	if b.unknowns == 0 {
		texts = texts[:min(len(texts), 1)]
	}
	for _, text := range texts {
		s.item(MarkOpen, s.o.sayf("Unknown: %s", text))
	}
}

// hasChoice reports whether there are several sources, and none is known to keep all the data.
func (b *briefDiagnosis) hasChoice() bool {
	c, chosen := b.d.Chosen()
	if !chosen && b.d.Level.Data == diagnose.D0 && b.d.Scenario != diagnose.Rewound {
		return false // no data has to be recovered
	}
	return len(b.d.Candidates) > 1 && !c.Loss.None()
}

func (b *briefDiagnosis) sourcesMatter() bool {
	return !b.d.Continues() && (b.d.Level.Data != diagnose.D0 || b.hasChoice())
}

// bestSources returns the recommended source, and the best of the others.
func (b *briefDiagnosis) bestSources() []selection.Candidate {
	all := namedSources(b.d.Candidates)
	if i := slices.IndexFunc(all, func(c selection.Candidate) bool { return c.Chosen }); i > 0 {
		all = slices.Concat(all[i:i+1], all[:i], all[i+1:])
	}
	if len(all) > b.sources+1 {
		return all[:b.sources]
	}
	return all
}

func (b *briefDiagnosis) drawSources(s *screen) {
	all, shown := namedSources(b.d.Candidates), b.bestSources()
	if len(all) == 0 {
		return
	}
	s.gap()
	s.line(s.paint(bold, s.o.sayf("DATA SOURCES (choose with --source)")))
	for _, c := range shown {
		text := c.ID + " · " + s.o.candidateSummary(c, b.d.At)
		if c.Integrity == selection.Unusable && b.hints {
			text = c.ID + " · " + s.o.text(c.Why)
		}
		s.item(candidateMark(c), text)
		if c.Chosen && c.HazardsUnknown != nil && b.hints {
			s.detail("? " + s.o.text(*c.HazardsUnknown))
		}
	}
	if more := len(all) - len(shown); more > 0 {
		s.detail(s.o.sayf("and %d more {source|sources}", more))
	}
}

func (b *briefDiagnosis) drawAllowed(s *screen, allowed []diagnose.Advice) {
	for _, a := range allowed {
		isStep := b.showsStep && beginsWithAdvice(b.d.Step) && a.Text.String() == b.d.Step.Supply.String()
		if text := s.o.abridged(a.Text); !isStep && !strings.Contains(b.refusal, text) {
			s.hanging(s.paint(MarkGood.ansi(), "→"), text)
		}
	}
}

// forbiddenAdvice returns the prohibitions that can matter in this incident.
func (b *briefDiagnosis) forbiddenAdvice() []diagnose.Advice {
	allServe := !slices.ContainsFunc(b.d.Members, func(m diagnose.MemberState) bool { return m.State != cluster.StateServing })
	return slices.DeleteFunc(slices.Clone(b.d.Forbidden), func(a diagnose.Advice) bool {
		if len(b.d.Outages) > 0 { // the others are about etcd
			return a.Action != diagnose.ActWrong || !slices.ContainsFunc(b.d.Findings, b.isSummary)
		}
		return allServe && b.d.Level.Data == diagnose.D0 && (a.Action == diagnose.ActForceNew || a.Action == diagnose.ActWipe)
	})
}

// forbidden returns what not to do, with the reasons.
func (b *briefDiagnosis) forbidden(o Options) (texts []string) {
	for _, a := range b.forbiddenAdvice() {
		if a.Action == diagnose.ActWrong {
			texts = append(texts, o.sayf("Avoid: %s", o.text(a.Text)))
		} else {
			texts = append(texts, o.text(a.Text))
		}
	}
	return distinct(texts)
}
