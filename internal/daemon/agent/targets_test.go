package agent_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/salvor-project/salvor/internal/workflow/notify"
)

// One of several targets fails while backups keep succeeding. The webhook is down at first.
func TestFailingTargetAlertsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeVault{lacking: []string{"nas"}}
		var alerts []string
		down := true
		c := config(t, s, "a")
		store := &memoryStore{}
		c.State = store
		c.Notify = func(_ context.Context, e notify.Event) error {
			if down {
				return errors.New("connection refused")
			}
			alerts = append(alerts, e.Event+" "+e.Target)
			return nil
		}
		step := func(what string, d time.Duration, want ...string) {
			t.Helper()
			if run(t, d, c); !slices.Equal(alerts, want) {
				t.Errorf("%s: got alerts %q, want %q", what, alerts, want)
			}
			alerts = nil
		}
		step("the webhook is down", 90*time.Minute)
		down = false
		step("three backups without it", 3*time.Hour, "target-failure nas")
		if r := store.r.Targets["nas"]; !r.Notified || r.Why != "no answer" || r.Since.IsZero() || store.r.Failures != 0 {
			t.Errorf("got state %+v, want a sent alert for nas and no failures", store.r)
		}
		s.lacking = []string{"nas", "tape"}
		step("another one", 2*time.Hour, "target-failure tape")
		s.lacking = []string{"tape"}
		down = true
		step("the webhook misses the recovery", time.Hour)
		down = false
		step("the recovery", 2*time.Hour, "target-recovery nas")
		s.lacking = nil
		step("all targets work", 2*time.Hour, "target-recovery tape")
		if len(store.r.Targets) != 0 {
			t.Errorf("got target alerts %+v, want none", store.r.Targets)
		}
	})
}

// Another agent takes the backup that reaches the target again. This agent resolves its own alert,
// and leaves new failures for the other agent to report.
func TestTargetRecoveryThroughAnotherAgent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeVault{lacking: []string{"nas"}}
		var alerts []string
		c := config(t, s, "a")
		c.State = &memoryStore{}
		c.Notify = func(_ context.Context, e notify.Event) error {
			alerts = append(alerts, e.Event+" "+e.Target)
			return nil
		}
		run(t, 30*time.Minute, c)
		time.Sleep(40 * time.Minute)
		s.lacking = []string{"tape"}
		_, _ = fakeWork{s, "b"}.Backup(t.Context(), time.Time{}, nil)
		run(t, 20*time.Minute, c)
		if want := []string{"target-failure nas", "target-recovery nas"}; !slices.Equal(alerts, want) || s.by[len(s.by)-1] != "b" {
			t.Errorf("got alerts %q and backups by %v, want %q", alerts, s.by, want)
		}
	})
}
