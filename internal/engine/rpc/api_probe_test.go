package rpc

import (
	"testing"
	"time"
)

// The caller's clock is an hour ahead.
func TestToLocalClock(t *testing.T) {
	ahead := time.Now().Add(time.Hour)
	if got := time.Until(toLocalClock(ahead.Add(-time.Minute), ahead)); got > -50*time.Second || got < -70*time.Second {
		t.Errorf("got an offset of %s, want about -1m", got)
	}
	if !toLocalClock(time.Time{}, ahead).IsZero() {
		t.Error("the zero time was converted, want it unchanged")
	}
}
