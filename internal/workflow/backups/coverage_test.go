package backups

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/pitr"
)

func minute(n int) time.Time { return time.Date(2026, 1, 2, 0, n, 0, 0, time.UTC) }

func TestGaps(t *testing.T) {
	reach := func(from, to int) pitr.Reach { return pitr.Reach{From: minute(from), To: minute(to)} }
	for name, c := range map[string]struct {
		reaches []pitr.Reach
		every   time.Duration
		want    []Period
	}{
		"no log":           {nil, time.Second, nil},
		"up to date":       {[]pitr.Reach{reach(0, 60)}, time.Second, nil},
		"interrupted":      {[]pitr.Reach{reach(30, 60), reach(0, 20)}, time.Second, []Period{{minute(20), minute(30)}}},
		"rolled back":      {[]pitr.Reach{reach(0, 60), reach(20, 30)}, time.Second, nil},
		"stopped":          {[]pitr.Reach{reach(0, 59)}, time.Second, []Period{{minute(59), minute(60)}}},
		"not due yet":      {[]pitr.Reach{reach(0, 59)}, time.Minute, nil},
		"turned off":       {[]pitr.Reach{reach(0, 20)}, 0, nil},
		"idle at a backup": {[]pitr.Reach{reach(10, 5)}, time.Second, []Period{{minute(10), minute(60)}}},
	} {
		p := Points{ListedAt: minute(60), ShipEvery: c.every, Covered: mergeReaches(c.reaches)}
		if diff := cmp.Diff(c.want, p.Gaps()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestNearest(t *testing.T) {
	here := []string{"disk"}
	p := Points{Covered: []Period{{minute(10), minute(20)}, {minute(40), minute(50)}}, Backups: []backup.Candidate{
		{ID: "second", Created: minute(40), Here: here},
		{ID: "failed", Created: minute(32), Here: here, Failed: true},
		{ID: "away", Created: minute(28), Away: here},
		{ID: "first", Created: minute(10), Here: here},
	}}
	for at, want := range map[int][2]Point{
		5:  {{}, {At: minute(10), Backup: "first"}},
		30: {{At: minute(20)}, {At: minute(40), Backup: "second"}},
		55: {{At: minute(50)}, {}},
	} {
		if before, after := p.Nearest(minute(at)); p.Covers(minute(at)) || [2]Point{before, after} != want {
			t.Errorf("minute %d: got %v and %v, want a gap between %v", at, before, after, want)
		}
	}
	if !p.Covers(minute(20)) {
		t.Error("the point that is offered before a gap is not covered")
	}
}
