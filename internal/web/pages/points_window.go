package pages

import (
	"fmt"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow/backups"
)

const day = 24 * time.Hour

// timeRange is a length of the axis that the reader can choose. Zero means all of the vault.
type timeRange struct {
	Name   string
	length time.Duration
}

func timeRanges() []timeRange {
	return []timeRange{{"10m", 10 * time.Minute}, {"1h", time.Hour}, {"6h", 6 * time.Hour}, {"24h", day}, {"7d", 7 * day}, {"30d", 30 * day}, {"all", 0}}
}

// Label names the range.
func (r timeRange) Label() i18n.Text {
	if r.length == 0 {
		return i18n.Textf("All")
	}
	return page.Duration(r.length)
}

// window is the period that the axis shows.
type window struct {
	backups.Period
	// Name is that of its timeRange.
	Name string
	// past is true if it does not end now.
	past bool
}

// newWindow returns the named range. It ends now, or is centered on the picked time if that is too long
// ago. The default is the shortest range of at least a day that includes the newest backup, unless the
// vault is younger than that. all is sorted newest first, and is not empty.
func newWindow(name string, all []backup.Candidate, picked, now time.Time) window {
	ranges, newest, oldest := timeRanges(), now.Sub(all[0].Created), now.Sub(all[len(all)-1].Created)
	i := slices.IndexFunc(ranges, func(r timeRange) bool { return r.Name == name })
	if i < 0 {
		i = slices.IndexFunc(ranges, func(r timeRange) bool {
			fits := r.length >= max(day, newest) && r.length < oldest
			return fits || r.length == 0
		})
	}
	length, w := ranges[i].length, window{Name: ranges[i].Name}
	w.To = now
	if length == 0 {
		length = max(oldest+oldest/20, time.Minute)
	} else if !picked.IsZero() && now.Sub(picked) > length {
		w.To, w.past = picked.Add(length/2), true
	}
	w.From = w.To.Add(-length)
	return w
}

// percentOfWindow is a horizontal position or a width on the axis.
type percentOfWindow float64

func (p percentOfWindow) String() string { return fmt.Sprintf("%.2f%%", float64(p)) }

// x returns the position of t, or that of the nearer edge if t is outside the window.
func (w window) x(t time.Time) percentOfWindow {
	return percentOfWindow(min(100, max(0, 100*t.Sub(w.From).Seconds()/w.Length().Seconds())))
}

type axisTick struct {
	X     percentOfWindow
	Label string
}

const (
	maxTicks = 8
	// tickMargin leaves room for half a label at each edge.
	tickMargin = 4
)

// ticks returns labels at round times in UTC.
func (w window) ticks() (all []axisTick) {
	steps := []time.Duration{10 * time.Second, 15 * time.Second, 30 * time.Second, time.Minute, 2 * time.Minute, 5 * time.Minute,
		10 * time.Minute, 15 * time.Minute, 30 * time.Minute, time.Hour, 2 * time.Hour, 3 * time.Hour, 6 * time.Hour, 12 * time.Hour,
		day, (w.Length() / maxTicks).Truncate(day) + day}
	step := steps[slices.IndexFunc(steps, func(d time.Duration) bool { return d >= w.Length()/maxTicks })]
	for t := w.From.UTC().Truncate(step); t.Before(w.To); t = t.Add(step) {
		layout := "15:04"
		switch {
		case step < time.Minute:
			layout = time.TimeOnly
		case step > 30*day:
			layout = time.DateOnly
		case t.Equal(t.Truncate(day)):
			layout = "01-02"
		}
		if x := w.x(t); x >= tickMargin && x <= 100-tickMargin {
			all = append(all, axisTick{x, t.Format(layout)})
		}
	}
	return all
}
