package probe

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestHazardTimeoutGrowsWithTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if got := HazardTimeout(t.Context()); got != 8*time.Second {
			t.Errorf("without a deadline: got %s, want 8s", got)
		}
		for budget, want := range map[time.Duration]time.Duration{10 * time.Second: 8 * time.Second, 4 * time.Minute: 2 * time.Minute} {
			ctx, cancel := context.WithTimeout(t.Context(), budget)
			if got := HazardTimeout(ctx); got != want {
				t.Errorf("budget %s: got %s, want %s", budget, got, want)
			}
			cancel()
		}
	})
}
