package diagnose

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// healthFailures returns the failures that a member's health endpoints report. A healthy result is
// ignored, because learners and clusters that reject all clients also report as healthy.
func healthFailures(m memberView) []i18n.Text {
	var out []i18n.Text
	for _, h := range m.facts.Health {
		switch a := h.Health; {
		case !a.OK || a.Value.OK:
		case a.Value.Reason == "":
			out = append(out, i18n.Textf("%s/health: not healthy", h.URL))
		default:
			out = append(out, i18n.Textf("%s/health: not healthy %s", h.URL, strings.TrimSpace(a.Value.Reason)))
		}
		if r := h.Ready; r.OK && len(r.Value.Failed) > 0 {
			out = append(out, i18n.Textf("%s/readyz: failed: %s", h.URL, strings.Join(r.Value.Failed, ", ")))
		}
		if l := h.Live; l.OK && len(l.Value.Failed) > 0 {
			out = append(out, i18n.Textf("%s/livez: failed: %s", h.URL, strings.Join(l.Value.Failed, ", ")))
		}
	}
	return out
}

// healthEvidence returns the health failures of the members that an occurrence is about.
func healthEvidence(v view, s occurrence) []i18n.Text {
	var out []i18n.Text
	for _, m := range v.members {
		if m.cfg.Name == s.subject || s.subject == "etcd" {
			out = append(out, healthFailures(m)...)
		}
	}
	return out
}

// runAndHealth returns the extra evidence for a member that runs but does not respond.
func runAndHealth(v view, s occurrence) []i18n.Text {
	return append(lastRun("etcd")(v, s), healthEvidence(v, s)...)
}
