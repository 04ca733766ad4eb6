package command

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/caserun"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func TestRenewsInstead(t *testing.T) {
	expired := diagnose.Diagnose(stories.Named("certs-expired").World.Facts)
	dataUnknown, moved, blocked := expired, expired, expired
	dataUnknown.Level.Data = diagnose.DUnknown
	moved.Moves = cluster.Moves{{From: "10.0.0.1", To: "10.0.0.2"}}
	blocked.Scenario = diagnose.Blocked
	yes := caserun.Approval{Yes: true}
	for name, c := range map[string]struct {
		d            diagnose.Diagnosis
		source       cluster.Source
		approval     caserun.Approval
		canAsk, want bool
	}{
		"at a terminal":                 {d: expired, canAsk: true, want: true},
		"at a terminal, data in doubt":  {d: dataUnknown, canAsk: true, want: true},
		"--yes":                         {d: expired, approval: yes, want: true},
		"--accept-loss":                 {d: expired, approval: caserun.Approval{AcceptLoss: "unknown"}, want: true},
		"nobody to approve":             {d: expired},
		"--yes with a source":           {d: expired, approval: yes, canAsk: true, source: cluster.VaultSource(cluster.NewestBackup)},
		"--yes with data in doubt":      {d: dataUnknown, approval: yes},
		"--yes with a changed address":  {d: moved, approval: yes},
		"--yes after another diagnosis": {d: blocked, approval: yes},
	} {
		if got := renewsInstead(plan.ErrRefused, c.d, c.source, c.approval, c.canAsk); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
	if renewsInstead(plan.ErrInsufficientFacts, expired, cluster.Source{}, yes, true) {
		t.Error("too few facts: got a renewal, want none")
	}
}
