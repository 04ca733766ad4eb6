package report

import (
	"io"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// Refusal writes a diagnosis that led to no plan. message is the error that the caller prints
// next, and the two together fit one screen. With Verbose it is the full diagnosis.
func Refusal(w io.Writer, d diagnose.Diagnosis, f cluster.Facts, message string, o Options) error {
	if o.Verbose {
		return Diagnosis(w, d, f, o)
	}
	s, b := &screen{w: w, o: o}, newBriefDiagnosis(d, f)
	b.refusal, b.showsStep = message, false // the message has the next step
	s.fit(diagnosisLines-height(message, o.width()), b.draw, append(b.cuts(s),
		func() { b.d.Candidates = nil },
		func() { b.unknowns = 0 },
		func() { b.d.Members = nil })...)
	if s.err != nil {
		return i18n.Errorf("write diagnosis: %w", s.err)
	}
	return nil
}

// Abridge renders a message about a diagnosis. Where it quotes the summary or the advice, long lists
// of names are truncated.
func Abridge(message i18n.Text, d diagnose.Diagnosis, o Options) string {
	text := strings.ReplaceAll(o.text(message), o.text(d.Summary), o.abridged(d.Summary))
	for _, a := range d.Allowed {
		text = strings.ReplaceAll(text, o.text(a.Text), o.abridged(a.Text))
	}
	return text
}
