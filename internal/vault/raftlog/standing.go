package raftlog

import (
	"context"
	"time"
)

// State is how a target's log stands to the cluster's.
type State string

// The states.
const (
	UpToDate   State = "current"    // it lacks only what is on its way
	Behind     State = "behind"     // entries wait for longer than they should
	Gapped     State = "gap"        // no backup leads to its newest entries
	Stopped    State = "stopped"    // entries have waited for over five minutes, or nothing is shipped at all
	Unreadable State = "unreadable" // its newest entries are encrypted for another key, or cannot be read
)

const (
	// Slack is how much later than configured an entry may arrive: the time in which
	// another agent takes over.
	Slack = 10 * time.Second
	// stoppedAfter is from when on being behind is more than that.
	stoppedAfter = 5 * time.Minute
)

// Standing is how the shipped log stands on one target.
type Standing struct {
	Target   string   `json:"target"`
	State    State    `json:"state"`
	Timeline Timeline `json:"timeline,omitempty"`
	// Last is the index of the last entry that was seen there.
	Last uint64 `json:"last"`
	// BehindSeconds is the age of the oldest entry that was not.
	BehindSeconds float64 `json:"behindSeconds"`
	// Gap is the newest one, also where a backup has answered it.
	Gap *Gap `json:"gap,omitempty"`
	// Why says what is in the way, where that is known.
	Why string `json:"why,omitempty"`
}

// Gap is a row of entries that a target lacks.
type Gap struct {
	// From and To are the first and the last of them.
	From uint64 `json:"from"`
	To   uint64 `json:"to"`
	// Since and Until are the times on both sides, where they are known.
	Since time.Time `json:"since,omitzero"`
	Until time.Time `json:"until,omitzero"`
	Why   string    `json:"why"`
}

// Judge sets the state by how long entries have waited, and by whether the newest ones
// lack a backup to be replayed on.
func (s *Standing) Judge(waiting, every time.Duration, baseless bool) {
	switch s.BehindSeconds = waiting.Round(100 * time.Millisecond).Seconds(); {
	case waiting > every+stoppedAfter:
		s.State = Stopped
	case waiting > every+Slack:
		s.State = Behind
	case baseless:
		s.State = Gapped
	default:
		s.State = UpToDate
	}
}

// LastGap describes the newest gap among the segments of one timeline; nil without one.
func (s *Store) LastGap(ctx context.Context, all Segments) *Gap {
	spans := all.Spans()
	n := len(spans)
	if n < 2 {
		return nil
	}
	g := &Gap{From: spans[n-2].Last + 1, To: spans[n-1].First - 1, Why: "their segments are gone from the target, or damaged"}
	behind := all.Where(func(one Segment) bool { return one.First > g.To })[0]
	g.Since, g.Until = all.Where(func(one Segment) bool { return one.Last < g.From }).Furthest().Latest, behind.Earliest
	if headers, err := s.Headers(ctx, behind); err == nil && headers[0].Gap != "" {
		g.Why = headers[0].Gap
	}
	return g
}
