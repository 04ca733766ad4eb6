package pages

import (
	"errors"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/engine/audit"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow/monitor"
)

type auditView struct {
	page.Reading[audit.Audit]
	Postponed bool
	State     page.State
	Summary   i18n.Text
	// Open is the checks that did not pass, worst first.
	Open, Passed []auditCheck
}

type auditCheck struct {
	Name     string
	Title    i18n.Text
	State    page.State
	Notes    excerpt[i18n.Text]
	Commands []string
}

func newAuditView(r page.Reading[audit.Audit]) auditView {
	by := map[verdict.Outcome][]auditCheck{}
	for _, i := range r.Value.Items {
		by[i.Grade.Outcome()] = append(by[i.Grade.Outcome()], auditCheck{i.Check, i.Title(), page.StateOf(i.Grade.Outcome()), firstOf(5, i.Notes), i.Commands})
	}
	v := auditView{Reading: r, Postponed: errors.Is(r.Err, monitor.ErrCaseRunning),
		Summary: i18n.Textf("%d failed, %d with warnings, %d unknown, %d passed.",
			len(by[verdict.Failed]), len(by[verdict.Warned]), len(by[verdict.Unknown]), len(by[verdict.Passed])),
		Open: slices.Concat(by[verdict.Failed], by[verdict.Warned], by[verdict.Unknown]), Passed: by[verdict.Passed]}
	if len(r.Value.Items) > 0 {
		v.State = page.StateOf(r.Value.Grade.Outcome())
	}
	return v
}

// Outdated reports whether the audit is left over from an earlier visit.
func (v auditView) Outdated(now time.Time) bool { return v.Loading && now.Sub(v.At) > 2*auditInterval }
