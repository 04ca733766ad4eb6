package wait

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestParallelRunsConcurrentlyAndKeepsTheOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin, want := time.Now(), []time.Duration{3 * time.Second, time.Second, 2 * time.Second}
		got := Parallel(want, func(d time.Duration) time.Duration {
			time.Sleep(d)
			return time.Since(begin)
		})
		if !slices.Equal(got, want) {
			t.Errorf("the calls ended after %v, want %v", got, want)
		}
	})
}
