package diagnose_test

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// The advice is to check the password if salvor.yaml has a user, and otherwise to configure one.
func TestAuthFailureAdvice(t *testing.T) {
	for _, x := range []struct {
		user   string
		reason cluster.Reason
		want   string
	}{
		{"root", cluster.ReasonLogin, "unknown.login"},
		{"", cluster.ReasonLogin, "unknown.user"},
		{"root", cluster.ReasonSilent, "unknown.hidden"},
	} {
		w := stories.Serving()
		w.Facts.Config.Client.User = x.user
		w.Member("m2").Live.Value.Alarms = cluster.WithReason(x.reason, cluster.Unknown[[]cluster.Alarm]("refused"))
		w.Member("m2").Live.Value.Members = cluster.WithReason(x.reason, cluster.Unknown[[]cluster.MemberEntry]("refused"))
		w.Member("m2").Live.Value.Linearizable = cluster.Known[bool]{Value: true, Why: "refused", Reason: x.reason}
		if got := diagnose.Diagnose(w.Facts).Unknown; !slices.ContainsFunc(got, func(u i18n.Text) bool { return u.Key == x.want }) {
			t.Errorf("as %q, %s: %v, want %s", x.user, x.reason, got, x.want)
		}
	}
}
