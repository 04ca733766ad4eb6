package e2e

import (
	"fmt"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/engine/casefile"
)

// span is the period in which a step of a recovery ran.
type span struct {
	step       string
	begin, end time.Time
}

// spans returns the steps that were executed, in the order in which they finished.
func spans(journal []casefile.Entry) []span {
	var out []span
	began := map[string]time.Time{}
	for _, e := range journal {
		step := string(e.Step)
		if e.Event == casefile.EventStarted {
			began[step] = e.At
		}
		if e.Event == casefile.EventDone && !e.Found {
			out = append(out, span{step, began[step], e.At})
		}
	}
	return out
}

// timeline lists the steps with their seconds since the command began.
func timeline(steps []span, begin time.Time) string {
	var out strings.Builder
	for _, s := range steps {
		fmt.Fprintf(&out, "\n%5.1f to %5.1f s  %s", s.begin.Sub(begin).Seconds(), s.end.Sub(begin).Seconds(), s.step)
	}
	return out.String()
}

func (s span) seconds() float64 { return s.end.Sub(s.begin).Seconds() }
