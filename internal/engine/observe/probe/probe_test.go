package probe

import (
	"context"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

func TestRewordedTimeoutStaysTranslatable(t *testing.T) {
	got := ExplainTimeout(t.Context(), cluster.From(0, i18n.Errorf("read metrics: %w", context.DeadlineExceeded)))
	if want := "read metrics: no answer in time"; got.Why != want || got.WhyText.String() != want {
		t.Errorf("Why = %q, WhyText = %q, want %q for both", got.Why, got.WhyText, want)
	}
}
