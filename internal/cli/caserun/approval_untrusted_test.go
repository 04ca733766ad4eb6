package caserun

import (
	"errors"
	"testing"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func TestNoFlagApprovesAnUntrustedBackup(t *testing.T) {
	p := plan.Plan{Warnings: []i18n.Text{plan.UntrustedWarning("key")}}
	for _, flags := range []Approval{{}, {Yes: true}, {AcceptLoss: "unknown"}} {
		if _, err := approve(t.Context(), new(console.UI), p, flags); !errors.Is(err, console.ErrDeclined) {
			t.Errorf("%+v: got %v, want it declined", flags, err)
		}
	}
	if _, err := FilesApprover(new(console.UI), true)(t.Context(), p); !errors.Is(err, console.ErrDeclined) {
		t.Errorf("files with --yes: got %v, want it declined", err)
	}
	if all := confirmations(p); len(all) != 2 || all[1].want != "trust" {
		t.Errorf("got the questions %v, want a second one for the signer", all)
	}
}
