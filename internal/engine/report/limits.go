package report

import "github.com/salvor-project/salvor/internal/engine/diagnose/selection"

// Display limits: stored candidates on a page, and names in one line.
const (
	maxOnPage = 20
	maxInLine = 6
)

// limitCandidates returns the candidates to display, in their original order, and the number
// omitted. It keeps the chosen candidate and all that are on members' disks. Of the snapshots,
// backups and copies it keeps up to limit usable ones, and fills the rest with unusable ones,
// allowing at least one.
func limitCandidates(all []selection.Candidate, limit int) (shown []selection.Candidate, more int) {
	stored := func(c selection.Candidate) bool {
		return !c.Chosen && (c.Kind == selection.FromSnapshot || c.Kind == selection.FromVault || c.Kind == selection.FromCopy)
	}
	usableLeft, usable := limit, 0
	for _, c := range all {
		if stored(c) && c.Integrity != selection.Unusable {
			usable++
		}
	}
	unusableLeft := max(1, limit-usable)
	for _, c := range all {
		switch {
		case !stored(c):
		case c.Integrity == selection.Unusable && unusableLeft > 0:
			unusableLeft--
		case c.Integrity != selection.Unusable && usableLeft > 0:
			usableLeft--
		default:
			more++
			continue
		}
		shown = append(shown, c)
	}
	return shown, more
}

// shortList joins names, truncating a long list.
func (o Options) shortList(names []string) string { return o.firstNames(names, maxInLine) }

// firstNames joins the first n names, and counts the rest if there are several.
func (o Options) firstNames(names []string, n int) string {
	if more := len(names) - n; more > 1 {
		return o.sayf("%s and %d more", o.joinWithCommas(names[:n]), more)
	}
	return o.joinWithCommas(names)
}
