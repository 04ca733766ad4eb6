package agent_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/workflow/notify"
)

func TestRecurringShortageAlertsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeVault{}
		var alerts []string
		c := config(t, s, "a")
		c.State = &memoryStore{}
		c.Notify = func(_ context.Context, e notify.Event) error {
			alerts = append(alerts, e.Event+" "+e.Target+": "+e.Text)
			return nil
		}
		for range 3 {
			s.short = map[string]i18n.Text{"disk": i18n.Verbatim("thinned")}
			run(t, 2*time.Hour, c)
			s.short = nil
			run(t, 20*time.Hour, c)
		}
		want := []string{"space disk: thinned", "space-recovery disk: target disk has enough space again"}
		if !slices.Equal(alerts, want[:1]) {
			t.Errorf("got alerts %q, want %q", alerts, want[:1])
		}
		if run(t, 10*time.Hour, c); !slices.Equal(alerts, want) {
			t.Errorf("got alerts %q, want %q", alerts, want)
		}
	})
}
