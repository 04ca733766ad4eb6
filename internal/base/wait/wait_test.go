package wait

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		for _, c := range []struct {
			sleep, took time.Duration
			err         error
		}{
			{-time.Second, 0, nil},
			{time.Second, time.Second, nil},
			{time.Hour, 2 * time.Second, context.DeadlineExceeded},
			{0, 0, context.DeadlineExceeded},
		} {
			begin := time.Now()
			if err := Sleep(ctx, c.sleep); !errors.Is(err, c.err) || time.Since(begin) != c.took {
				t.Errorf("Sleep(%s) = %v after %s, want %v after %s", c.sleep, err, time.Since(begin), c.err, c.took)
			}
		}
	})
}

func TestLoops(t *testing.T) {
	const interval = 2 * time.Second
	for _, c := range []struct {
		name           string
		timeout, limit time.Duration // Every is used if there is no limit
		want           []int         // the second at which each attempt starts
	}{
		{"until the context ends", 8 * time.Second, 0, []int{0, 3, 6}},
		{"once if the context has ended", 0, 0, []int{0}},
		{"a last attempt after the limit", time.Hour, 5 * time.Second, []int{0, 3, 6}},
		{"the context ends before the limit", 5 * time.Second, time.Hour, []int{0, 3}},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
				defer cancel()
				loop := Every(ctx, interval)
				if c.limit > 0 {
					loop = UpTo(ctx, c.limit, interval)
				}
				var got []int
				begin := time.Now()
				for range loop {
					got = append(got, int(time.Since(begin).Seconds()))
					time.Sleep(time.Second)
				}
				if !slices.Equal(got, c.want) {
					t.Errorf("attempts at %v, want %v", got, c.want)
				}
			})
		})
	}
}

func TestRetry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for succeedsAt, want := range map[int]string{2: "<nil>", 9: "attempt 3"} {
			attempts := 0
			err := Retry(t.Context(), 3*time.Second, 2*time.Second, func() error {
				if attempts++; attempts == succeedsAt {
					return nil
				}
				return fmt.Errorf("attempt %d", attempts)
			})
			if fmt.Sprint(err) != want || attempts != min(succeedsAt, 3) {
				t.Errorf("Retry = %v after %d attempts, want %s", err, attempts, want)
			}
		}
	})
}
