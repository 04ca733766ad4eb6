package pages

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow/backups"
)

// pointsView is the data of the templates.
type pointsView struct {
	backups.Points
	Listing   page.Reading[backups.Points]
	NoVault   bool
	Window    window
	Deletions page.Reading[backups.Deletions]
	Picked    backups.Point
	PickErr   error
	Preview   page.Reading[preview]

	request *page.Request
}

// Ranges returns the ranges to choose from.
func (*pointsView) Ranges() []timeRange { return timeRanges() }

// HasPick reports whether the reader has picked a moment.
func (v *pointsView) HasPick() bool { return !v.Picked.At.IsZero() }

// Typed returns the content of the time field. It omits the time of a deletion, which would select the
// data after that deletion.
func (v *pointsView) Typed() string {
	if v.Picked.Deleted != "" {
		return ""
	}
	if v.HasPick() {
		return v.Picked.At.UTC().Format(time.DateTime + ".999")
	}
	return v.request.URL.Query().Get("at")
}

// CanSearch reports whether there is a log that can be decrypted.
func (v *pointsView) CanSearch() bool { return len(v.Covered) > 0 && v.KeyErr == nil }

// CanSearchMore reports whether the window shows a part of the log that was not searched.
func (v *pointsView) CanSearchMore() bool {
	since := v.Deletions.Value.Since
	return since.After(v.Window.From) && since.After(v.Covered[0].From)
}

// CoveredFrom returns the first whole second of LastCovered, so that the printed time can be restored.
func (v *pointsView) CoveredFrom() time.Time {
	return v.LastCovered().From.Add(time.Second - 1).Truncate(time.Second)
}

// LastCovered returns the newest period that the log covers. There must be one.
func (v *pointsView) LastCovered() backups.Period { return v.Covered[len(v.Covered)-1] }

// FirstProblems returns the vault's problems.
func (v *pointsView) FirstProblems() firstRows[i18n.Text] { return firstRowsOf(v.Problems, 3) }

// KeyCommand returns a command line that needs the private key. It repeats the console's --identity.
func (v *pointsView) KeyCommand(args ...string) string {
	return v.request.Cluster.KeyCommand(args...)
}

// logGap explains why a moment cannot be restored, and offers the nearest ones that can.
type logGap struct {
	Why           i18n.Text
	Before, After backups.Point
}

// Gap returns nil if the picked moment can be restored.
func (v *pointsView) Gap() *logGap {
	if p := v.Picked; p.Backup != "" || p.Deleted != "" || v.Covers(p.At) {
		return nil
	}
	g := new(logGap)
	switch g.Before, g.After = v.Nearest(v.Picked.At); {
	case g.Before.At.IsZero():
		g.Why = i18n.Textf("The vault has no usable backup from before that time.")
	case g.After.At.IsZero():
		g.Why = i18n.Textf("That is later than the newest data that was in the vault at the last observation.")
	case len(v.Covered) == 0 || v.Picked.At.Before(v.Covered[0].From):
		g.Why = i18n.Textf("There is no shipped log for that time, so only the backups can be restored.")
	default:
		g.Why = i18n.Textf("That time is in a gap of the shipped log.")
	}
	return g
}

// firstRows is the start of a list, and the number of items that were left out.
type firstRows[T any] struct {
	Items   []T
	Omitted int
}

func firstRowsOf[T any](all []T, limit int) firstRows[T] {
	n := min(limit, len(all))
	return firstRows[T]{all[:n], len(all) - n}
}
