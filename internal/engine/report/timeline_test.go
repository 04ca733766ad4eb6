package report

import (
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
)

func TestTimelineStates(t *testing.T) {
	p, now := *majorityPassed().Plan, caseTime(time.Hour)
	open := journal{plan: p, at: caseTime(0)}
	open.begin("maria@bastion")
	open.steps(0, 3)
	open.start(p.Steps[3])
	skipped := journal{plan: p, at: caseTime(0)}
	skipped.start(p.Steps[0]) // the connection breaks, and the step is retried
	skipped.steps(0, 2)
	skipped.add(casefile.Entry{Event: casefile.EventSkipped, Step: p.Steps[2].ID})
	for name, c := range map[string]struct {
		journal []casefile.Entry
		now     time.Time
		want    string
		running int
	}{
		"not started": {nil, now, "pending pending pending pending", 0},
		"running":     {open.entries, now, "done running pending pending", 1},
		"killed":      {open.entries, time.Time{}, "done interrupted pending pending", 0},
		"skipped":     {skipped.entries, now, "skipped pending pending pending", 0},
		"failed":      {failedCase().Journal, now, "done failed pending pending", 0},
		"resumed":     {resumed().Journal, now, "done done done done", 0},
	} {
		line := TimelineOf(p, c.journal, c.now)
		var states []string
		for _, x := range line.Phases {
			states = append(states, string(x.State))
		}
		running := 0
		for _, s := range line.Hosts[0].Spans {
			if s.End.Equal(now) {
				running++
			}
		}
		if got := strings.Join(states, " "); got != c.want || running != c.running {
			t.Errorf("%s: %s with %d running spans, want %s with %d", name, got, running, c.want, c.running)
		}
	}
}

func TestTimelineOfResumedCase(t *testing.T) {
	c := resumed()
	line := TimelineOf(*c.Plan, c.Journal, time.Time{})
	if len(line.Runs) != 3 || len(line.Hosts) != 3 || line.Phases[0].Title.In(i18n.Chinese) != "停止 etcd" {
		t.Fatalf("%+v", line)
	}
	count := map[State]int{}
	for _, h := range line.Hosts {
		for _, s := range h.Spans {
			count[s.State]++
			if s.Duration() > 3*time.Second {
				t.Errorf("%s: %+v includes a pause between runs", h.Host, s)
			}
		}
	}
	if count[StateFailed] != 1 || count[StateInterrupted] != 1 {
		t.Errorf("spans by state: %v, want the failure and the interruption", count)
	}
}
