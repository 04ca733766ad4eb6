package raftlog

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// State describes how well a target's shipped log keeps up with the cluster.
type State string

// The states of a target's shipped log.
const (
	UpToDate   State = "current"    // only entries in transit are missing
	Behind     State = "behind"     // entries have waited longer than they should
	Gapped     State = "gap"        // the newest entries cannot be replayed from any backup
	Stopped    State = "stopped"    // entries have waited for over five minutes, or nothing is being shipped
	Unreadable State = "unreadable" // the newest entries are encrypted for another key, or cannot be read
)

const (
	// Slack is how much later than configured an entry may arrive. It allows for another agent to
	// take over.
	Slack = 10 * time.Second
	// stoppedAfter is the extra delay at which Behind becomes Stopped.
	stoppedAfter = 5 * time.Minute
)

// Status is the state of the shipped log on one target.
type Status struct {
	Target   string   `json:"target"`
	State    State    `json:"state"`
	Timeline Timeline `json:"timeline,omitempty"`
	// Last is the raft index of the last entry seen on the target.
	Last uint64 `json:"last"`
	// BehindSeconds is the age of the oldest entry that has not reached the target.
	BehindSeconds float64 `json:"behindSeconds"`
	// Gap is the most recent gap, even if a later backup has made it harmless.
	Gap *Gap `json:"gap,omitempty"`
	// Why is the cause of the problem in English, if it is known.
	Why string `json:"why,omitempty"`
	// WhyText is Why as a translatable message. It can be absent even if Why is set.
	WhyText i18n.Text `json:"whyText,omitzero"`
}

// SetWhy records the cause of the problem.
func (s *Status) SetWhy(why i18n.Text) { s.Why, s.WhyText = i18n.Record(why) }

// Explain returns the cause of the problem, for printing.
func (s Status) Explain() i18n.Text { return i18n.Recorded(s.Why, s.WhyText) }

// Gap is a range of entries that is missing from a target.
type Gap struct {
	// From and To are the raft indexes of the first and last missing entry.
	From uint64 `json:"from"`
	To   uint64 `json:"to"`
	// Since and Until are the times just before and after the gap, if they are known.
	Since time.Time `json:"since,omitzero"`
	Until time.Time `json:"until,omitzero"`
	// Why is the cause of the gap, in English.
	Why string `json:"why"`
	// WhyText is Why as a translatable message. It is absent if Why was read from the shipped log.
	WhyText i18n.Text `json:"whyText,omitzero"`
}

// Explain returns the cause of the gap, for printing.
func (g Gap) Explain() i18n.Text { return i18n.Recorded(g.Why, g.WhyText) }

// Evaluate sets the state from how long entries have been waiting and the shipping interval.
// noBase is true if there is no backup to replay the newest entries on.
func (s *Status) Evaluate(waiting, every time.Duration, noBase bool) {
	s.BehindSeconds = waiting.Round(100 * time.Millisecond).Seconds()
	switch {
	case waiting > every+stoppedAfter:
		s.State = Stopped
	case waiting > every+Slack:
		s.State = Behind
	case noBase:
		s.State = Gapped
	default:
		s.State = UpToDate
	}
}

// LastGap returns the most recent gap in the segments of one timeline, or nil if there is none.
func (s *Store) LastGap(ctx context.Context, all Segments) *Gap {
	spans := all.Spans()
	n := len(spans)
	if n < 2 {
		return nil
	}
	why := i18n.Textf("their segments are missing from the target or damaged")
	g := &Gap{From: spans[n-2].Last + 1, To: spans[n-1].First - 1, Why: why.String(), WhyText: why}
	next := all.Where(func(one Segment) bool { return one.First > g.To })[0]
	previous := all.Where(func(one Segment) bool { return one.Last < g.From }).Furthest()
	g.Since, g.Until = previous.Latest, next.Earliest
	if headers, err := s.Headers(ctx, next); err == nil && headers[0].Gap != "" {
		g.Why, g.WhyText = headers[0].Gap, i18n.Text{}
	}
	return g
}
