package plan

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// WithUntrusted returns the plan with the warning that it uses a backup whose signer nothing vouches
// for. Without a signer, the plan is returned as it is.
func (p Plan) WithUntrusted(signer string) (Plan, error) {
	if signer == "" {
		return p, nil
	}
	p.Warnings = slices.Insert(slices.Clone(p.Warnings), 0, UntrustedWarning(signer))
	return p.sealed()
}

// UntrustedWarning returns the warning about a backup whose signer nothing vouches for.
func UntrustedWarning(signer string) i18n.Text {
	return i18n.New(usesUntrusted,
		"The backup is UNTRUSTED: anyone who can write to the vault could have made it. It is signed by %s.", signer)
}

// Untrusted returns the warning that the plan uses an untrusted backup, or the zero Text.
func (p Plan) Untrusted() i18n.Text { return p.warning(usesUntrusted) }
