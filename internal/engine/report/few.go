package report

import "github.com/salvor-project/salvor/internal/engine/diagnose"

// How many stored candidates have room on a screen and on a page, how many subjects in
// a line, and how many findings of one class stand there each by itself.
const (
	fewOnScreen = 4
	fewOnPage   = 20
	fewInLine   = 6
	fewOfClass  = 4
)

// few gives the candidates that there is room for, in their order: the chosen one, all
// that members still have, and of what was stored the usable first.
func few(all []diagnose.Candidate, most int) (shown []diagnose.Candidate, more int) {
	stored := func(c diagnose.Candidate) bool {
		return !c.Chosen && (c.Kind == diagnose.FromSnapshot || c.Kind == diagnose.FromVault || c.Kind == diagnose.FromCopy)
	}
	left, usable := most, 0
	for _, c := range all {
		if stored(c) && c.Integrity != diagnose.Unusable {
			usable++
		}
	}
	unusable := max(1, most-usable)
	for _, c := range all {
		switch {
		case !stored(c):
		case c.Integrity == diagnose.Unusable && unusable > 0:
			unusable--
		case c.Integrity != diagnose.Unusable && left > 0:
			left--
		default:
			more++
			continue
		}
		shown = append(shown, c)
	}
	return shown, more
}

// fewNames lists names as far as a line has room for them.
func (o Options) fewNames(names []string) string {
	if more := len(names) - fewInLine; more > 1 {
		return o.say("screen.more-names", o.list(names[:fewInLine]), more)
	}
	return o.list(names)
}
