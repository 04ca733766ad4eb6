package diagnose

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// maxRivals is how many rivals of the recommended source get advice of their own.
const maxRivals = 2

// sourceAdvice returns the advice on which data to continue with.
func sourceAdvice(v view.Cluster, d Diagnosis) (out []Advice) {
	c, mustName := d.sourceToName(v)
	switch tied, r := membersToChooseFrom(v, d), findRebuild(v, d); {
	case tied != nil:
		out = append(out, tieAdvice(v, tied))
	case mustName && slices.Contains(r.members, c.Member):
		out = append(out, Advice{ActRebuild, r.advice(c.Member)})
	case mustName && (len(d.Rivals()) > 0 || selection.NeedsResolution(v, rules.ConflictsIn(d.Findings))) && !c.NeedsPageRecovery:
		out = append(out, choiceAdvice(v, d, c)...)
	case d.rebuilds():
		out = append(out, d.rebuildAdvice()...)
	}
	return out
}

// choiceAdvice recommends one of several histories, and says what only each of them has.
func choiceAdvice(v view.Cluster, d Diagnosis, best selection.Candidate) []Advice {
	rivals := d.Rivals()
	text := i18n.New("allow.choose-source.recommended",
		"Choose the data to keep. `%[2]s` keeps %[1]s, which Salvor recommends. Other data dirs are renamed, not deleted.",
		best.ID, namingStep(v, d, best).Salvor.String())
	if len(rivals) > 0 {
		text = i18n.Join([]i18n.Text{text, difference(best, rivals[0])}, " ")
	}
	out := []Advice{{ActChoose, text}}
	for _, c := range rivals[:min(len(rivals), maxRivals)] {
		if selection.IsLeftBehind(v.Facts, best) && v.QuorumServing && !c.Stored() {
			out = append(out, Advice{ActChoose, i18n.New("allow.choose-source.accept",
				"Or run `%s` to keep the data being served, and accept the loss.", v.Facts.Config.AcceptCommand())})
			continue
		}
		if c.Kind == selection.FromQuorum || c.Kind == selection.FromDisks { // in a conflict, only a rebuild is certain to work
			c.Kind, c.ID = selection.FromSurvivor, "survivor:"+c.Member
		}
		text := i18n.New("allow.choose-source.rival", "Or run `%s`.", namingStep(v, d, c).Salvor.String())
		out = append(out, Advice{ActChoose, i18n.Join([]i18n.Text{text, difference(c, best)}, " ")})
	}
	return out
}

// difference describes what c has and other lacks.
func difference(c, other selection.Candidate) i18n.Text {
	names := []string{c.ID, "survivor:" + c.Member}
	i := slices.IndexFunc(other.Loss.OtherHistories, func(h selection.OtherHistory) bool { return slices.Contains(names, h.Source) })
	if i < 0 {
		return i18n.Textf("Its data differs from that of %s, or may.", other.ID)
	}
	only := other.Loss.OtherHistories[i]
	if only.Created.Count == 0 {
		return i18n.Textf("Only it has the changes to %d {object|objects}.", only.Total())
	}
	return i18n.Textf("Only it has %d {object|objects}, such as %s.", only.Created.Count, strings.TrimPrefix(only.Created.First[0], "/registry/"))
}

func tieAdvice(v view.Cluster, tied []string) Advice {
	a, b := cmdline.QuoteShell("survivor:"+tied[0]), cmdline.QuoteShell("survivor:"+tied[1])
	text := i18n.New("allow.choose-source.tie",
		"Salvor cannot tell which member is damaged. Compare their Kubernetes objects with `salvor snapshot diff %[2]s %[3]s`, then rebuild the cluster with one of: %[1]s. Other data dirs are renamed, not deleted.",
		selection.RebuildChoices(tied), a, b)
	if blockedTie(v) != nil { // whichever member runs alone does not respond, and locks its db
		text = i18n.New("allow.choose-source.blocked-tie",
			"%s To compare them, stop etcd on both hosts first. If you move a manifest to do that, put it back before you rebuild.", text)
	}
	return Advice{ActChoose, text}
}

// rebuildAdvice says what to rebuild from when there is no quorum of intact disks.
func (d Diagnosis) rebuildAdvice() (out []Advice) {
	for _, c := range d.Candidates {
		switch {
		case !c.Chosen && !c.Rival, c.NeedsPageRecovery:
		case c.Kind == selection.FromPages:
			out = append(out, Advice{ActRebuild, i18n.New("allow.rebuild-from-survivor.db",
				"Rebuild the cluster from the db of %s, which has the newest remaining data (revision %d).", c.Member, c.Revision.Value)})
		case c.Stored():
			out = append(out, Advice{ActRestore, i18n.New("allow.restore-snapshot",
				"Restore the snapshot %s. Later writes are lost; Salvor asks you to accept that first.", c.Location())})
		default:
			out = append(out, Advice{ActRebuild, i18n.New("allow.rebuild-from-survivor",
				"Rebuild the cluster from %s, which has the most complete WAL (last entry: term %d, index %d).", c.Log, c.LastTerm, c.LastIndex)})
		}
	}
	c, isAhead := selection.PagesAhead(d.Candidates)
	if !isAhead {
		return out
	}
	pages := Advice{ActRebuild, i18n.New("allow.rebuild-from-survivor.pages",
		"The damaged db of %s is newer than the backup. `salvor recover --source %s` keeps its readable pages, and reports what is missing.", c.Member, cmdline.QuoteShell(c.ID))}
	if c.Chosen {
		return slices.Insert(out, 0, pages)
	}
	return append(out, pages)
}
