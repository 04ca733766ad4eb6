package pages

import (
	"fmt"
	"net/url"
	"slices"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow/backups"
)

var testNow = time.Date(2026, 3, 4, 12, 0, 0, 0, time.UTC)

func ago(from, to time.Duration) backups.Period {
	return backups.Period{From: testNow.Add(-from), To: testNow.Add(-to)}
}

func TestWindow(t *testing.T) {
	for name, c := range map[string]struct {
		chosen         string
		newest, oldest time.Duration
		picked         time.Time
		want           backups.Period
	}{
		"a new vault":           {want: ago(time.Minute, 0)},
		"a young vault":         {oldest: 20 * time.Hour, want: ago(21*time.Hour, 0)},
		"an old vault":          {oldest: 365 * day, want: ago(day, 0)},
		"no recent backup":      {newest: 3 * day, oldest: 365 * day, want: ago(7*day, 0)},
		"an abandoned vault":    {newest: 90 * day, oldest: 400 * day, want: ago(420*day, 0)},
		"a misdated backup":     {newest: -day, oldest: -day, want: ago(time.Minute, 0)},
		"an invalid range":      {chosen: "x", oldest: 365 * day, want: ago(day, 0)},
		"a pick in the range":   {chosen: "1h", picked: testNow.Add(-time.Minute), want: ago(time.Hour, 0)},
		"a pick that is before": {chosen: "6h", picked: testNow.Add(-day), want: ago(27*time.Hour, 21*time.Hour)},
	} {
		all := []backup.Candidate{{Created: testNow.Add(-c.newest)}, {Created: testNow.Add(-c.oldest)}}
		if got := newWindow(c.chosen, all, c.picked, testNow).Period; got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestTicks(t *testing.T) {
	const want = "[{12.50% 15:00} {25.00% 18:00} {37.50% 21:00} {50.00% 03-04} {62.50% 03:00} {75.00% 06:00} {87.50% 09:00}]"
	if got := fmt.Sprint(window{Period: ago(day, 0)}.ticks()); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for length := time.Minute; length < 4000*day; length += length / 7 {
		if n := len(window{Period: ago(length, 0)}.ticks()); n < 2 || n > maxTicks {
			t.Errorf("%s has %d ticks, want 2 to %d", length, n, maxTicks)
		}
	}
}

func TestBarsAreClippedAndStayVisible(t *testing.T) {
	bars := window{Period: ago(10*day, 0)}.bars(ago(30*day, 20*day), ago(15*day, 9*day), ago(5*day, 5*day-time.Second), ago(5*day-2*time.Second, 5*day-3*time.Second), ago(time.Second, -day))
	if got, want := fmt.Sprint(bars), "[{0.00% 10.00%} {50.00% 0.30%} {99.70% 0.30%}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestThousandsOfBackupsHideNoFailure(t *testing.T) {
	v := pointsView{Window: window{Period: ago(5000*time.Minute, 0)}}
	for i := range 9000 {
		v.Backups = append(v.Backups, backup.Candidate{ID: fmt.Sprint(i), Created: testNow.Add(-time.Duration(i) * time.Minute), Failed: i == 1234})
	}
	marks, total := v.Axis().Backups, 0
	for _, m := range marks {
		total += 1 + m.More
	}
	if len(marks) != slots || total != 5001 {
		t.Errorf("%d marks stand for %d backups, want %d for 5001", len(marks), total, slots)
	}
	if !slices.ContainsFunc(marks, func(m axisMark) bool { return m.State == page.Problem && m.Point.Backup == "1234" }) {
		t.Error("the failed backup has no mark")
	}
	if v.Picked.Backup = "1234"; len(v.PickedNotes()) != 1 {
		t.Errorf("the preview of the failed backup has the warnings %v, want one", v.PickedNotes())
	}
}

func TestSlotPicksTheTimeAtItsCenter(t *testing.T) {
	w := window{Period: ago(day, 0)}
	for _, s := range w.slots() {
		p, err := parsePoint(pointQuery(s.Point), backups.Points{}, testNow)
		if got, want := w.x(p.At).String(), (s.X + s.Width/2).String(); err != nil || got != want {
			t.Errorf("got %s (%v), want %s", got, err, want)
		}
	}
}

// Otherwise each update of the page would pick another point, and download the backup again.
func TestRelativeTimeIsNotSettled(t *testing.T) {
	query := url.Values{"at": {"10m"}, "picked": {"1"}}
	p, err := parsePoint(query, backups.Points{}, testNow)
	if err != nil || !p.At.Equal(testNow.Add(-10*time.Minute)) || isSettled(query, p) {
		t.Errorf("got %v, %v, settled: %t; want ten minutes ago, not settled", p, err, isSettled(query, p))
	}
}
