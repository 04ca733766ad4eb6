package report

import (
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// withCarriedLoss adds what the superseded attempts have lost to the description of a plan's own loss.
func (o Options) withCarriedLoss(p plan.Plan, mark Mark, own string) (Mark, string) {
	var parts []string
	for _, a := range p.CarriedLosses() {
		did := o.sayf("The earlier case %s has restored %s.", a.Case, a.Source)
		if a.Rollback {
			did = o.sayf("The earlier case %s has rolled a recovery back.", a.Case)
		}
		parts = append(parts, did, o.lossText(a.Loss))
		if mark != MarkBad {
			mark = lossMark(a.Loss)
		}
	}
	switch {
	case len(parts) == 0:
		return mark, own
	case p.Loss.None():
		own = o.sayf("This plan adds no loss to that.")
	default:
		own = o.sayf("In addition: %s", own)
	}
	return mark, o.joinSentences(append(parts, own)...)
}

// supersedes names the unfinished case that a plan takes over from.
func (s *screen) supersedes(p plan.Plan) {
	if warning := DroppedRewind(p); !warning.IsZero() {
		s.item(MarkWarn, s.o.text(warning))
	} else if n := len(p.Earlier); n > 0 && !p.Earlier[n-1].Unverified && !p.Earlier[n-1].Rollback {
		s.item(MarkNone, s.o.sayf("It supersedes the unfinished case %s.", p.Earlier[n-1].Case))
	}
}

// DroppedRewind returns the warning that a plan does not complete an unfinished restore, or the zero Text.
func DroppedRewind(p plan.Plan) i18n.Text {
	a, dropped := p.DroppedRewind()
	if !dropped {
		return i18n.Text{}
	}
	return i18n.Textf("This plan does NOT go back to %s, as the unfinished case %s was to. For that, run `%s`.", a.Source, a.Case, selection.RestoreCommand(a.Rewind))
}
