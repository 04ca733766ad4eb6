package rpc

import (
	"testing"
	"time"
)

// TestTimesOfAnotherClock: the asker's is an hour ahead.
func TestTimesOfAnotherClock(t *testing.T) {
	ahead := time.Now().Add(time.Hour)
	if got := time.Until(toLocalClock(ahead.Add(-time.Minute), ahead)); got > -50*time.Second || got < -70*time.Second {
		t.Errorf("a minute ago is %s", got)
	}
	if !toLocalClock(time.Time{}, ahead).IsZero() {
		t.Error("no time is one")
	}
}
