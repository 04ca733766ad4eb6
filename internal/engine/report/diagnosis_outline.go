package report

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// DiagnosisOutline is the content of a brief diagnosis, for a caller that has its own layout.
type DiagnosisOutline struct {
	Mark              Mark
	Scenario, Summary string
	// Level describes the level in words. It is empty for a managed cluster.
	Level   string
	Members []MemberOutline
	// Cause is the root cause, if there is one. Others are the problems that it does not explain, and
	// Notes the informational findings that explain nothing.
	Cause         *FindingGroup
	Others, Notes []FindingGroup
	// Sources are the best copies of the data, if it has to be recovered. MoreSources counts the rest.
	Sources     []SourceOutline
	MoreSources int
	// Loss is what a recovery from the recommended source loses, if data has to be recovered.
	Loss     string
	LossMark Mark
	// Changes lists what has changed on the nodes since they last worked.
	Changes []ChangeOutline
	// Unreached names the nodes whose pods no other node has reached.
	Unreached string

	Unknown, Allowed, Forbidden []string
}

// MemberOutline describes an etcd member. Revision is empty if it has no data.
type MemberOutline struct {
	Mark                        Mark
	Name, Host, State, Revision string
}

// SourceOutline describes a copy of the data.
type SourceOutline struct {
	selection.Candidate
	Summary string
}

// FindingGroup describes findings with the same code by the first of them.
type FindingGroup struct {
	Mark                  Mark
	Code                  rules.Code
	Title, Subjects, Text string
	Evidence, Against     []string
	// MoreEvidence counts the lines that Evidence omits.
	MoreEvidence int
	// Symptoms are the findings that these explain, directly or through another symptom.
	Symptoms []FindingGroup
}

const maxOutlineEvidence = 12

// OutlineDiagnosis returns what [Diagnosis] writes, with the symptoms and the evidence.
func OutlineDiagnosis(d diagnose.Diagnosis, f cluster.Facts, o Options) DiagnosisOutline {
	b := newBriefDiagnosis(d, f)
	out := DiagnosisOutline{Mark: levelMark(d), Scenario: o.incidentName(d), Summary: b.summary(o),
		Unknown: o.condensed(d.Unknown, b.unknowns, o.unknown), Changes: o.outlineChanges(f, maxOutlineEvidence)}
	if note := d.UnreachedNote(); !note.IsZero() {
		out.Unreached = o.text(note)
	}
	if f.Config.Managed == nil {
		out.Level = o.levelWords(d.Level)
	}
	for _, m := range d.Members {
		facts, _ := f.Member(m.Name)
		revision, _, _ := memberPosition(facts)
		out.Members = append(out.Members, MemberOutline{stateMark(m.State), m.Name, m.Host, o.text(m.State.Text()), revision})
	}
	for _, g := range o.causesWithSymptoms(d) {
		switch {
		case d.Continues() && g.Code == rules.CaseUnfinished:
			out.Cause = &g
		case d.Continues(): // it describes the case's own half-done work
		case d.Cause != nil && g.Code == d.Cause.Code:
			out.Cause = &g
		case g.Mark == MarkNone && len(g.Symptoms) == 0:
			out.Notes = append(out.Notes, g)
		default:
			out.Others = append(out.Others, g)
		}
	}
	if c, ok := d.Chosen(); ok && b.sourcesMatter() {
		out.LossMark, out.Loss = lossMark(c.Loss), o.lossText(c.Loss)
	}
	if b.sourcesMatter() {
		for _, c := range b.bestSources() {
			out.Sources = append(out.Sources, SourceOutline{c, o.candidateSummary(c, d.At)})
		}
		out.MoreSources = len(namedSources(d.Candidates)) - len(out.Sources)
	}
	for _, a := range d.Allowed {
		out.Allowed = append(out.Allowed, o.abridged(a.Text))
	}
	if u := d.Upgrade; u != nil && u.Back.Verb != "" {
		out.Allowed = append(out.Allowed, o.labelled(o.sayf("To go on, on %s", u.Host), u.Continue), o.labelled(o.sayf("To go back"), u.Back.String()))
	}
	if d.Scenario != diagnose.Healthy {
		out.Forbidden = b.forbidden(o)
	}
	return out
}

// causesWithSymptoms groups the findings that have no cause: the root cause, then the most severe.
// Each of the other findings becomes a symptom of the first group that explains it.
func (o Options) causesWithSymptoms(d diagnose.Diagnosis) (out []FindingGroup) {
	code := func(f rules.Finding) rules.Code { return f.Code }
	causes := slices.DeleteFunc(SortedBySeverity(d.Findings), func(f rules.Finding) bool { return len(f.CausedBy) > 0 })
	if i := slices.IndexFunc(causes, func(f rules.Finding) bool { return d.Cause != nil && f.Code == d.Cause.Code }); i > 0 {
		causes = slices.Concat(causes[i:i+1], causes[:i], causes[i+1:])
	}
	placed := make([]bool, len(d.Findings))
	for _, same := range groupBy(causes, code) {
		group, explained := o.findingGroup(same), map[rules.Code]bool{same[0].Code: true}
		var symptoms []rules.Finding
		for i, f := range d.Findings { // causes come before their effects
			if !placed[i] && slices.ContainsFunc(f.CausedBy, func(c rules.Code) bool { return explained[c] }) {
				symptoms, placed[i], explained[f.Code] = append(symptoms, f), true, true
			}
		}
		for _, same := range groupBy(SortedBySeverity(symptoms), code) {
			group.Symptoms = append(group.Symptoms, o.findingGroup(same))
		}
		out = append(out, group)
	}
	return out
}

func (o Options) findingGroup(same []rules.Finding) FindingGroup {
	var subjects, evidence []string
	for _, f := range same {
		subjects = append(subjects, f.Subject)
		evidence = append(evidence, o.renderAll(f.ExplainEvidence())...)
	}
	subjects, evidence = distinct(subjects), distinct(evidence)
	first, shown := same[0], min(len(evidence), maxOutlineEvidence)
	return FindingGroup{Mark: severityMark(first.Severity), Code: first.Code, Title: o.text(first.Code.Title()), Subjects: o.shortList(subjects),
		Text:     o.withSimilar(o.abridged(first.Text)+o.confidence(first), subjects[1:]),
		Evidence: evidence[:shown], MoreEvidence: len(evidence) - shown, Against: o.renderAll(first.ExplainAgainst())}
}
