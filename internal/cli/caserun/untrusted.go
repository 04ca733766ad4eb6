package caserun

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// ApproveSigner asks whether to use a backup with an untrusted signer, and refuses without a terminal.
// signer is empty for a trusted backup.
func ApproveSigner(ctx context.Context, ui *console.UI, signer string) error {
	switch {
	case signer == "":
		return nil
	case !ui.Interactive():
		return refuseUntrusted(plan.UntrustedWarning(signer))
	}
	return askUntrusted(ctx, ui, plan.UntrustedWarning(signer))
}

func askUntrusted(ctx context.Context, ui *console.UI, warning i18n.Text) error {
	ui.Noticef("%s", warning)
	c := confirmUntrusted()
	return ui.Confirm(ctx, c.want, c.question)
}

// refuseUntrusted returns the error for an untrusted backup if the operator cannot be asked.
func refuseUntrusted(warning i18n.Text) error {
	return i18n.WithHint(console.ErrDeclined, "%s\nIf your recovery sheet or vault.trusted in any salvor.yaml has that key, pass it with --trust. No other flag approves the backup.", warning)
}

func confirmUntrusted() confirmation {
	return confirmation{"trust", i18n.New("ask.type-trust", "The backup may be forged. To use it anyway, type trust: ")}
}
